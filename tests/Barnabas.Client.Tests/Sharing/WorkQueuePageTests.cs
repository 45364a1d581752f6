using Barnabas.Client.Tests.Page;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Sharing;

/// <summary>Runs the programs of the work queue page, one after another on the same queue.</summary>
[Collection(QueueCollection.Name)]
[Trait("Category", "Slow")]
public sealed class WorkQueuePageTests(QueueBrokers brokers)
{
    [Fact]
    public async Task Programs_on_the_page_process_a_job()
    {
        var port = brokers.GetPort(BrokerKind.Barnabas);
        using var page = new BuiltPage(Snippets.In("docs/develop/work-queues.md", "csharp"));
        await using var admin = Admins.To(port);
        using var limit = new CancellationTokenSource(Polling.Limit * 3);
        BrokersFixture.CreateTopic(port, "jobs");
        await admin.ShareGroups.SetOffsetsAsync("workers", new Dictionary<TopicPartition, long> { [new("jobs", 0)] = 0 });
        (string Program, string Line)[] runs =
        [
            ("concurrency: 8", "crop is done in delivery "),
            ("CommitAsync", "jobs-0 at offset 1: confirmed"),
            ("AddShareConsumer", "crop is done"),
        ];
        foreach (var (program, expected) in runs)
        {
            WrittenRecords.Write(port, "jobs", 0, "crop");
            using var process = page.Run(program, port);
            try
            {
                while (
                    await process.StandardOutput.ReadLineAsync(limit.Token) is var line
                    && line?.StartsWith(expected, StringComparison.Ordinal) != true
                )
                {
                    Assert.NotNull(line);
                }

                Polling.Until(() => admin.Groups.GetLagAsync("workers").Result is [{ Lag: 0 }]);
            }
            finally
            {
                process.Kill();
                await process.WaitForExitAsync();
            }
        }
    }
}

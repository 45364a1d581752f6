using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Messages;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>
/// Ends a command before each of its changes in turn, kills the broker immediately afterwards, and runs the command again. The simulator
/// covers crashes between the steps that the brokers take.
/// </summary>
[Trait("Category", "Slow")]
public sealed class InterruptionTests : MirroredClusters
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Promotion_resumes_after_a_kill(int completedChanges)
    {
        await CreateTopicAsync("payments");
        await MirrorAsync("orders,payments");
        await using var producer = East.CreateProducer("till");
        await using var transaction = await producer.BeginTransactionAsync();
        await Site.WriteAsync(producer, "orders", "open");
        await West.WaitForEndAsync("orders", 3);

        await InterruptAsync(West, "mirror promote dr --force --execute", ApiKey.IncrementalAlterConfigs, completedChanges);
        var rows = await West.QueryAsync("mirror promote dr --force --execute");

        Assert.Equal([1, 0], rows.Select(row => row.GetProperty("abortedTransactions").GetInt32()));
        await West.WriteAsync("orders", "c");
        await West.WriteAsync("payments", "c");
        Assert.Equal(("a b c", "a b c"), (await West.ReadAsync("orders"), await West.ReadAsync("payments")));
    }

    // The changes are: create the mirror, pause three topics, truncate two of them, and resume the mirror.
    [Theory]
    [InlineData(ApiKey.IncrementalAlterConfigs, 1)]
    [InlineData(ApiKey.IncrementalAlterConfigs, 2)]
    [InlineData(ApiKey.ListGroups, 1)]
    [InlineData(ApiKey.IncrementalAlterConfigs, 4)]
    [InlineData(ApiKey.IncrementalAlterConfigs, 5)]
    [InlineData(ApiKey.DeleteTopics, 0)]
    [InlineData(ApiKey.IncrementalAlterConfigs, 6)]
    public async Task Failback_resumes_after_a_kill_and_saves_the_whole_tail(ApiKey api, int completed)
    {
        string[] topics = ["grown", "orders", "payments"];
        await CreateTopicAsync("grown");
        await CreateTopicAsync("payments");
        await MirrorAsync(string.Join(',', topics));
        await West.AssertAsync("mirror promote dr --force --execute");
        await East.Admin.Topics.SetPartitionCountAsync("grown", 3);
        foreach (var topic in topics)
        {
            await Task.WhenAll(East.WriteAsync(topic, $"east-{topic}", "east"), West.WriteAsync(topic, "west"));
        }

        await East.CommitAsync("billing", "orders", 4);
        var failback = $"mirror failback dr --from {West.Address} --save {At("tail.jsonl")} {Now}";

        await InterruptAsync(East, failback, api, completed);
        await East.AssertAsync(failback, "mirror dr is running");

        var tail = File.ReadAllLines(At("tail.jsonl"));
        Assert.Equal(2 * topics.Length, tail.Length);
        Assert.Equal(2, await East.GetOffsetAsync("billing", "orders"));
        foreach (var topic in topics)
        {
            Assert.Single(tail, line => line.Contains($"\"east-{topic}\"", StringComparison.Ordinal));
            await East.WaitForEndAsync(topic, 3);
            Assert.Equal("a b west", await East.ReadAsync(topic));
        }
    }

    [Fact]
    public async Task Cluster_that_is_promoted_during_its_failback_keeps_its_offsets_and_the_other_saves_its_records()
    {
        await MirrorAsync();
        await West.AssertAsync("mirror promote dr --force --execute");
        await Task.WhenAll(East.WriteAsync("orders", "e1", "e2", "e3"), West.WriteAsync("orders", "w1", "w2"));
        await Task.WhenAll(East.CommitAsync("billing", "orders", 2), West.CommitAsync("billing", "orders", 4));
        await InterruptAsync(East, $"mirror failback dr --from {West.Address} --save {At("east.jsonl")} {Now}", ApiKey.ListGroups, 1);
        await East.AssertAsync("mirror resume dr", "the failback of topic orders is not complete", code: 1);
        await East.AssertAsync("mirror delete dr --execute", "the failback of topic orders is not complete", code: 1);

        await East.AssertAsync("mirror promote dr --force --execute");
        Assert.Equal(2, await East.GetOffsetAsync("billing", "orders"));
        await West.AssertAsync($"mirror failback dr --from {East.Address} --save {At("west.jsonl")} {Now}", "saved 2 records");
        await West.WaitForEndAsync("orders", 5);
        Assert.Equal("a b e1 e2 e3", await West.ReadAsync("orders"));
    }

    private static async Task InterruptAsync(Site site, string command, ApiKey api, int completed)
    {
        var faults = site.Nodes.GetFaults(1);
        if (completed > 0)
        {
            faults.Add(api, new RequestFault(), completed);
        }

        faults.Add(api, RequestFault.WithError(ErrorCode.UnknownServerError), int.MaxValue);
        await site.AssertAsync(command, code: 1);
        faults.Clear();
        await site.CrashAsync();
    }
}

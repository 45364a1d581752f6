using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Embedded.Schedules;
using static Barnabas.Shared.ShareSessionClient;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests a share group whose log loses records in a crash, with the leader epochs that a real controller assigns.</summary>
[Trait("Category", "Slow")]
public sealed class ShareLossTests
{
    [Theory]
    [InlineData(-1, 0), InlineData(4, 0), InlineData(0, 1)]
    public async Task Records_at_the_offsets_of_lost_records_are_delivered(long startOffset, int laterCrashes)
    {
        await using var cluster = await EmbeddedCluster.StartAsync(
            nodes: 1,
            new EmbeddedClusterOptions { Config = ScheduleBroker.Parse("share.coordinator.state.topic.num.partitions=1") }
        );
        Uuid topic;
        string segment;
        long firstBatchBytes;
        using (var client = new WireClient(cluster.GetPort(1)))
        {
            topic = CreateTopic(client, "jobs");
            Produce(client, "jobs", ["kept"]);
            segment = Directory
                .GetFiles(cluster.DataDirectory, "*.log", SearchOption.AllDirectories)
                .Single(path => path.Contains("jobs-0", StringComparison.Ordinal));
            firstBatchBytes = new FileInfo(segment).Length;
            Produce(client, "jobs", ["a", "b", "c"]);
            Initialize(client, "g", topic, startOffset);
            Produce(client, "jobs", ["d"]);
            using var member = new ShareSessionClient(cluster.GetPort(1), "g", "a", topic);
            if (startOffset == 0)
            {
                member.Fetch();
                Assert.Equal(ErrorCode.None, member.Acknowledge(0, 4, Accept));
            }
            else
            {
                // The first record that the group receives proves that its start offset is stored.
                Polling.Until(() =>
                {
                    Produce(client, "jobs", ["unfinished"]);
                    return FormatAcquired(member.Fetch(request => request.MaxWaitMs = 500)) != "";
                });
            }

            await cluster.KillAsync(1);
        }

        using (var file = File.OpenWrite(segment))
        {
            file.SetLength(firstBatchBytes);
        }

        await cluster.RestartAsync(1);
        using (var client = new WireClient(cluster.GetPort(1)))
        {
            Polling.Until(() => GetOffset(client, "jobs") == 1);
            Produce(client, "jobs", Enumerable.Repeat("new", 99));
        }

        for (var i = 0; i < laterCrashes; i++)
        {
            await cluster.KillAsync(1);
            await cluster.RestartAsync(1);
        }

        // A fetch returns the whole batch, but acquires only the records from the start offset on.
        using var successor = new ShareSessionClient(cluster.GetPort(1), "g", "b", topic);
        ShareFetchResponse response = null!;
        Polling.Until(() => FormatAcquired(response = successor.Fetch()) != "");
        Assert.Equal("1-99#1", FormatAcquired(response));
    }
}

using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Node;

/// <summary>After a topic is deleted and created again, a crash must not find the old topic's checkpoint entries.</summary>
public sealed class RecreatedTopicCheckpointTests
{
    [Fact]
    public async Task Old_checkpoint_entries_are_removed_before_the_new_log_is_created()
    {
        await using var node = await TestNode.Start();
        node.CreateTopic("t");
        using (var client = node.Connect())
        {
            Assert.Equal(ErrorCode.None, client.Produce("t", 0, LogFixture.Batch(3, new BatchOptions())).ErrorCode);
            var deletion = new DeleteRecordsRequest
            {
                TimeoutMs = 30_000,
                Topics = [new() { Name = "t", Partitions = [new() { PartitionIndex = 0, Offset = 2 }] }],
            };
            Assert.Equal(ErrorCode.None, client.Call<DeleteRecordsResponse>(deletion, 2).Topics[0].Partitions[0].ErrorCode);
        }

        await node.Stop();
        Assert.Equal(["t 0 2", "t 0 3", "t 0 3"], ReadCheckpointEntries(node).Order());
        await node.Start();
        using (var client = node.Connect())
        {
            var deletion = new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { Name = "t" }] };
            Assert.Equal(ErrorCode.None, client.Call<DeleteTopicsResponse>(deletion, 6).Responses[0].ErrorCode);
        }

        node.CreateTopic("t");
        Assert.DoesNotContain(ReadCheckpointEntries(node), line => line is "t 0 2" or "t 0 3");
    }

    private static List<string> ReadCheckpointEntries(TestNode node) =>
        [
            .. Directory
                .GetFiles(node.Data, "*-checkpoint")
                .SelectMany(File.ReadAllLines)
                .Where(line => line.StartsWith("t 0 ", StringComparison.Ordinal)),
        ];
}

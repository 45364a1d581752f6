using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

/// <summary>Tests OffsetForLeaderEpoch on a whole node. The expected responses are those of Apache Kafka 4.3.1.</summary>
public sealed class OffsetForLeaderEpochTests : IAsyncLifetime
{
    private TestNode _node = null!;
    private TestClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _node = await TestNode.Start();
        _node.CreateTopic("t", partitions: 2);
        _client = _node.Connect();
        _client.Produce("t", 0, PartitionServer.Batch("a", "b"));
        _client.Produce("t", 0, PartitionServer.Batch("c"));
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _node.DisposeAsync();
    }

    [Theory]
    [InlineData(2), InlineData(3), InlineData(4)]
    public void Every_version_returns_the_end_offset_of_an_epoch(short version)
    {
        Assert.Equal((ErrorCode.None, 0, 3), GetEndOffset(0, version));
        Assert.Equal((ErrorCode.None, -1, -1), GetEndOffset(1, version));
        Assert.Equal((ErrorCode.None, -1, -1), GetEndOffset(-1, version));
        Assert.Equal((ErrorCode.None, -5, 0), GetEndOffset(-5, version));
    }

    [Fact]
    public void Invalid_epoch_or_partition_returns_its_error()
    {
        Assert.Equal((ErrorCode.UnknownLeaderEpoch, -1, -1), GetEndOffset(0, 4, current: 1));
        Assert.Equal((ErrorCode.FencedLeaderEpoch, -1, -1), GetEndOffset(0, 4, current: -2));
        Assert.Equal((ErrorCode.None, 0, 3), GetEndOffset(0, 4, current: 0));
        Assert.Equal((ErrorCode.UnknownTopicOrPartition, -1, -1), GetEndOffset(0, 4, partition: 2));
        Assert.Equal((ErrorCode.UnknownTopicOrPartition, -1, -1), GetEndOffset(0, 4, current: -2, partition: -1));
        Assert.Equal((ErrorCode.UnknownTopicOrPartition, -1, -1), GetEndOffset(0, 4, topic: "nope"));
    }

    [Fact]
    public void Response_follows_request_order_including_duplicates()
    {
        var request = Request("t", 1, 0);
        request.Topics.AddRange(Request("nope").Topics);
        request.Topics.AddRange(Request("t", 0, 9).Topics);
        var response = _client.Call<OffsetForLeaderEpochResponse>(request, 4);
        Assert.Equal(["t", "nope", "t"], response.Topics.Select(t => t.Topic));
        Assert.Equal([0L, 3, 3, -1], response.Topics.SelectMany(t => t.Partitions).Select(p => p.EndOffset));
    }

    private static OffsetForLeaderEpochRequest Request(string topic, params int[] partitions) =>
        new()
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Topic = topic,
                    Partitions =
                    [
                        .. partitions.Select(p => new OffsetForLeaderEpochRequest.OffsetForLeaderPartition
                        {
                            Partition = p,
                            CurrentLeaderEpoch = -1,
                        }),
                    ],
                },
            ],
        };

    private (ErrorCode Error, int Epoch, long EndOffset) GetEndOffset(
        int epoch,
        short version,
        int current = -1,
        int partition = 0,
        string topic = "t"
    )
    {
        var request = Request(topic, partition);
        request.Topics[0].Partitions[0].LeaderEpoch = epoch;
        request.Topics[0].Partitions[0].CurrentLeaderEpoch = current;
        var response = _client.Call<OffsetForLeaderEpochResponse>(request, version).Topics[0].Partitions[0];
        return (response.ErrorCode, response.LeaderEpoch, response.EndOffset);
    }
}

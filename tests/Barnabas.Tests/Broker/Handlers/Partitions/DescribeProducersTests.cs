using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

/// <summary>Tests DescribeProducers on a whole node. The expected responses are those of Apache Kafka 4.3.1.</summary>
public sealed class DescribeProducersTests : IAsyncLifetime
{
    private TestNode _node = null!;
    private TestClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _node = await TestNode.Start();
        _node.CreateTopic("t", partitions: 2);
        _client = _node.Connect();
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public void Producers_are_reported_with_their_last_sequence()
    {
        _client.Produce("t", 1, Batch(70, 0, 0));
        _client.Produce("t", 1, Batch(70, 0, 2));
        _client.Produce("t", 1, Batch(9, 3, 5));
        var response = Describe(("t", [0, 1]))[0];
        Assert.Empty(response.Partitions[0].ActiveProducers);
        var producers = response.Partitions[1].ActiveProducers.OrderBy(p => p.ProducerId).ToList();
        Assert.Equal([(9L, 3, 6), (70L, 0, 3)], producers.Select(p => (p.ProducerId, p.ProducerEpoch, p.LastSequence)));
        Assert.All(producers, p => Assert.Equal((-1, -1L), (p.CoordinatorEpoch, p.CurrentTxnStartOffset)));
        Assert.All(producers, p => Assert.True(p.LastTimestamp > 0));
    }

    [Fact]
    public void Unknown_and_invalid_partitions_are_reported_in_request_order()
    {
        var response = Describe(("t", [9, 0, -1, 0]), ("nope", [0]), ("no pe", [0]), ("", [0]), ("gone", []));
        Assert.Equal(["t", "nope", "no pe", "", "gone"], response.Select(t => t.Name));
        Assert.Equal(
            [
                (9, ErrorCode.UnknownTopicOrPartition, null),
                (0, ErrorCode.None, null),
                (-1, ErrorCode.UnknownTopicOrPartition, null),
                (0, ErrorCode.None, null),
                (0, ErrorCode.UnknownTopicOrPartition, "No topic has this name. List the topics to check it."),
                (
                    0,
                    ErrorCode.InvalidTopicException,
                    "Topic name is invalid: 'no pe' has an unsupported character. Use only a-z, A-Z," + " 0-9, '.', '_' and '-'."
                ),
                (0, ErrorCode.InvalidTopicException, "Topic name is invalid: it is empty. Use at least one character."),
            ],
            response.SelectMany(t => t.Partitions).Select(p => (p.PartitionIndex, p.ErrorCode, p.ErrorMessage))
        );
    }

    private static byte[] Batch(long producerId, short epoch, int sequence) =>
        PartitionServer.Batch(
            new BatchOptions
            {
                ProducerId = producerId,
                ProducerEpoch = epoch,
                BaseSequence = sequence,
            },
            "a",
            "b"
        );

    private List<DescribeProducersResponse.TopicResponse> Describe(params (string Topic, int[] Partitions)[] topics) =>
        _client
            .Call<DescribeProducersResponse>(
                new DescribeProducersRequest
                {
                    Topics =
                    [
                        .. topics.Select(t => new DescribeProducersRequest.TopicRequest
                        {
                            Name = t.Topic,
                            PartitionIndexes = [.. t.Partitions],
                        }),
                    ],
                },
                0
            )
            .Topics;
}

using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

/// <summary>Tests reassignments on a single broker. The expected responses are those of Apache Kafka 4.3.1.</summary>
public sealed class ReassignmentTests : IAsyncLifetime
{
    private TestNode _node = null!;
    private TestClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _node = await TestNode.Start();
        _node.CreateTopic("x", partitions: 2);
        _client = _node.Connect();
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _node.DisposeAsync();
    }

    [Theory, InlineData(0), InlineData(1)]
    public void Only_the_current_assignment_is_accepted(short version)
    {
        Assert.Equal(
            [
                (ErrorCode.None, null),
                (ErrorCode.NoReassignmentInProgress, null),
                (ErrorCode.UnknownTopicOrPartition, "Unable to find partition x:5."),
                (ErrorCode.InvalidReplicaAssignment, "Broker 2 is not in the cluster. Assign replicas only to registered brokers."),
                (ErrorCode.InvalidReplicaAssignment, "Partition 1 has 0 replica(s) on 0 broker(s). List 1, each on a different broker."),
                (ErrorCode.InvalidReplicaAssignment, "Partition 0 has 2 replica(s) on 1 broker(s). List 2, each on a different broker."),
            ],
            Reassign("x", version, (0, [1]), (1, null), (5, [1]), (0, [1, 2]), (1, []), (0, [1, 1]))
        );
        Assert.Equal(
            [(ErrorCode.UnknownTopicOrPartition, "There is no topic 'nope'. Check the name.")],
            Reassign("nope", version, (0, [1]))
        );
    }

    [Fact]
    public void No_reassignments_are_listed()
    {
        var response = _client.Call<ListPartitionReassignmentsResponse>(new ListPartitionReassignmentsRequest { Topics = null }, 0);
        Assert.Equal((ErrorCode.None, 0), (response.ErrorCode, response.Topics.Count));
    }

    private List<(ErrorCode Error, string? Message)> Reassign(string topic, short version, params (int Index, int[]? Replicas)[] partitions)
    {
        var request = new AlterPartitionReassignmentsRequest
        {
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions =
                    [
                        .. partitions.Select(p => new AlterPartitionReassignmentsRequest.ReassignablePartition
                        {
                            PartitionIndex = p.Index,
                            Replicas = p.Replicas?.ToList(),
                        }),
                    ],
                },
            ],
        };
        var response = _client.Call<AlterPartitionReassignmentsResponse>(request, version);
        Assert.Equal((ErrorCode.None, null), (response.ErrorCode, response.ErrorMessage));
        return [.. response.Responses.Single().Partitions.Select(p => (p.ErrorCode, p.ErrorMessage))];
    }
}

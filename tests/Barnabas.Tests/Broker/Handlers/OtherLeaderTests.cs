using Barnabas.Base;
using Barnabas.Broker.Platform;
using Barnabas.Messages;
using static Barnabas.Tests.Broker.Handlers.PartitionServer;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>
/// Tests Produce and Fetch for partitions that another broker leads. The expected responses were recorded from a two-broker cluster of
/// Apache Kafka 4.3.1.
/// </summary>
public sealed class OtherLeaderTests
{
    private static readonly byte[] CorruptBatch = [.. Batch("x")[..^1], 1];

    [Theory]
    [InlineData(9, false), InlineData(10, true), InlineData(12, true), InlineData(13, true)]
    public async Task Produce_response_names_the_current_leader(short version, bool namesLeader)
    {
        await using var server = new PartitionServer(TransportKind.Epoll);
        await server.LoseLeadership(0);
        using var client = server.Connect();
        var response = client.Call<ProduceResponse>(
            Produce(-1, (0, Batch("a")), (1, Batch("b")), (server.RemotePartition, Batch("c"))),
            version
        );
        var parts = response.Responses[0].PartitionResponses;
        Assert.Equal([ErrorCode.NotLeaderOrFollower, ErrorCode.None, ErrorCode.NotLeaderOrFollower], parts.Select(part => part.ErrorCode));
        var leader = namesLeader ? (2, 1) : (-1, -1);
        Assert.Equal([leader, (-1, -1), leader], parts.Select(part => (part.CurrentLeader.LeaderId, part.CurrentLeader.LeaderEpoch)));
        Assert.Equal(namesLeader ? [(2, "h", 9092)] : [], response.NodeEndpoints.Select(node => (node.NodeId, node.Host, node.Port)));
    }

    [Theory]
    [
        InlineData(10, false, ErrorCode.NotLeaderOrFollower),
        InlineData(11, false),
        InlineData(15, false),
        InlineData(16, true),
        InlineData(18, true)
    ]
    public async Task Fetch_response_names_the_leader_unless_the_follower_can_serve_it(
        short version,
        bool namesLeader,
        ErrorCode followerError = ErrorCode.None
    )
    {
        await using var server = new PartitionServer(TransportKind.Epoll);
        await server.LoseLeadership(0);
        using var client = server.Connect();
        var response = client.Call<FetchResponse>(Fetch(30_000, (0, 0), (1, 0), (server.RemotePartition, 0)), version);
        var parts = response.Responses[0].Partitions;
        Assert.Equal([followerError, ErrorCode.None, ErrorCode.NotLeaderOrFollower], parts.Select(part => part.ErrorCode));
        var leader = namesLeader ? (2, 1) : (-1, -1);
        Assert.Equal([(-1, -1), (-1, -1), leader], parts.Select(part => (part.CurrentLeader.LeaderId, part.CurrentLeader.LeaderEpoch)));
        Assert.Equal(namesLeader ? [(2, "h", 9092)] : [], response.NodeEndpoints.Select(node => (node.NodeId, node.Host, node.Port)));
    }

    [Fact]
    public async Task Fetch_with_a_stale_epoch_returns_the_current_epoch()
    {
        await using var server = new PartitionServer(TransportKind.Epoll);
        await server.LoseLeadership(0);
        using var client = server.Connect();
        var request = Fetch(30_000, (0, 0));
        request.Topics[0].Partitions[0].CurrentLeaderEpoch = 0;
        var response = client.Call<FetchResponse>(request, 16);
        var part = response.Responses[0].Partitions[0];
        Assert.Equal((ErrorCode.FencedLeaderEpoch, 2, 1), (part.ErrorCode, part.CurrentLeader.LeaderId, part.CurrentLeader.LeaderEpoch));
        Assert.Single(response.NodeEndpoints);
    }

    [Fact]
    public async Task Fetch_from_an_unassigned_replica_is_rejected_without_endpoints()
    {
        await using var server = new PartitionServer(TransportKind.Epoll);
        using var client = server.Connect();
        var request = Fetch(30_000, (0, 0));
        request.ReplicaState = new() { ReplicaId = 77, ReplicaEpoch = -1 };
        var response = client.Call<FetchResponse>(request, 16);
        var part = response.Responses[0].Partitions[0];
        Assert.Equal((ErrorCode.NotLeaderOrFollower, 1, 0), (part.ErrorCode, part.CurrentLeader.LeaderId, part.CurrentLeader.LeaderEpoch));
        Assert.Empty(response.NodeEndpoints);

        request.Topics[0].Partitions[0].CurrentLeaderEpoch = 5;
        Assert.Equal(ErrorCode.UnknownLeaderEpoch, client.Call<FetchResponse>(request, 16).Responses[0].Partitions[0].ErrorCode);
    }

    [Theory]
    [InlineData(1, "", ErrorCode.InvalidRecord)]
    [InlineData(5, "", ErrorCode.InvalidRecord)]
    [InlineData(1, "spoiled", ErrorCode.NotLeaderOrFollower)]
    [InlineData(5, "spoiled", ErrorCode.InvalidRequiredAcks)]
    public async Task Produce_with_several_errors_reports_the_same_one_as_Kafka(short acks, string batch, ErrorCode error)
    {
        await using var server = new PartitionServer(TransportKind.Epoll);
        using var client = server.Connect();
        var request = Produce(acks, (server.RemotePartition, batch == "" ? [] : CorruptBatch));
        Assert.Equal(error, client.Call<ProduceResponse>(request, 12).Responses[0].PartitionResponses[0].ErrorCode);
    }
}

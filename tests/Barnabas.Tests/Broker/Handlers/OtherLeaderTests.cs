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
    private static readonly byte[] Spoiled = [.. Batch("x")[..^1], 1];

    [Theory]
    [InlineData(9, false), InlineData(10, true), InlineData(12, true), InlineData(13, true)]
    public async Task Produce_response_names_the_current_leader(short version, bool isTold)
    {
        await using var server = new PartitionServer(WireKind.Epoll);
        await server.LoseLead(0);
        using var client = server.Connect();
        var answer = client.Call<ProduceResponse>(
            Produce(-1, (0, Batch("a")), (1, Batch("b")), (server.Elsewhere, Batch("c"))), version);
        var parts = answer.Responses[0].PartitionResponses;
        Assert.Equal(
            [ErrorCode.NotLeaderOrFollower, ErrorCode.None, ErrorCode.NotLeaderOrFollower], parts.Select(part => part.ErrorCode));
        var leader = isTold ? (2, 1) : (-1, -1);
        Assert.Equal([leader, (-1, -1), leader], parts.Select(part => (part.CurrentLeader.LeaderId, part.CurrentLeader.LeaderEpoch)));
        Assert.Equal(isTold ? [(2, "h", 9092)] : [], answer.NodeEndpoints.Select(node => (node.NodeId, node.Host, node.Port)));
    }

    [Theory]
    [InlineData(10, false, ErrorCode.NotLeaderOrFollower), InlineData(11, false), InlineData(15, false), InlineData(16, true), InlineData(18, true)]
    public async Task Fetch_response_names_the_leader_unless_the_follower_can_serve_it(short version, bool isTold, ErrorCode ofFollower = ErrorCode.None)
    {
        await using var server = new PartitionServer(WireKind.Epoll);
        await server.LoseLead(0);
        using var client = server.Connect();
        var answer = client.Call<FetchResponse>(Fetch(30_000, (0, 0), (1, 0), (server.Elsewhere, 0)), version);
        var parts = answer.Responses[0].Partitions;
        Assert.Equal([ofFollower, ErrorCode.None, ErrorCode.NotLeaderOrFollower], parts.Select(part => part.ErrorCode));
        var leader = isTold ? (2, 1) : (-1, -1);
        Assert.Equal([(-1, -1), (-1, -1), leader], parts.Select(part => (part.CurrentLeader.LeaderId, part.CurrentLeader.LeaderEpoch)));
        Assert.Equal(isTold ? [(2, "h", 9092)] : [], answer.NodeEndpoints.Select(node => (node.NodeId, node.Host, node.Port)));
    }

    [Fact]
    public async Task Fetch_with_a_stale_epoch_returns_the_current_epoch()
    {
        await using var server = new PartitionServer(WireKind.Epoll);
        await server.LoseLead(0);
        using var client = server.Connect();
        var request = Fetch(30_000, (0, 0));
        request.Topics[0].Partitions[0].CurrentLeaderEpoch = 0;
        var answer = client.Call<FetchResponse>(request, 16);
        var part = answer.Responses[0].Partitions[0];
        Assert.Equal((ErrorCode.FencedLeaderEpoch, 2, 1), (part.ErrorCode, part.CurrentLeader.LeaderId, part.CurrentLeader.LeaderEpoch));
        Assert.Single(answer.NodeEndpoints);
    }

    [Fact]
    public async Task Fetch_from_an_unassigned_replica_is_rejected_without_endpoints()
    {
        await using var server = new PartitionServer(WireKind.Epoll);
        using var client = server.Connect();
        var request = Fetch(30_000, (0, 0));
        request.ReplicaState = new() { ReplicaId = 77, ReplicaEpoch = -1 };
        var answer = client.Call<FetchResponse>(request, 16);
        var part = answer.Responses[0].Partitions[0];
        Assert.Equal((ErrorCode.NotLeaderOrFollower, 1, 0), (part.ErrorCode, part.CurrentLeader.LeaderId, part.CurrentLeader.LeaderEpoch));
        Assert.Empty(answer.NodeEndpoints);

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
        await using var server = new PartitionServer(WireKind.Epoll);
        using var client = server.Connect();
        var request = Produce(acks, (server.Elsewhere, batch == "" ? [] : Spoiled));
        Assert.Equal(error, client.Call<ProduceResponse>(request, 12).Responses[0].PartitionResponses[0].ErrorCode);
    }
}

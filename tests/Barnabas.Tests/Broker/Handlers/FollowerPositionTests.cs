using Barnabas.Base;
using Barnabas.Broker.Platform;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.IsrTracking;
using Barnabas.Messages;
using Barnabas.Protocol.Fetching;
using Barnabas.Tests.Broker.Network;
using static Barnabas.Tests.Broker.Handlers.PartitionServer;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>Tests that a leader learns a follower's position, although it skips the positions that have not changed.</summary>
public sealed class FollowerPositionTests : IAsyncDisposable
{
    private readonly PartitionServer _server = new(IoLoopGroup.DefaultKind);
    private readonly TestClient _client;

    public FollowerPositionTests()
    {
        _client = _server.Connect();
        _client.Call<ProduceResponse>(Produce(1, (0, Batch("v"))), 9);
    }

    private Replica Leader => _server.Table.Find("t", 0)!;

    [Fact]
    public void Followers_without_sessions_are_each_recorded_at_the_same_position()
    {
        _server.AddFollower(0);
        Poll(null, (2, -1), (0, 1));
        Poll(null, (3, -1), (0, 1));
        Assert.Equal((1, 1), (GetRecordedEnd(2), GetRecordedEnd(3)));
    }

    [Fact]
    public void Idle_position_is_restored_after_a_late_request_of_an_earlier_session()
    {
        var session = new OutgoingFetchSession();
        Poll(session, (2, 2), (0, 1));
        Poll(new OutgoingFetchSession(), (2, 2), (0, 0));
        Poll(session, (2, 2));
        Assert.Equal(1, GetRecordedEnd(2));
    }

    [Fact]
    public void Idle_position_is_restored_after_a_late_request_during_a_wait()
    {
        var session = new OutgoingFetchSession();
        Poll(session, (2, 2), (0, 1));

        // The requests of one connection take effect in order, and the last one ends the wait.
        Send(session, (2, 2), Fetch(600_000, (1, 0)));
        Send(null, (2, 2), Fetch(0, (0, 0)));
        _client.SendMessage(Produce(1, (1, Batch("v"))), 9);
        Receive(session);
        Receive(null);
        _client.ReceiveMessage<ProduceResponse>(9);
        Poll(session, (2, 2));
        Assert.Equal(1, GetRecordedEnd(2));
    }

    [Fact]
    public async Task New_broker_epoch_is_recorded_for_an_unchanged_position()
    {
        var session = new OutgoingFetchSession();
        Poll(session, (2, 2), (0, 1));
        _server.RestartFollower(brokerEpoch: 3);
        Poll(session, (2, 3));
        IsrProposal? proposal = null;
        await _server.OnShard(0, replica => proposal = replica.ProposeIsr());
        Assert.Contains((2, 3L), proposal!.Isr);
    }

    [Fact]
    public void Idle_position_of_a_previous_process_is_not_restored()
    {
        var previous = new OutgoingFetchSession();
        Poll(previous, (2, 2), (0, 1));

        // The follower has lost its record in a restart, of which the leader's metadata does not know yet.
        Poll(new OutgoingFetchSession(), (2, 3), (0, 0));
        Poll(previous, (2, 2));
        Assert.Equal(0, GetRecordedEnd(2));
    }

    [Fact]
    public async Task Idle_position_that_is_too_old_for_the_ISR_is_confirmed_by_the_next_fetch_of_its_session()
    {
        var session = new OutgoingFetchSession();
        Poll(session, (2, 2), (0, 1));
        Poll(session, (2, 2));
        await _server.OnShard(0, replica =>
        {
            // With a negative limit, every fetch is too old.
            replica.Shard.MaxLagMs = -1;
            replica.ProposeIsr();
        });
        var start = Leader.Followers.GetStartOffset(2);
        Assert.False(Leader.Followers.HasRecorded((2, 2), start, 1));
        Poll(session, (2, 2));
        Assert.True(Leader.Followers.HasRecorded((2, 2), start, 1));
    }

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return _server.DisposeAsync();
    }

    private long GetRecordedEnd(int followerId) => Leader.Followers.GetEndOffsetIfContains(followerId, 0);

    private void Poll(OutgoingFetchSession? session, (int Id, long Epoch) follower, params (int Partition, long Offset)[] changes)
    {
        Send(session, follower, Fetch(0, changes));
        Receive(session);
    }

    private void Send(OutgoingFetchSession? session, (int Id, long Epoch) follower, FetchRequest request)
    {
        request.ReplicaState.ReplicaId = follower.Id;
        request.ReplicaState.ReplicaEpoch = follower.Epoch;
        session?.Complete(request);
        _client.SendMessage(request, 16);
    }

    private void Receive(OutgoingFetchSession? session)
    {
        var response = _client.ReceiveMessage<FetchResponse>(16);
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        Assert.All(response.Responses.SelectMany(topic => topic.Partitions), each => Assert.Equal(ErrorCode.None, each.ErrorCode));
        session?.OnResponse(response.SessionId);
    }
}

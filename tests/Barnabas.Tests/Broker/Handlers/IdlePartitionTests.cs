using Barnabas.Base;
using Barnabas.Broker.Platform;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;
using Barnabas.Protocol.Fetching;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using static Barnabas.Tests.Broker.Handlers.PartitionServer;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>Tests that a fetch session visits only the partitions that have changed, and misses none of them.</summary>
public sealed class IdlePartitionTests : IAsyncDisposable
{
    private const int Partitions = 100;
    private const int LongerThanTheTest = 600_000;
    private const short Version = 16;
    private const int Consumer = -1;
    private const int Follower = 2;

    private readonly PartitionServer _server = new(IoLoopGroup.DefaultKind, Partitions);
    private readonly OutgoingFetchSession _session = new();
    private readonly TestClient _writer;
    private TestClient _reader;
    private int _replicaId;
    private int _sessionId;

    public IdlePartitionTests()
    {
        _writer = _server.Connect();
        _reader = _server.Connect();
    }

    private int Visited => _server.Sessions.Find(_sessionId)!.VisitedCount;

    [Theory, InlineData(Consumer), InlineData(Follower)]
    public void Fetch_visits_only_changed_and_requested_partitions(int replicaId)
    {
        Open(replicaId);
        Assert.Equal(Partitions, Visited);
        Assert.Empty(Poll());
        Assert.Equal(0, Visited);
        var visits = 0;
        for (var partition = 0; partition < Partitions; partition++)
        {
            Send(partition == 0 ? Fetch(LongerThanTheTest) : Fetch(LongerThanTheTest, (partition - 1, 1)));
            Write(partition);
            Assert.Equal(partition, Assert.Single(Receive(), HasRecords).PartitionIndex);
            visits += Visited;
        }

        // A partition is visited for its record, for its next fetch offset, and for the high watermark that a follower then advances.
        Assert.InRange(visits, Partitions, 3 * Partitions);
    }

    [Theory, InlineData(Consumer), InlineData(Follower)]
    public void Fetch_without_a_wait_finds_every_acknowledged_record(int replicaId)
    {
        Open(replicaId);
        for (var offset = 0; offset < 200; offset++)
        {
            Write(7);
            Assert.Single(Values(Assert.Single(Poll()).Records!));
            Assert.DoesNotContain(Poll((7, offset + 1)), HasRecords);
        }
    }

    [Fact]
    public void Partitions_that_do_not_fit_are_served_later_and_in_turn()
    {
        Open(Consumer);
        Array.ForEach([5, 9, 3], Write);
        foreach (var expected in (int[])[3, 5, 9, 3])
        {
            var request = Fetch(LongerThanTheTest);
            request.MaxBytes = 1;
            Send(request);
            Assert.Equal(expected, Assert.Single(Receive(), HasRecords).PartitionIndex);
        }
    }

    [Fact]
    public void Minimum_size_is_reached_by_several_appends_to_one_partition()
    {
        Open(Consumer);
        var request = Fetch(LongerThanTheTest);
        request.MinBytes = 20 * Batch("v").Length;
        Send(request);
        Enumerable.Repeat(4, 20).ToList().ForEach(Write);
        Assert.Equal(20, Values(Assert.Single(Receive()).Records!).Count);
    }

    [Theory, InlineData(Consumer), InlineData(Follower)]
    public async Task Idle_partition_reports_its_log_start_offset_and_is_still_woken(int replicaId)
    {
        Open(replicaId);
        Write(1);
        Write(2);
        Poll((1, 1), (2, 1));
        Send(Fetch(LongerThanTheTest));
        await _server.OnShard(1, DeleteAll);
        await _server.OnShard(2, DeleteAll);
        Write(2);
        Assert.Equal([(1, 1L), (2, 1L)], Receive().Select(partition => (partition.PartitionIndex, partition.LogStartOffset)));

        static void DeleteAll(Replica replica)
        {
            replica.DeleteRecords(1);
            replica.PublishStaged();
        }
    }

    [Fact]
    public async Task Idle_partition_reports_a_lost_leadership_until_it_is_forgotten()
    {
        Open(Follower);
        Send(Fetch(LongerThanTheTest));
        await _server.LoseLeadership(8);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Assert.Single(Receive()).ErrorCode);
        Assert.Equal(8, Assert.Single(Poll()).PartitionIndex);
        var request = Fetch(0);
        _session.Forget(request, TopicId, 8);
        _session.Forget(request, TopicId, 9);
        Write(9);
        Send(request);
        Assert.Empty(Receive());
    }

    [Fact]
    public async Task Idle_partition_reports_its_failure()
    {
        Open(Consumer);
        Send(Fetch(LongerThanTheTest));
        await _server.OnShard(8, replica => replica.Fail(new ReplicaFailure(ErrorCode.KafkaStorageError, "test")));
        Assert.Equal(ErrorCode.KafkaStorageError, Assert.Single(Receive()).ErrorCode);
    }

    [Fact]
    public void Stale_broker_epoch_is_rejected_for_idle_partitions()
    {
        Open(Follower);
        _server.RestartFollower(brokerEpoch: 3);
        Assert.Equal(Partitions, Poll().Count(partition => partition.ErrorCode == ErrorCode.NotLeaderOrFollower));
    }

    [Fact]
    public void Session_is_woken_on_another_connection()
    {
        Open(Consumer);
        for (var partition = 1; partition < 6; partition++)
        {
            _reader.Dispose();
            _reader = _server.Connect();
            Send(Fetch(LongerThanTheTest));
            Write(partition);
            Assert.Equal(partition, Assert.Single(Receive()).PartitionIndex);
            Poll((partition, 1));
        }
    }

    [Fact]
    public void Idle_replicas_do_not_keep_closed_sessions()
    {
        var closed = Enumerable.Range(0, 20).Select(_ => Reopen()).ToList()[..^1];
        GC.Collect();
        Assert.DoesNotContain(closed, changes => changes.IsAlive);

        WeakReference Reopen()
        {
            _session.Restart();
            Open(Consumer);
            return new WeakReference(_server.Sessions.Find(_sessionId)!.Changes);
        }
    }

    [Fact]
    public void Session_is_discarded_if_its_client_disconnects_before_the_first_response()
    {
        _replicaId = Consumer;
        Send(Fetch(LongerThanTheTest, (0, 0)));
        Polling.Until(() => _server.Sessions.Count == 1);
        _reader.Dispose();
        Polling.Until(() => _server.Sessions.Count == 0);
    }

    [Fact]
    public void Session_is_discarded_if_its_first_request_is_rejected()
    {
        _replicaId = Consumer;
        var request = Fetch(0, (0, 0));
        request.IsolationLevel = 2;
        Send(request);
        Assert.Equal(0, _reader.ReceiveMessage<FetchResponse>(Version).SessionId);
        Assert.Equal(0, _server.Sessions.Count);
    }

    public ValueTask DisposeAsync()
    {
        _reader.Dispose();
        _writer.Dispose();
        return _server.DisposeAsync();
    }

    private static bool HasRecords(FetchResponse.PartitionData partition) => partition.Records!.Length > 0;

    private void Open(int replicaId)
    {
        _replicaId = replicaId;
        var all = Poll([.. Enumerable.Range(0, Partitions).Select(partition => (partition, 0L))]);
        Assert.Equal(Partitions, all.Count(partition => partition.ErrorCode == ErrorCode.None));
    }

    private void Write(int partition) => _writer.Call<ProduceResponse>(Produce(1, (partition, Batch("v"))), 9);

    private List<FetchResponse.PartitionData> Poll(params (int Partition, long Offset)[] changes)
    {
        Send(Fetch(0, changes));
        return Receive();
    }

    private void Send(FetchRequest request)
    {
        request.ReplicaState.ReplicaId = _replicaId;
        request.ReplicaState.ReplicaEpoch = _replicaId == Follower ? 2 : -1;
        _session.Complete(request);
        _reader.SendMessage(request, Version);
    }

    private List<FetchResponse.PartitionData> Receive()
    {
        var response = _reader.ReceiveMessage<FetchResponse>(Version);
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        _session.OnResponse(_sessionId = response.SessionId);
        return [.. response.Responses.SelectMany(topic => topic.Partitions)];
    }
}

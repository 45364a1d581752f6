using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.LogManagement.Moves;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Copying;
using Barnabas.Log.Directories;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.Controller;
using Barnabas.Tests.Cluster.Metadata;
using Produced = Barnabas.Tests.Cluster.Partitions.ReplicaFixture.Produced;

namespace Barnabas.Tests.Cluster.LogManagement.Moves;

/// <summary>Tests the appends that wait for a follower while a move or a rewind suspends their leader.</summary>
public sealed class ReplicaSwitchTests : IDisposable
{
    private const int TimeoutMs = 2 * ReplicaSwitch.MaxDurationMs;
    private readonly MovesFixture _fixture = new();
    private readonly Uuid _topic;

    public ReplicaSwitchTests()
    {
        _fixture.Config = _fixture.Config with { MinInsyncReplicas = 2 };
        _topic = _fixture.CreateTopic("t");
        Change(change =>
        {
            change.Replicas = [1, 2];
            change.Isr = [1, 2];
            change.Directories = [_fixture.A.Id, new Uuid(2, 2)];
        });
    }

    private Replica Leader => _fixture.Find()!;

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Appends_are_acknowledged_as_the_follower_fetches_them_after_two_moves()
    {
        List<Produced> appends = [Append(), Append()];
        Move(_fixture.B);
        appends.Add(Append());
        Move(_fixture.A);
        for (var end = 0; end <= appends.Count; end++)
        {
            Fetch(end);
            Assert.All(appends, append => Assert.Equal(append.Offset < end ? ErrorCode.None : null, append.Result));
        }
    }

    [Fact]
    public void Request_that_has_not_seen_the_switch_is_appended_first()
    {
        var requests = BeginSwitch();
        var append = Append(pumps: false);
        requests.Pump();
        _fixture.Pump();
        Assert.Same(_fixture.B.Health, Leader.Shard.Health);
        Fetch(1);
        Assert.Equal(ErrorCode.None, append.Result);
    }

    [Fact]
    public void Append_is_acknowledged_if_the_switch_completes_within_the_turn_that_wrote_it()
    {
        var requests = BeginSwitch();
        var append = Append(pumps: false);
        requests.Pump();

        // The other loops run while the old shard is still in its turn, as they can on other threads.
        Leader.Shard.Loop.Post(
            new ActionTask(() =>
            {
                _fixture.Pump();
                Fetch(1);
            })
        );
        _fixture.Pump();
        Assert.Equal(ErrorCode.None, append.Result);
    }

    [Fact]
    public void Append_fails_if_the_new_replica_loses_the_leadership()
    {
        var append = Append();
        Move(_fixture.B);
        Change(change => change.Leader = 2);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, append.Result);
    }

    [Fact]
    public void Append_fails_if_the_ISR_of_the_new_replica_becomes_too_small()
    {
        var append = Append();
        Move(_fixture.B);
        Change(change => change.Isr = [1]);
        Assert.Equal(ErrorCode.NotEnoughReplicasAfterAppend, append.Result);
    }

    [Fact]
    public void Append_keeps_its_timeout()
    {
        var append = Append();
        Move(_fixture.B);
        _fixture.Advance(TimeoutMs);
        Assert.Equal(ErrorCode.RequestTimedOut, append.Result);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Append_fails_if_no_replica_follows(bool isDeleted)
    {
        var append = Append();
        var old = Leader;
        BeginSwitch().Pump();
        if (isDeleted)
        {
            _fixture.DeleteTopic(_topic);
        }
        else
        {
            _fixture.StopMoves();
        }

        _fixture.Pump();
        Assert.Equal(old.Failure!.Error, append.Result);
        var part = new PartitionAppend { Replica = old };
        Assert.Null(part.FollowSwitches());
        Assert.Equal(old.Failure.Error, part.Error);
    }

    [Fact]
    public void Move_that_stops_before_its_suspension_leaves_the_leader_online()
    {
        var append = Append();
        var requests = BeginSwitch();
        _fixture.StopMoves();
        requests.Pump();
        Fetch(1);
        Assert.Equal((ErrorCode.None, null), (append.Result, Leader.Failure));
    }

    [Fact]
    public void Requests_do_not_wait_forever_for_a_stalled_move()
    {
        BeginSwitch();
        var resumed = 0;
        Leader.Switch!.WhenEnded(Leader.Shard.Loop, () => resumed++);
        _fixture.Advance(ReplicaSwitch.MaxDurationMs - 1_000);
        Assert.Equal(0, resumed);
        _fixture.Advance(1_000);
        Assert.Equal(1, resumed);
        Leader.Switch.WhenEnded(Leader.Shard.Loop, () => resumed++);
        _fixture.Pump();
        Assert.Equal(2, resumed);
    }

    [Fact]
    public void Transaction_is_verified_again_for_the_new_replica()
    {
        var part = new PartitionAppend { Replica = Leader, Check = TransactionCheck.Passed };
        Move(_fixture.B);
        Assert.Null(part.FollowSwitches());
        Assert.Equal((Leader, TransactionCheck.Required), (part.Replica, part.Check));
    }

    [Fact]
    public void Full_disk_fails_only_the_append_that_was_not_written()
    {
        var written = Append();
        _fixture.Disk.Before = (call, _) =>
        {
            if (call == "write")
            {
                _fixture.Disk.Before = null;
                throw new DiskFullException("no space", 28);
            }
        };
        Assert.Equal(ErrorCode.KafkaStorageError, Append().Result);
        Assert.Null(written.Result);
        Fetch(1);
        Assert.Equal((ErrorCode.None, 1), (written.Result, Leader.View.LogEndOffset));
    }

    [Fact]
    public void Append_that_was_written_earlier_in_the_turn_survives_a_full_disk()
    {
        var old = Leader;
        var written = Append(pumps: false);
        MovesFixture.OnShard(old, () =>
        {
            old.PublishStaged();
            old.TryRun(() => throw new DiskFullException("no space", 28));
        });
        _fixture.Pump();
        Assert.Null(written.Result);
        Fetch(1);
        Assert.Equal(ErrorCode.None, written.Result);
    }

    [Fact]
    public void Append_is_acknowledged_if_the_rewind_completes_within_the_turn_that_wrote_it()
    {
        var old = Leader;
        var written = Append(pumps: false);
        old.Shard.Loop.Post(
            new ActionTask(() =>
            {
                old.PublishStaged();
                old.TryRun(() => throw new DiskFullException("no space", 28));

                // The rewind runs on another thread, and its result arrives before this turn ends.
                _fixture.Pump();
            })
        );
        _fixture.Pump();
        Assert.Null(old.Failure);
        Assert.Null(written.Result);
        Fetch(1);
        Assert.Equal(ErrorCode.None, written.Result);
    }

    [Fact]
    public void Replicas_switch_one_at_a_time()
    {
        _fixture.CreateTopic("u", id: 8);
        Replica[] sources = [Leader, _fixture.Find("u")!];
        _fixture.WithholdsResponses = true;
        _fixture.RequestMove(_fixture.B);
        _fixture.RequestMove(_fixture.A, "u");
        _fixture.Pump();
        _fixture.Respond();
        _fixture.StepUntil(() => sources.All(source => source.Switch is not null));
        Assert.Single(sources, source => source.Switch!.HasEnded);
        _fixture.Pump();
        Assert.Empty(_fixture.InProgress);
    }

    [Fact]
    public void Other_moves_pause_during_a_switch()
    {
        _fixture.CreateTopic("u", id: 8);
        _fixture.Fill(1, "u");
        var requests = BeginSwitch();
        _fixture.RequestMove(_fixture.A, "u");
        _fixture.Pump();
        Assert.Equal(0, _fixture.InProgress.Single(move => move.To == _fixture.A).View!.Value.LogEndOffset);
        while (requests.Step())
        {
            _fixture.Pump();
        }

        Assert.Same(_fixture.A.Health, _fixture.Find("u")!.Shard.Health);
    }

    [Fact]
    public void Assigned_copy_catches_up_despite_the_throttle_before_producers_wait()
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.Fill(10);
        _fixture.BytesPerSecond = 1;
        _fixture.Respond();
        _fixture.StepUntil(() => move.Source.Switch is not null);
        Assert.InRange(Leader.View.SizeBytes - move.View!.Value.SizeBytes, 0, LogCopy.DefaultChunkBytes);
    }

    [Fact]
    public void Append_survives_a_repeated_rewind_that_aborts_a_move()
    {
        var append = Append();
        var old = Leader;
        var requests = BeginSwitch();
        _fixture.Disk.Before = (_, path) =>
        {
            if (path.StartsWith(_fixture.At("a"), StringComparison.Ordinal) && path.EndsWith(".log", StringComparison.Ordinal))
            {
                throw new DiskFullException("no space", 28);
            }
        };
        Append();
        requests.Pump();
        _fixture.Pump();
        Assert.Same(old, Leader);
        Assert.Empty(_fixture.InProgress);
        Assert.Contains("request the move again", Assert.Single(_fixture.Reports));
        _fixture.Disk.Before = null;
        _fixture.Advance(2_000);
        Fetch(1);
        Assert.Equal(ErrorCode.None, append.Result);
    }

    // A crash after the move would otherwise select the outdated copy.
    [Theory, InlineData(true), InlineData(false)]
    public void Source_is_not_reported_after_its_move_has_reported_the_destination(bool isRewound)
    {
        var source = _fixture.MoveUntilAssigning(_fixture.B).Source;
        _fixture.ReportedAssignments.Clear();
        Change(change => change.Directories = [isRewound ? _fixture.B.Id : DirectoryIds.Outdated, new Uuid(2, 2)]);
        if (isRewound)
        {
            MovesFixture.OnShard(source, () => source.TryRun(() => throw new DiskFullException("no space", 28)));
            _fixture.Pump();
        }

        _fixture.Respond();
        AssertMoves(records: 0);
        Assert.Equal([_fixture.B.Id], _fixture.ReportedAssignments.Select(assignment => assignment.DirectoryId));
    }

    // Operators move replicas to free a disk.
    [Fact]
    public void Move_waits_while_its_source_is_suspended()
    {
        _fixture.Fill(12);
        _fixture.MoveSlowly(_fixture.B);
        _fixture.Disk.Before = (call, path) =>
            _ =
                call != "read" && path.StartsWith(_fixture.At("a"), StringComparison.Ordinal)
                    ? throw new DiskFullException("no space", 28)
                    : 0;
        _fixture.Append();
        _fixture.BytesPerSecond = long.MaxValue;
        _fixture.Advance(5_000);
        Assert.NotNull(Leader.Failure);
        _fixture.Disk.Before = null;
        _fixture.Advance(2_000);
        _fixture.Advance(2_000);
        AssertMoves(records: 12);
    }

    [Fact]
    public void Follower_does_not_lag_for_the_time_of_a_suspension()
    {
        Fetch(0);
        Append();
        MovesFixture.OnShard(Leader, () => Leader.ProposeIsr());
        _fixture.Disk.Before = (call, path) =>
            _ = path.EndsWith(".log", StringComparison.Ordinal) ? throw new DiskFullException("no space", 28) : 0;
        Append();
        _fixture.Advance(40_000);
        Assert.NotNull(Leader.Failure);
        _fixture.Disk.Before = null;
        _fixture.Advance(2_000);
        MovesFixture.OnShard(Leader, () => Assert.Equal((null, null), (Leader.Failure, Leader.ProposeIsr())));
    }

    [Fact]
    public void Append_fails_if_its_topic_is_deleted_before_the_rewind()
    {
        var (append, old) = (Append(), Leader);
        _fixture.DeleteTopic(_topic);
        MovesFixture.OnShard(old, () => old.TryRun(() => throw new DiskFullException("no space", 28)));
        _fixture.Pump();
        Assert.Equal((ErrorCode.UnknownTopicOrPartition, true), (append.Result, old.HasEnded));
    }

    [Fact]
    public void Canceled_move_restores_a_source_that_was_rewound()
    {
        var old = _fixture.MoveUntilAssigning(_fixture.B).Source;
        MovesFixture.OnShard(old, () => old.TryRun(() => throw new DiskFullException("no space", 28)));
        _fixture.Pump();
        Assert.Null(old.Failure);
        _fixture.ReportedAssignments.Clear();
        _fixture.InProgress.Single().Cancel();
        _fixture.Respond();
        _fixture.Advance(1);
        Assert.False(File.Exists(Path.Join(Leader.Log.DirectoryPath, MoveMarker.FileName)));
        Assert.Equal([_fixture.A.Id], _fixture.ReportedAssignments.Select(assignment => assignment.DirectoryId));
    }

    [Fact]
    public void Move_that_is_cancelled_while_it_catches_up_does_not_block_later_moves()
    {
        var move = BeginCatchUp();
        move.Cancel();
        _fixture.Advance(1);
        Assert.Null(move.Source.Switch);
        Move(_fixture.B);
    }

    [Theory]
    [InlineData(1, true), InlineData(5, false)]
    public void Catch_up_repeats_only_while_it_gains_on_the_producers(int recordsPerChunk, bool catchesUp)
    {
        var move = BeginCatchUp(records: 30);
        for (var chunks = 0; move.Source.Switch is null; chunks++)
        {
            Assert.InRange(chunks, 0, 20);
            var end = move.View!.Value.LogEndOffset;
            _fixture.Fill(recordsPerChunk);
            _fixture.StepUntil(() => move.View!.Value.LogEndOffset > end || move.Source.Switch is not null);
        }

        Assert.Equal(catchesUp, Leader.View.SizeBytes - move.View!.Value.SizeBytes <= LogCopy.DefaultChunkBytes);
        AssertMoves((int)Leader.View.LogEndOffset);
    }

    [Fact]
    public void Catch_up_follows_a_truncation()
    {
        BeginCatchUp();
        MovesFixture.OnShard(Leader, () =>
        {
            Leader.Log.TruncateTo(1);
            Leader.OnLogTruncated();
        });
        AssertMoves(records: 1);
    }

    [Fact]
    public void Catch_up_does_not_use_the_disk_reserve()
    {
        var move = BeginCatchUp();
        _fixture.B.Health.FreeSpace.MarkFull();
        _fixture.Advance(1);
        Assert.Same(move.Source, Leader);
        Assert.Empty(_fixture.InProgress);
        Assert.Contains("too little free space", Assert.Single(_fixture.Reports));
    }

    [Fact]
    public void Move_can_be_cancelled_until_its_catch_up_is_flushed()
    {
        var move = BeginCatchUp();
        _fixture.StepUntil(() => move.View!.Value.LogEndOffset == Leader.View.LogEndOffset);
        move.Cancel();
        _fixture.Advance(1);
        Assert.Null(move.Source.Switch);
        Assert.Empty(_fixture.InProgress);
    }

    [Fact]
    public void Other_moves_do_not_wait_forever_for_a_stalled_switch()
    {
        _fixture.CreateTopic("u", id: 8);
        _fixture.Fill(1, "u");
        BeginSwitch();
        _fixture.RequestMove(_fixture.A, "u");
        _fixture.Advance(ReplicaSwitch.MaxDurationMs);
        Assert.Equal(1, _fixture.InProgress.Single(move => move.To == _fixture.A).View!.Value.LogEndOffset);
    }

    [Fact]
    public void Append_is_not_inherited_if_another_broker_was_the_leader_during_the_switch()
    {
        var append = Append();
        var old = Leader;
        _fixture.RequestMove(_fixture.B);
        _fixture.StepUntil(() => old.Failure is not null);
        _fixture.Publish(Records.Change(_topic, 0, change => change.Leader = 2), Records.Change(_topic, 0, change => change.Leader = 1));
        _fixture.Pump();
        Assert.NotSame(old, Leader);
        Fetch(1);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, append.Result);
    }

    // Returns a move that has copied the first chunk of the records that arrived while it waited for the controller.
    private ReplicaMove BeginCatchUp(int records = 10)
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.Fill(records);
        _fixture.Respond();
        _fixture.StepUntil(() => move.View!.Value.LogEndOffset > 0);
        return move;
    }

    private void AssertMoves(int records)
    {
        _fixture.Advance(1);
        Assert.Same(_fixture.B.Health, Leader.Shard.Health);
        Assert.True(MovesFixture.IsComplete(Leader, records));
    }

    // The move continues when the returned host runs its request loop.
    private PumpHost BeginSwitch()
    {
        var requests = new PumpHost();
        _fixture.RequestLoops.Add(new Loop("requests", requests, requests));
        _fixture.RequestMove(_fixture.B);
        _fixture.Pump();
        Assert.NotNull(Leader.Switch);
        return requests;
    }

    private Produced Append(bool pumps = true)
    {
        var append = new Produced(Leader, committed: true, TimeoutMs);
        Leader.Shard.Loop.Post(append.Task);
        if (pumps)
        {
            _fixture.Pump();
        }

        return append;
    }

    private void Move(ReplicaDirectory to)
    {
        _fixture.RequestMove(to);
        _fixture.Advance(1);
        Assert.Same(to.Health, Leader.Shard.Health);
    }

    private void Fetch(long offset)
    {
        MovesFixture.OnShard(Leader, () => Leader.Followers.OnFetch(2, Leader.State.LeaderEpoch, offset, -1, 0, -1));
        _fixture.Pump();
    }

    private void Change(Action<PartitionChangeRecord> change)
    {
        _fixture.Publish(Records.Change(_topic, 0, change));
        _fixture.Pump();
    }
}

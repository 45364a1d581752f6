using Barnabas.Base;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.Partitions;

/// <summary>Checks that a replica confirms only what it has stored, and continues as soon as it has.</summary>
public sealed class StoredPositionTests
{
    private static readonly LogConfig Synced = new() { FlushOnAck = true };

    [Theory, InlineData(false), InlineData(true)]
    public void Follower_sends_only_its_synced_end_even_in_a_new_leader_epoch(bool usesKafkaKey)
    {
        using var fixture = new ReplicaFixture(usesKafkaKey ? new LogConfig { FlushMessages = 1 } : Synced, isLeader: false, isr: [1, 2]);
        fixture.Replicate(epoch: 4, offset: 0);
        fixture.HoldsDisk = true;
        fixture.Replicate(epoch: 5, offset: 1, highWatermark: 2);
        fixture.UpdateState(state => state with { LeaderId = 3, LeaderEpoch = 6, PartitionEpoch = 2 });
        Assert.Equal(new FollowerPosition(6, 1, 4, 0), FollowerPosition.From(fixture.Replica));
        Assert.Equal((2L, 1L), (fixture.View.LogEndOffset, fixture.View.HighWatermark));

        var isStored = false;
        var task = new FollowTask(fixture.Replica, _ => { });
        fixture.Turn(() => task.WhenStored(() => isStored = true));
        Assert.Equal((true, false), (task.IsStoring, isStored));
        fixture.ReleaseDisk();
        Assert.Equal((false, true), (task.IsStoring, isStored));
        Assert.Equal(new FollowerPosition(6, 2, 5, 0), FollowerPosition.From(fixture.Replica));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Fetch_response_is_done_at_the_end_of_its_sync_or_when_that_hangs(bool hangs)
    {
        using var fixture = new ReplicaFixture(Synced, isLeader: false, isr: [1, 2]) { HoldsDisk = true };
        var batch = LogFixture.Batch(1, new BatchOptions { PartitionLeaderEpoch = 5 });
        var lease = LogFixture.Lease(batch);
        List<long> confirmed = [];
        var task = new FollowTask(fixture.Replica, _ => confirmed.Add(FollowerPosition.From(fixture.Replica).EndOffset))
        {
            Requested = FollowerPosition.From(fixture.Replica),
            Records = lease.Piece(0, batch.Length),
        };
        fixture.Turn(task.Run);
        lease.Release();
        Assert.Empty(confirmed);
        fixture.Advance(hangs ? 1_000 : 0);
        fixture.ReleaseDisk();
        fixture.Advance(1_000);
        Assert.Equal((ErrorCode.None, hangs ? 0 : 1), (task.Error, Assert.Single(confirmed)));
    }

    [Fact]
    public void Follower_keeps_fetching_and_sends_a_new_log_start_offset_only_after_its_checkpoint()
    {
        using var fixture = new ReplicaFixture(Synced, isLeader: false, isr: [1, 2]);
        fixture.Replicate(epoch: 5, offset: 0, highWatermark: 1);
        fixture.HoldsDisk = true;
        var (isDone, isStored) = (false, false);
        var task = new FollowTask(fixture.Replica, _ => isDone = true)
        {
            Requested = FollowerPosition.From(fixture.Replica),
            LogStartOffset = 1,
        };
        fixture.Turn(task.Run, () => task.WhenLogStartStored(() => isStored = true));
        Assert.Equal((1L, 0L), (fixture.View.LogStartOffset, FollowerPosition.From(fixture.Replica).StartOffset));
        Assert.Equal((true, false, false), (isDone, task.IsStoring, isStored));
        fixture.ReleaseDisk();
        Assert.Equal((1L, true), (FollowerPosition.From(fixture.Replica).StartOffset, isStored));
    }

    [Fact]
    public void Deletion_of_records_is_acknowledged_after_its_checkpoint()
    {
        using var fixture = new ReplicaFixture(Synced, isr: [1]);
        fixture.Append();
        fixture.HoldsDisk = true;
        ErrorCode? result = null;
        fixture.Turn(() => fixture.Replica.DeleteRecords(1, () => [], timeoutMs: 1_000, (error, _) => result = error));
        Assert.Null(result);
        fixture.ReleaseDisk();
        Assert.Equal(ErrorCode.None, result);
    }

    [Theory, InlineData(1, ErrorCode.None), InlineData(2, ErrorCode.RequestTimedOut)]
    public void Timeout_of_zero_allows_for_the_leaders_sync_but_not_for_followers(int replicas, ErrorCode expected)
    {
        using var fixture = new ReplicaFixture(Synced, isr: [.. Enumerable.Range(1, replicas)]) { HoldsDisk = true };
        var produced = fixture.Produce(timeoutMs: 0);
        fixture.Turn(produced.Task.Run);
        fixture.Advance(100);
        Assert.Null(produced.Result);
        fixture.ReleaseDisk();
        fixture.Advance(100);
        Assert.Equal(expected, produced.Result);
    }

    [Fact]
    public void Append_with_acks_zero_waits_for_no_sync()
    {
        using var fixture = new ReplicaFixture(Synced, isr: [1]) { HoldsDisk = true };
        var (none, one) = (new ReplicaFixture.Produced(fixture.Replica, false, 1_000, isAwaited: false), fixture.Produce(committed: false));
        fixture.Turn(none.Task.Run, one.Task.Run);
        Assert.Equal((ErrorCode.None, null), (none.Result, one.Result));
    }

    [Theory, InlineData(false, 2), InlineData(true, 0)]
    public void Marker_of_a_topic_that_does_not_sync_is_confirmed_after_a_sync_if_transactions_are_synced(bool syncsMarkers, long confirmed)
    {
        using var fixture = new ReplicaFixture(new LogConfig { SyncsMarkers = syncsMarkers }, isLeader: false, isr: [1, 2])
        {
            HoldsDisk = true,
        };
        fixture.Replicate(epoch: 5, offset: 0);
        Assert.Equal(1, FollowerPosition.From(fixture.Replica).EndOffset);
        fixture.Replicate(epoch: 5, offset: 1, batch: LogFixture.Marker(7, 0, isAbort: false));
        Assert.Equal(confirmed, FollowerPosition.From(fixture.Replica).EndOffset);
        fixture.ReleaseDisk();
        Assert.Equal(2, FollowerPosition.From(fixture.Replica).EndOffset);
    }
}

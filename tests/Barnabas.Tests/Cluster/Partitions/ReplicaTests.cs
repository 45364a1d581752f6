using Barnabas.Base;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Cluster.Replication.IsrTracking;
using Barnabas.Log;
using Barnabas.Log.Epochs;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.Partitions;

/// <summary>Checks what a leader commits, and what a follower appends and truncates.</summary>
public sealed class ReplicaTests
{
    [Fact]
    public void Acks_all_waits_for_every_isr_member()
    {
        using var fixture = new ReplicaFixture(isr: [1, 2, 3]);
        var acksAll = fixture.Append();
        var acksOne = fixture.Append(committed: false);
        Assert.Equal(
            (null, ErrorCode.None, 0L, 2L),
            (acksAll.Result, acksOne.Result, fixture.View.HighWatermark, fixture.View.LogEndOffset)
        );
        fixture.Fetch(2, 2, lastEpoch: 5);
        Assert.Null(acksAll.Result);
        fixture.Fetch(3, 1, lastEpoch: 5);
        Assert.Equal((ErrorCode.None, 1L), (acksAll.Result, fixture.View.HighWatermark));
    }

    [Fact]
    public void Follower_with_a_diverging_log_does_not_advance_the_high_watermark()
    {
        using var fixture = new ReplicaFixture(isr: [1, 2]);
        fixture.Append();
        fixture.Append();
        fixture.UpdateState(s => s with { LeaderEpoch = 8, PartitionEpoch = 2 });
        var response = fixture.Fetch(2, 3, lastEpoch: 5, leaderEpoch: 8);
        Assert.Equal((ErrorCode.None, new EpochEntry(5, 2)), (response.Error, response.Diverging));
        response = fixture.Fetch(2, 2, lastEpoch: 7, leaderEpoch: 8);
        Assert.Equal((ErrorCode.None, new EpochEntry(5, 2)), (response.Error, response.Diverging));
        Assert.Equal(0, fixture.View.HighWatermark);
        fixture.Fetch(2, 2, lastEpoch: 5, leaderEpoch: 8);
        Assert.Equal(2, fixture.View.HighWatermark);
    }

    [Fact]
    public void Follower_fetch_with_another_epoch_or_out_of_range_offset_is_rejected()
    {
        using var fixture = new ReplicaFixture(isr: [1, 2]);
        fixture.Append();
        Assert.Equal(ErrorCode.FencedLeaderEpoch, fixture.Fetch(2, 1, leaderEpoch: 4).Error);
        Assert.Equal(ErrorCode.UnknownLeaderEpoch, fixture.Fetch(2, 1, leaderEpoch: 6).Error);
        Assert.Equal(ErrorCode.OffsetOutOfRange, fixture.Fetch(2, 2).Error);
        Assert.Equal(0, fixture.View.HighWatermark);
    }

    [Fact]
    public void New_leader_validates_fetches_in_the_turn_of_its_election()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [1, 2]);
        fixture.Replicate(epoch: 5, offset: 0);
        FollowerFetchResult response = default;
        var knows = true;
        fixture.Turn(
            () =>
                fixture.Replica.UpdateState(
                    fixture.Replica.State with
                    {
                        LeaderId = 1,
                        IsLeader = true,
                        LeaderEpoch = 8,
                        PartitionEpoch = 2,
                    }
                ),
            () => knows = fixture.View.HasHighWatermarkInEpoch(8),
            () => response = fixture.Replica.Followers.OnFetch(2, 8, fetchOffset: 2, lastEpoch: 7, followerStartOffset: 0)
        );
        Assert.Equal((ErrorCode.None, new EpochEntry(5, 1)), (response.Error, response.Diverging));
        Assert.False(knows);
        Assert.False(fixture.View.HasHighWatermarkInEpoch(8));
        fixture.Fetch(2, 1, lastEpoch: 5, leaderEpoch: 8);
        Assert.True(fixture.View.HasHighWatermarkInEpoch(8));
    }

    [Fact]
    public void New_leader_without_other_isr_members_commits_its_log_in_the_same_turn()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [1]);
        fixture.Replicate(epoch: 5, offset: 0);
        Assert.Equal((0, 0), (fixture.View.HighWatermark, fixture.View.LastStableOffset));
        fixture.UpdateState(s => s with { LeaderId = 1, IsLeader = true, LeaderEpoch = 8, PartitionEpoch = 2 });
        Assert.Equal((1, 1), (fixture.View.HighWatermark, fixture.View.LastStableOffset));
        Assert.True(fixture.View.HasHighWatermarkInEpoch(8));
    }

    [Fact]
    public void State_with_an_older_partition_epoch_updates_only_the_configuration()
    {
        using var fixture = new ReplicaFixture(isr: [1]);
        var old = fixture.Replica.State;
        fixture.UpdateState(s => s with { LeaderEpoch = 8, PartitionEpoch = 3, Isr = [1, 2] });
        fixture.UpdateState(_ => old with { Config = old.Config with { SegmentBytes = 1234 } });
        var state = fixture.Replica.State;
        Assert.Equal((8, 3, 2, 1234), (state.LeaderEpoch, state.PartitionEpoch, state.Isr.Length, state.Config.SegmentBytes));
        Assert.Equal(1234, fixture.Replica.Log.Config.SegmentBytes);
    }

    [Fact]
    public void New_leader_rejects_delete_records_until_it_knows_the_high_watermark()
    {
        using var fixture = new ReplicaFixture(isr: [1, 2]);
        fixture.Append();
        fixture.UpdateState(s => s with { LeaderEpoch = 8, PartitionEpoch = 2 });
        var results = new List<(ErrorCode, long)>();
        fixture.Turn(() => results.AddRange([fixture.Replica.DeleteRecords(-1), fixture.Replica.DeleteRecords(1)]));
        fixture.Fetch(2, 1, lastEpoch: 5, leaderEpoch: 8);
        fixture.Turn(() => results.Add(fixture.Replica.DeleteRecords(-1)));
        Assert.Equal([(ErrorCode.NotLeaderOrFollower, -1), (ErrorCode.NotLeaderOrFollower, -1), (ErrorCode.None, 1)], results);
    }

    [Fact]
    public void Handover_completes_when_the_follower_catches_up_although_the_high_watermark_cannot_advance()
    {
        using var fixture = new ReplicaFixture(LogConfig.Default with { MinInsyncReplicas = 3 }, isr: [1, 2]);
        fixture.Append(committed: false);
        var isReplicated = false;
        fixture.Turn(() => fixture.Replica.HandOver(() => isReplicated = true));
        fixture.Fetch(2, 0);
        Assert.False(isReplicated);
        fixture.Fetch(2, 1, lastEpoch: 5);
        Assert.Equal((true, 0), (isReplicated, fixture.View.HighWatermark));
    }

    [Fact]
    public void Delete_records_completes_when_all_live_replicas_have_advanced()
    {
        using var fixture = new ReplicaFixture(isr: [1, 2]);
        fixture.Append();
        fixture.Append();
        fixture.Fetch(2, 2, lastEpoch: 5);
        int[] alive = [2, 3];
        List<(ErrorCode, long)> results = [];
        fixture.Turn(() => fixture.Replica.DeleteRecords(-1, () => alive, 10_000, (error, start) => results.Add((error, start))));
        fixture.Fetch(2, 2, lastEpoch: 5, start: 2);
        Assert.Empty(results);

        alive = [2];
        fixture.Fetch(2, 2, lastEpoch: 5, start: 2);
        Assert.Equal([(ErrorCode.None, 2)], results);
    }

    [Theory]
    [InlineData(false, ErrorCode.RequestTimedOut, 0), InlineData(true, ErrorCode.NotLeaderOrFollower, -1)]
    public void Delete_records_fails_on_timeout_or_lost_leadership(bool losesLead, ErrorCode expected, long start)
    {
        using var fixture = new ReplicaFixture(isr: [1, 2]);
        fixture.Append();
        fixture.Fetch(2, 1, lastEpoch: 5);
        List<(ErrorCode, long)> results = [];
        fixture.Turn(() => fixture.Replica.DeleteRecords(1, () => [2], 1_000, (error, least) => results.Add((error, least))));
        if (losesLead)
        {
            fixture.UpdateState(s => s with { LeaderId = 2, IsLeader = false, LeaderEpoch = 6, PartitionEpoch = 2 });
        }

        fixture.Advance(1_001);
        Assert.Equal([(expected, start)], results);
    }

    [Fact]
    public void Follower_whose_epochs_were_deleted_on_the_leader_must_discard_its_log()
    {
        using var fixture = new ReplicaFixture(isr: [1]);
        fixture.Append();
        fixture.UpdateState(s => s with { LeaderEpoch = 8, PartitionEpoch = 2 });
        fixture.Turn(() => fixture.Replica.DeleteRecords(1));
        fixture.UpdateState(s => s with { PartitionEpoch = 3, Isr = [1, 2] });
        var isProposed = true;
        var response = fixture.Fetch(2, 1, lastEpoch: 7, leaderEpoch: 8, start: 0);
        fixture.Turn(() => isProposed = fixture.Replica.Followers.TryPropose(2));
        Assert.Equal((ErrorCode.None, new EpochEntry(7, 0), false), (response.Error, response.Diverging, isProposed));
        fixture.Fetch(2, 1, lastEpoch: -1, leaderEpoch: 8, start: 1);
        fixture.Turn(() => isProposed = fixture.Replica.Followers.TryPropose(2));
        Assert.True(isProposed);
    }

    [Theory, InlineData(1, 0, true), InlineData(9, 0, false), InlineData(1, 3, false)]
    public void Follower_that_is_out_of_range_or_has_a_gap_is_not_proposed(long offset, long start, bool expected)
    {
        using var fixture = new ReplicaFixture(isr: [1]);
        fixture.Append();
        fixture.Fetch(2, 1, lastEpoch: 5);
        fixture.Fetch(2, offset, start: start);
        var isProposed = false;
        fixture.Turn(() => isProposed = fixture.Replica.Followers.TryPropose(2));
        Assert.Equal(expected, isProposed);
    }

    [Fact]
    public void Follower_progress_is_reset_in_a_new_leader_epoch()
    {
        using var fixture = new ReplicaFixture(isr: [1]);
        fixture.Append();
        fixture.Fetch(2, 1, lastEpoch: 5);
        fixture.UpdateState(s => s with { LeaderEpoch = 6, PartitionEpoch = 2, Isr = [1, 2] });
        var produced = fixture.Append();
        Assert.Equal((null, 1L), (produced.Result, fixture.View.HighWatermark));
        fixture.Fetch(2, 2, lastEpoch: 6, leaderEpoch: 6);
        Assert.Equal(ErrorCode.None, produced.Result);
    }

    [Fact]
    public void High_watermark_waits_for_a_proposed_follower_until_the_metadata_changes()
    {
        using var fixture = new ReplicaFixture(isr: [1]);
        fixture.Append();
        var isProposed = true;
        fixture.Turn(() => isProposed = fixture.Replica.Followers.TryPropose(2));
        Assert.False(isProposed);
        fixture.Fetch(2, 1, lastEpoch: 5);
        fixture.Turn(() => isProposed = fixture.Replica.Followers.TryPropose(2));
        Assert.True(isProposed);
        var produced = fixture.Produce(timeoutMs: 5_000);
        fixture.Turn(produced.Task.Run);
        Assert.Null(produced.Result);
        fixture.UpdateState(s => s with { PartitionEpoch = 2 });

        // The proposal was rejected. The follower is nearly caught up, so the high watermark waits while it keeps fetching.
        Assert.Null(produced.Result);
        fixture.Advance(999);
        Assert.Null(produced.Result);
        fixture.Advance(1);
        Assert.Equal(ErrorCode.None, produced.Result);
    }

    [Fact]
    public void Isr_proposal_adds_caught_up_followers_and_removes_lagging_followers()
    {
        using var fixture = new ReplicaFixture(isr: [1, 2]);
        fixture.Append();
        fixture.Fetch(3, 1, lastEpoch: 5);
        Assert.Equal([1, 2, 3], Proposed());
        fixture.UpdateState(s => s with { PartitionEpoch = 2, Isr = [1, 2, 3] });
        Assert.Null(Proposed());

        // Follower 3 has been silent for as long as follower 2, but is caught up.
        fixture.Advance(30_001);
        Assert.Equal([1, 3], Proposed());

        IEnumerable<int>? Proposed()
        {
            IsrProposal? proposal = null;
            fixture.Turn(() => proposal = fixture.Replica.ProposeIsr());
            return proposal?.Isr.Select(member => member.Id);
        }
    }

    [Fact]
    public void Follower_behind_the_start_of_the_leader_epoch_is_not_proposed()
    {
        using var fixture = new ReplicaFixture(isr: [1, 3]);
        fixture.Append();
        fixture.UpdateState(s => s with { LeaderEpoch = 6, PartitionEpoch = 2 });
        fixture.Fetch(2, 0, leaderEpoch: 6);
        var isProposed = true;
        fixture.Turn(() => isProposed = fixture.Replica.Followers.TryPropose(2));
        Assert.Equal((0L, false), (fixture.View.HighWatermark, isProposed));
    }

    [Fact]
    public void Isr_below_the_minimum_commits_nothing_and_fails_appends()
    {
        using var fixture = new ReplicaFixture(LogConfig.Default with { MinInsyncReplicas = 2 }, isr: [1, 2]);
        var produced = fixture.Append();
        Assert.Null(produced.Result);
        fixture.UpdateState(s => s with { PartitionEpoch = 2, Isr = [1] });
        Assert.Equal((ErrorCode.NotEnoughReplicasAfterAppend, 0L), (produced.Result, fixture.View.HighWatermark));
        Assert.Equal(ErrorCode.NotEnoughReplicas, fixture.Append().Result);
    }

    [Fact]
    public void Append_in_the_turn_of_a_lost_leadership_fails()
    {
        using var fixture = new ReplicaFixture(isr: [1, 2]);
        var produced = fixture.Produce();
        fixture.Turn(produced.Task.Run, () =>
            fixture.Replica.UpdateState(fixture.Replica.State with { LeaderId = 2, IsLeader = false, LeaderEpoch = 6, PartitionEpoch = 2 })
        );
        Assert.Equal(ErrorCode.NotLeaderOrFollower, produced.Result);
    }

    [Theory]
    [InlineData(6, null), InlineData(7, ErrorCode.NotLeaderOrFollower)]
    public void Parked_append_survives_an_epoch_bump_only_if_no_other_broker_led(int epoch, ErrorCode? outcome)
    {
        using var fixture = new ReplicaFixture(isr: [1, 2]);
        var produced = fixture.Append();
        fixture.UpdateState(s => s with { LeaderEpoch = epoch, PartitionEpoch = 2 });
        Assert.Equal(outcome, produced.Result);
        fixture.Fetch(2, 1, lastEpoch: 5, leaderEpoch: epoch);
        Assert.Equal(outcome ?? ErrorCode.None, produced.Result);
    }

    [Fact]
    public void Append_in_the_turn_of_an_isr_shrink_below_the_minimum_fails()
    {
        using var fixture = new ReplicaFixture(LogConfig.Default with { MinInsyncReplicas = 2 }, isr: [1, 2]);
        var produced = fixture.Produce();
        fixture.Turn(produced.Task.Run, () => fixture.Replica.UpdateState(fixture.Replica.State with { PartitionEpoch = 2, Isr = [1] }));
        Assert.Equal((ErrorCode.NotEnoughReplicasAfterAppend, 0L), (produced.Result, fixture.View.HighWatermark));
    }

    [Fact]
    public void Append_in_the_turn_of_a_shutdown_is_written_before_the_log_closes()
    {
        using var fixture = new ReplicaFixture(isr: [1]);
        var produced = fixture.Produce();
        fixture.Turn(produced.Task.Run, () =>
            fixture.Replica.Retire(new ReplicaFailure(ErrorCode.NotLeaderOrFollower, "the broker stops"))
        );
        Assert.Equal(ErrorCode.None, produced.Result);
        Replica.CloseLogs([fixture.Replica]);
        Assert.Equal(1, fixture.Replica.Log.LogEndOffset);
    }

    [Fact]
    public void Append_in_the_turn_of_a_failure_is_not_acknowledged()
    {
        using var fixture = new ReplicaFixture(isr: [1]);
        var produced = fixture.Produce(committed: false);
        fixture.Turn(produced.Task.Run, () => fixture.Replica.Fail(new ReplicaFailure(ErrorCode.KafkaStorageError, "the disk has failed")));
        Assert.Equal((ErrorCode.KafkaStorageError, 0L), (produced.Result, fixture.View.LogEndOffset));
    }

    [Fact]
    public void Acks_one_with_flush_on_ack_waits_only_for_the_local_disk()
    {
        using var fixture = new ReplicaFixture(LogConfig.Default with { FlushOnAck = true }, isr: [1, 2]);
        Assert.Equal(ErrorCode.None, fixture.Append(committed: false).Result);
        Assert.Equal((0L, 1L), (fixture.View.HighWatermark, fixture.Replica.Log.DurableEndOffset));
    }

    [Fact]
    public void Parked_append_times_out()
    {
        using var fixture = new ReplicaFixture(isr: [1, 2]);
        var produced = fixture.Append();
        fixture.Advance(1_001);
        Assert.Equal(ErrorCode.RequestTimedOut, produced.Result);
        fixture.Fetch(2, 1, lastEpoch: 5);
        Assert.Equal(1, fixture.View.HighWatermark);
    }

    [Fact]
    public void Follower_fetch_wakes_on_append_and_consumer_fetch_on_commit()
    {
        using var fixture = new ReplicaFixture(isr: [1, 2]);
        var (follower, consumer) = (new Wait(), new Wait());
        fixture.Turn(follower.Register(fixture.Replica, isFollower: true), consumer.Register(fixture.Replica, isFollower: false));
        fixture.Append();
        Assert.Equal((1, 0), (follower.Wakes, consumer.Wakes));
        fixture.Fetch(2, 1, lastEpoch: 5);
        Assert.Equal((1, 1), (follower.Wakes, consumer.Wakes));
    }

    [Fact]
    public void Follower_appends_batches_verbatim_and_caps_the_high_watermark_at_its_log_end()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [1, 2]);
        Assert.Equal(ErrorCode.None, fixture.Replicate(epoch: 3, offset: 0, highWatermark: 9));
        Assert.Equal(ErrorCode.None, fixture.Replicate(epoch: 5, offset: 1, highWatermark: 1));
        Assert.Equal((2L, 2L), (fixture.View.LogEndOffset, fixture.View.HighWatermark));
        Assert.Equal([new EpochEntry(3, 0), new EpochEntry(5, 1)], fixture.View.Epochs.Entries);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, fixture.Append().Result);
    }

    [Fact]
    public void Hole_that_begins_below_the_log_start_offset_leaves_no_transaction_open()
    {
        var log = new LogFixture { IsReplicated = true };
        log.Append(
            1,
            new BatchOptions
            {
                ProducerId = 7,
                ProducerEpoch = 0,
                BaseSequence = 0,
                IsTransactional = true,
            }
        );
        log.AppendVerbatim(LogFixture.Batch(1, new BatchOptions { BaseOffset = 5, PartitionLeaderEpoch = 0 }));
        log.ReopenAfterCrash(logStart: 3);
        using var follower = new ReplicaFixture(log, isLeader: false);
        follower.Turn(() => follower.Replica.Following.TruncateAtHole(new LeaderResponse(5, 3, 0, default, 0, 0)));
        Assert.Equal(ErrorCode.None, follower.Replicate(epoch: 0, offset: 3, highWatermark: 4));
        Assert.Equal((3, 4), (follower.View.LogStartOffset, follower.View.LastStableOffset));
    }

    [Fact]
    public void Truncation_is_deferred_while_a_flush_is_running()
    {
        using var fixture = new ReplicaFixture(LogConfig.Default with { FlushOnAck = true }, isLeader: false, isr: [1, 2]);
        fixture.Replicate(epoch: 3, offset: 0);
        var duringFlush = ErrorCode.None;
        fixture.Replicate(epoch: 3, offset: 1, then: () =>
        {
            fixture.Replica.PublishStaged();
            duringFlush = fixture.TruncateNow(epoch: 3, endOffset: 0);
        });
        Assert.Equal((ErrorCode.ReplicaNotAvailable, 2L), (duringFlush, fixture.View.LogEndOffset));
        Assert.Equal((ErrorCode.None, 0L), (fixture.Truncate(epoch: 3, endOffset: 0), fixture.View.LogEndOffset));
    }

    [Fact]
    public void Batch_that_must_wait_for_a_flush_is_fetched_again_because_its_buffer_is_released()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [1, 2]);
        var batch = LogFixture.Batch(4, new BatchOptions { BaseOffset = 3, PartitionLeaderEpoch = 5 });
        var lease = LogFixture.Lease(batch);
        var task = new FollowTask(fixture.Replica, _ => { }) { LogStartOffset = 5, ResetsLog = true };
        fixture.Turn(() =>
        {
            // The leader's log starts inside the batch, so the log is truncated again while the first truncation is being flushed.
            task.Requested = FollowerPosition.From(fixture.Replica);
            task.Run();
            (task.Requested, task.ResetsLog, task.Records) = (FollowerPosition.From(fixture.Replica), false, lease.Piece(0, batch.Length));
            task.Run();
        });
        lease.Release();
        Assert.Equal((ErrorCode.OffsetOutOfRange, 0, 5L), (task.Error, task.Records.Length, fixture.View.LogEndOffset));
        Assert.Equal(ErrorCode.None, fixture.Replicate(epoch: 5, offset: 3, fetchOffset: 5, records: 4));
        Assert.Equal(7, fixture.View.LogEndOffset);
    }

    [Fact]
    public void Stale_fetch_response_changes_nothing()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [1, 2]);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, fixture.Replicate(epoch: 4, offset: 0, leaderEpoch: 4));
        Assert.Equal(ErrorCode.OffsetOutOfRange, fixture.Replicate(epoch: 5, offset: 3, fetchOffset: 3));
        Assert.Equal(ErrorCode.FencedLeaderEpoch, fixture.Truncate(3, 0, leaderEpoch: 4));
        Assert.Equal(ErrorCode.None, fixture.Replicate(epoch: 5, offset: 0));
        Assert.Equal(ErrorCode.OffsetOutOfRange, fixture.Truncate(3, 0, lastEpoch: 3));
        Assert.Equal(ErrorCode.OffsetOutOfRange, fixture.Replicate(epoch: 5, offset: 1, lastEpoch: 3));
        Assert.Equal(1, fixture.View.LogEndOffset);
        Assert.Equal(ErrorCode.OffsetOutOfRange, fixture.Truncate(3, 0, fetchOffset: 4));
        fixture.UpdateState(s => s with { LeaderId = 1, IsLeader = true, LeaderEpoch = 6, PartitionEpoch = 2 });
        Assert.Equal(ErrorCode.NotLeaderOrFollower, fixture.Replicate(epoch: 5, offset: 1));
        Assert.Equal(1, fixture.View.LogEndOffset);
    }

    [Fact]
    public void Follower_truncates_to_the_end_of_the_last_common_epoch()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [1, 2]);
        fixture.Replicate(epoch: 1, offset: 0);
        fixture.Replicate(epoch: 2, offset: 1);
        fixture.Replicate(epoch: 4, offset: 2, highWatermark: 1);
        // The leader has epoch 3 from offset 2, and no epoch 4.
        Assert.Equal(ErrorCode.None, fixture.Truncate(epoch: 3, endOffset: 7));
        Assert.Equal((2L, 1L), (fixture.View.LogEndOffset, fixture.View.HighWatermark));
    }

    [Fact]
    public void Read_that_a_truncation_has_interrupted_is_not_a_disk_failure()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [1, 2]);
        fixture.Replicate(epoch: 1, offset: 0);
        fixture.Replicate(epoch: 2, offset: 1);
        var (view, error) = (fixture.View, new IOException("the file ends unexpectedly"));
        Assert.Equal(ErrorCode.None, fixture.Truncate(epoch: 1, endOffset: 1));

        fixture.Turn(() => fixture.Replica.ReadFailed(error, view));
        Assert.Null(fixture.Replica.Failure);
        Assert.Same(error, Assert.Throws<IOException>(() => fixture.Turn(() => fixture.Replica.ReadFailed(error, fixture.View))));
    }

    /// <summary>Otherwise, after a power failure, the old recovery point would cover later records that were never flushed.</summary>
    [Fact]
    public void Truncation_below_the_recovery_point_is_checkpointed_before_the_next_flush()
    {
        using var fixture = new ReplicaFixture(LogConfig.Default with { FlushOnAck = true }, isLeader: false, isr: [1, 2]);
        fixture.Replicate(epoch: 1, offset: 0);
        fixture.Replicate(epoch: 2, offset: 1);
        fixture.Replicate(epoch: 4, offset: 2, then: fixture.Replica.Flushes.FlushSoon);
        Assert.Equal((3L, 0), (fixture.Replica.Log.RecoveryPoint, fixture.Checkpointed.Count));
        fixture.Truncate(epoch: 3, endOffset: 7);
        Assert.Equal([2L], fixture.Checkpointed);
    }

    [Fact]
    public void Follower_that_diverges_at_the_leaders_log_start_discards_its_log()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [1, 2]);
        fixture.Replicate(epoch: 1, offset: 0);
        fixture.Replicate(epoch: 2, offset: 1);
        // The leader's log starts at offset 1 with epoch 5, so its earlier records may have differed.
        Assert.Equal(ErrorCode.None, fixture.Truncate(epoch: 2, endOffset: 1, leaderStart: 1));
        Assert.Equal((1L, 1L, 1L), (fixture.View.FirstSegmentOffset, fixture.View.LogStartOffset, fixture.View.LogEndOffset));
    }

    [Fact]
    public void Follower_publishes_the_leaders_log_start_together_with_the_high_watermark()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [1, 2]);
        fixture.Replicate(epoch: 5, offset: 0);
        fixture.Replicate(epoch: 5, offset: 1, highWatermark: 2, leaderStart: 1);
        Assert.Equal((1L, 2L), (fixture.View.LogStartOffset, fixture.View.HighWatermark));
        fixture.Replicate(epoch: 5, offset: 2, highWatermark: 2, leaderStart: 2);
        Assert.Equal((2L, 2L), (fixture.View.LogStartOffset, fixture.View.HighWatermark));
    }

    [Fact]
    public void Empty_leader_epoch_does_not_claim_the_records_of_an_older_leader()
    {
        using var fixture = new ReplicaFixture(isr: [1, 2]);
        fixture.UpdateState(s => s with { LeaderId = 2, IsLeader = false, LeaderEpoch = 6, PartitionEpoch = 2 });
        Assert.Equal(ErrorCode.None, fixture.Replicate(epoch: 4, offset: 0));
        Assert.Equal(ErrorCode.None, fixture.Replicate(epoch: 6, offset: 1));
        Assert.Equal([new EpochEntry(4, 0), new EpochEntry(6, 1)], fixture.View.Epochs.Entries);
    }

    // The leader has started epoch 5 at offset 1, but compaction has removed that record.
    [Theory]
    [InlineData(CleanupPolicy.Compact, 3, 1), InlineData(CleanupPolicy.Compact, 2, 3), InlineData(CleanupPolicy.Delete, 3, 3)]
    public void Only_a_lagging_follower_of_a_compacted_log_discards_the_uncommitted_records_of_an_earlier_epoch(
        CleanupPolicy cleanup,
        long leaderHighWatermark,
        long expectedEnd
    )
    {
        using var fixture = new ReplicaFixture(LogConfig.Default with { Cleanup = cleanup }, isLeader: false, isr: [2]);
        fixture.Replicate(epoch: 4, offset: 0);
        fixture.Replicate(epoch: 4, offset: 1, highWatermark: 1);
        fixture.Replicate(epoch: 5, offset: 2, highWatermark: leaderHighWatermark);
        Assert.Equal(expectedEnd, fixture.View.LogEndOffset);
        Assert.Equal(ErrorCode.None, fixture.Replicate(epoch: 5, offset: 3, fetchOffset: expectedEnd, highWatermark: 4));
    }

    [Theory, InlineData(5, 4, 1), InlineData(5, 0, 1), InlineData(4, 4, 4)]
    public void Gap_before_a_new_epoch_discards_the_uncommitted_records_of_a_log_that_is_no_longer_compacted(
        int epoch,
        long leaderHighWatermark,
        long expectedEnd
    )
    {
        using var fixture = new ReplicaFixture(LogConfig.Default, isLeader: false, isr: [2]);
        fixture.Replicate(epoch: 4, offset: 0);
        fixture.Replicate(epoch: 4, offset: 1, highWatermark: 1);
        fixture.Replicate(epoch, offset: 3, fetchOffset: 2, highWatermark: leaderHighWatermark);
        Assert.Equal(expectedEnd, fixture.View.LogEndOffset);
    }

    // The follower restarts with the high watermark 0, but the records that its cleaner has processed were committed.
    [Theory]
    [InlineData(-1, 4), InlineData(0, 4), InlineData(1, 1), InlineData(2, 2), InlineData(3, 4)]
    public void Lagging_follower_whose_log_was_once_compacted_discards_only_the_dirty_records(long firstDirty, long expectedEnd)
    {
        var log = new LogFixture();
        for (var i = 0; i < 3; i++)
        {
            log.Append(epoch: 4);
        }

        log.Log.Close();
        log.Open(clean: true, recoveryPoint: 3, firstDirty: firstDirty);
        using var fixture = new ReplicaFixture(log, isLeader: false, isr: [2]);
        Assert.Equal((0, firstDirty), (fixture.View.HighWatermark, fixture.View.FirstDirtyOffset));
        fixture.Replicate(epoch: 5, offset: 3, highWatermark: 4);
        Assert.Equal(expectedEnd, fixture.View.LogEndOffset);
    }

    // The gap may be the source's. A follower that has reached the leader's high watermark can then be elected, and needs its records.
    [Theory]
    [InlineData(2, 4), InlineData(4, 1)]
    public void Gap_in_a_mirror_topic_discards_records_only_on_a_lagging_follower(long leaderHighWatermark, long expectedEnd)
    {
        var config = LogConfig.Default.WithMirror(new MirrorTopicSettings("dr", "east", Uuid.Zero, MirrorState.Mirroring));
        using var fixture = new ReplicaFixture(config, isLeader: false, isr: [2]);
        fixture.Replicate(epoch: 4, offset: 0);
        fixture.Replicate(epoch: 4, offset: 1, highWatermark: 1);
        fixture.Replicate(epoch: 5, offset: 3, fetchOffset: 2, highWatermark: leaderHighWatermark);
        Assert.Equal(expectedEnd, fixture.View.LogEndOffset);
    }

    [Theory]
    [InlineData(2, 1), InlineData(4, 4)]
    public void Gap_in_a_promoted_topic_discards_records_only_after_the_promoted_end(long promotedEnd, long expectedEnd)
    {
        var mirror = new MirrorTopicSettings("dr", "east", Uuid.Zero, MirrorState.Promoted) { PromotedEnds = [promotedEnd] };
        using var fixture = new ReplicaFixture(LogConfig.Default.WithMirror(mirror), isLeader: false, isr: [2]);
        fixture.Replicate(epoch: 4, offset: 0);
        fixture.Replicate(epoch: 4, offset: 1, highWatermark: 1);
        fixture.Replicate(epoch: 5, offset: 3, fetchOffset: 2, highWatermark: 1);
        Assert.Equal(expectedEnd, fixture.View.LogEndOffset);
    }

    // Below min.insync.replicas, the leader's high watermark stays stale until this follower has caught up.
    [Fact]
    public void Follower_fetches_its_uncommitted_records_again_only_once_per_leader_epoch()
    {
        using var fixture = new ReplicaFixture(LogConfig.Default, isLeader: false, isr: [2]);
        fixture.Replicate(epoch: 4, offset: 0);
        fixture.Replicate(epoch: 4, offset: 1, highWatermark: 1);
        Assert.Equal(ErrorCode.OffsetOutOfRange, fixture.Replicate(epoch: 5, offset: 3, fetchOffset: 2, highWatermark: 1));
        Assert.Equal(ErrorCode.None, fixture.Replicate(epoch: 4, offset: 1, highWatermark: 1));
        Assert.Equal(ErrorCode.None, fixture.Replicate(epoch: 5, offset: 3, fetchOffset: 2, highWatermark: 1));
        Assert.Equal(4, fixture.View.LogEndOffset);

        fixture.UpdateState(s => s with { LeaderId = 3, LeaderEpoch = 7, PartitionEpoch = 2, Isr = [3] });
        fixture.Replicate(epoch: 6, offset: 5, fetchOffset: 4, highWatermark: 1);
        Assert.Equal(1, fixture.View.LogEndOffset);
    }

    [Fact]
    public void Truncation_to_a_log_start_offset_inside_a_batch_keeps_that_offset_and_the_high_watermark()
    {
        using var fixture = new ReplicaFixture(LogConfig.Default, isLeader: false, isr: [2]);
        fixture.Replicate(epoch: 4, offset: 0, records: 3, highWatermark: 1, leaderStart: 1);
        Assert.Equal(1, fixture.View.LogStartOffset);
        Assert.Equal(ErrorCode.None, fixture.Truncate(epoch: 4, endOffset: 1));
        Assert.Equal((1, 1, 1), (fixture.View.LogStartOffset, fixture.View.HighWatermark, fixture.View.LogEndOffset));
    }

    [Fact]
    public void Follower_behind_the_leaders_log_start_restarts_its_log_there()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [2]);
        fixture.Replicate(epoch: 5, offset: 0, highWatermark: 1);
        Assert.Equal(ErrorCode.OffsetOutOfRange, fixture.ResetToLeaderStart(leaderStart: 100, fetchOffset: 0));
        Assert.Equal(ErrorCode.OffsetOutOfRange, fixture.ResetToLeaderStart(leaderStart: 1));
        Assert.Equal(ErrorCode.None, fixture.ResetToLeaderStart(leaderStart: 100));
        Assert.Equal((100L, 100L, 100L), (fixture.View.LogStartOffset, fixture.View.HighWatermark, fixture.View.LogEndOffset));
        Assert.Equal(ErrorCode.None, fixture.Replicate(epoch: 5, offset: 100, highWatermark: 101));
    }

    [Fact]
    public void Follower_appends_the_whole_batch_that_contains_the_leaders_log_start()
    {
        using var fixture = new ReplicaFixture(isLeader: false, isr: [2]);
        Assert.Equal(ErrorCode.None, fixture.ResetToLeaderStart(leaderStart: 5));
        Assert.Equal(ErrorCode.None, fixture.Replicate(epoch: 5, offset: 3, fetchOffset: 5, highWatermark: 8, leaderStart: 5, records: 5));
        Assert.Equal((5L, 8L, 8L), (fixture.View.LogStartOffset, fixture.View.HighWatermark, fixture.View.LogEndOffset));

        // Anywhere else, a batch must start at the log end offset.
        Assert.Equal(ErrorCode.CorruptMessage, fixture.Replicate(epoch: 5, offset: 6, fetchOffset: 8, records: 5));
    }

    private sealed class Wait : FetchWait
    {
        public int Wakes { get; private set; }

        public Action Register(Replica replica, bool isFollower) =>
            () =>
            {
                Watch(replica.Shard.Loop, replica, isFollower);
                Park(replica.Shard.Loop, timeoutMs: int.MaxValue);
            };

        protected override void OnWoken()
        {
            Unpark();
            Wakes++;
        }
    }
}

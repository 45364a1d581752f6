using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.IsrTracking;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Cluster.Metadata;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.LogManagement.Moves;

/// <summary>Checks that a leader's decisions in its current epoch survive a move between log directories, and a rewind.</summary>
public sealed class MovedLeaderTests : IDisposable
{
    private readonly MovesFixture _fixture = new();
    private readonly Uuid _topic;

    public MovedLeaderTests()
    {
        _topic = _fixture.CreateTopic("t");
        _fixture.Fill(1);
    }

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void High_watermark_waits_for_a_follower_that_was_proposed_before_the_move()
    {
        MoveDuring(ProposeFollower);
        Assert.Equal((1, 2), (_fixture.Find()!.View.HighWatermark, _fixture.Find()!.View.LogEndOffset));
        OnLeader(leader => leader.Followers.OnFetch(2, leader.State.LeaderEpoch, 2, 0, 0));
        Assert.Equal(2, _fixture.Find()!.View.HighWatermark);
    }

    [Fact]
    public void Undecided_proposal_is_repeated_for_a_stopped_follower_until_it_is_rejected()
    {
        MoveDuring(ProposeFollower);
        OnLeader(leader => leader.Shard.IsEligibleForIsr = (_, _) => false);
        IsrProposal? proposal = null;
        OnLeader(leader => proposal = leader.ProposeIsr());
        Assert.Equal([(1, -1), (2, 17)], proposal?.Isr);
        OnLeader(leader => leader.EndProposal());
        OnLeader(leader => proposal = leader.ProposeIsr());
        Assert.Equal((null, 2), (proposal, _fixture.Find()!.View.HighWatermark));
    }

    [Fact]
    public void New_partition_epoch_ends_the_inherited_proposal()
    {
        MoveDuring(ProposeFollower);
        _fixture.Publish(Records.Change(_topic, 0, change => change.Isr = [1]));
        _fixture.Pump();
        Assert.Equal(2, _fixture.Find()!.View.HighWatermark);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Late_event_of_the_source_does_not_end_a_proposal_of_its_successor(bool isRejection)
    {
        var source = _fixture.Find()!;
        MoveDuring(() => { });
        ProposeFollower();

        // Only the proposal holds the high watermark back for a follower that has stopped.
        OnLeader(leader => leader.Shard.IsEligibleForIsr = (_, _) => false);
        MovesFixture.OnShard(
            source,
            isRejection ? source.EndProposal : () => source.UpdateState(source.State with { PartitionEpoch = 100 })
        );
        OnLeader(leader => leader.Touch());
        Assert.Equal(1, _fixture.Find()!.View.HighWatermark);
    }

    [Fact]
    public void Rewound_leader_keeps_its_proposal_and_the_positions_of_its_followers()
    {
        ProposeFollower();
        OnLeader(FillDisk);
        var leader = _fixture.Find()!;
        Assert.Equal((null, 1, 1), (leader.Failure, leader.View.HighWatermark, leader.Followers.GetEndOffset(2)));
    }

    [Fact]
    public void Replica_that_is_elected_before_its_rewind_begins_its_term_afterwards()
    {
        ChangeLeader(-1);
        OnLeader(replica =>
        {
            FillDisk(replica);
            replica.UpdateState(replica.State with { LeaderId = 1, IsLeader = true, LeaderEpoch = 2 });
        });
        var leader = _fixture.Find()!;
        Assert.Equal((ErrorCode.None, new LeaderTerm(2, 1), 2), (leader.CheckLeader(2), leader.Term, leader.View.Epochs.Latest));
    }

    // The rewind frees an offset below the guard's, which the marker of the verified transaction could then take.
    [Fact]
    public void Transaction_that_was_verified_before_a_rewind_is_verified_again()
    {
        TransactionGuard? guard = null;
        var part = new PartitionAppend();
        part.ReplaceBatch(LogFixture.Batch(1, new BatchOptions()));
        OnLeader(leader =>
        {
            leader.Append(part);
            guard = TransactionGuard.Create(leader, producerId: 5, epoch: 0);
            _fixture.Disk.Before = (_, _) => throw new DiskFullException("no space", 28);
            leader.PublishStaged();
            _fixture.Disk.Before = null;
        });
        OnLeader(leader => Assert.Equal((1, false), (leader.Log.LogEndOffset, guard!.Value.IsValid(leader, producerId: 5))));
        part.Reset();
    }

    [Fact]
    public void Final_rejection_still_applies_after_the_move()
    {
        MoveDuring(() => Assert.Equal(ErrorCode.MessageTooLarge, AppendFinally(ErrorCode.MessageTooLarge)));
        Assert.Equal(ErrorCode.InvalidRecord, AppendFinally(ErrorCode.None));
    }

    [Fact]
    public void Unverified_batch_is_not_overtaken_after_the_move()
    {
        MoveDuring(() => AppendInTransaction(sequence: 5, isVerified: false));
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, AppendInTransaction(sequence: 6, isVerified: true));
        Assert.Equal(ErrorCode.None, AppendInTransaction(sequence: 5, isVerified: true));
    }

    [Fact]
    public void Handover_continues_after_the_move()
    {
        MoveDuring(() => OnLeader(leader => leader.HandOver(() => { })));
        Assert.True(_fixture.Find()!.DelaysAcks);
    }

    [Fact]
    public void Handover_that_begins_while_the_replica_is_offline_applies_after_the_move()
    {
        WhileOffline(source => source.HandOver(() => { }));
        Assert.True(_fixture.Find()!.DelaysAcks);
    }

    [Fact]
    public void Offline_replica_starts_no_epoch_in_the_log_that_it_has_given_up()
    {
        var latest = -1;
        WhileOffline(source =>
        {
            source.UpdateState(source.State with { LeaderEpoch = 1 });
            latest = source.Log.Publish(1).Epochs.Latest;
        });
        Assert.Equal(0, latest);
    }

    // Share partitions compare their stored state with this offset to detect lost records.
    [Fact]
    public void Term_still_starts_at_the_election_after_the_move()
    {
        ChangeLeader(-1);
        ChangeLeader(1);
        ChangeLeader(1);
        MoveDuring(() => Assert.Equal(ErrorCode.None, AppendFinally(ErrorCode.None)));
        Assert.Equal((1, 1), (_fixture.Find()!.Term.FirstEpoch, _fixture.Find()!.Term.StartOffset));
    }

    [Fact]
    public void Records_that_the_move_has_copied_count_as_compacted_for_a_mirror()
    {
        MoveDuring(() => { });
        var compacted = _fixture.Config with { Cleanup = CleanupPolicy.Compact };
        OnLeader(leader => leader.UpdateState(leader.State with { Config = compacted }));
        Assert.Equal(1, MirrorLeader.GetCleanedOffset(_fixture.Find()!));
    }

    [Fact]
    public void Repeated_proposal_cannot_add_a_follower_without_a_broker_epoch_that_has_lost_records()
    {
        OnLeader(leader => leader.Followers.OnFetch(2, leader.State.LeaderEpoch, 1, 0, 0));
        OnLeader(leader => leader.ProposeIsr());
        OnLeader(leader => leader.Followers.OnFetch(2, leader.State.LeaderEpoch, 0, -1, 0));
        IsrProposal? proposal = null;
        OnLeader(leader => proposal = leader.ProposeIsr());
        Assert.Equal([(1, -1), (2, long.MaxValue)], proposal?.Isr);
    }

    private static void FillDisk(Replica replica) => replica.TryRun(() => throw new DiskFullException("no space", 28));

    private void ChangeLeader(int leaderId)
    {
        _fixture.Publish(Records.Change(_topic, 0, change => change.Leader = leaderId));
        _fixture.Pump();
    }

    private void WhileOffline(Action<Replica> action)
    {
        var source = _fixture.MoveUntilAssigning(_fixture.B).Source;
        _fixture.Respond();
        _fixture.StepUntil(() => source.Failure is not null);
        MovesFixture.OnShard(source, () => action(source));
        _fixture.Advance(1);
        Assert.NotSame(source, _fixture.Find());
    }

    // The controller's response arrives without its metadata record, so the partition epoch stays the same.
    private void MoveDuring(Action action)
    {
        var move = _fixture.MoveUntilAssigning(_fixture.B);
        action();
        _fixture.PendingAssignments.Single().Respond(ErrorCode.None);
        _fixture.Advance(1);
        Assert.NotSame(move.Source, _fixture.Find());
    }

    private void ProposeFollower()
    {
        OnLeader(leader => leader.Followers.OnFetch(2, leader.State.LeaderEpoch, 1, 0, 0, followerEpoch: 17));
        OnLeader(leader => leader.ProposeIsr());
        _fixture.Fill(1);
        Assert.Equal(1, _fixture.Find()!.View.HighWatermark);
    }

    private ErrorCode AppendFinally(ErrorCode deferredError) =>
        Append(new PartitionAppend { NeedsFinalRejection = true, DeferredError = deferredError }, sequence: 0, isVerified: false);

    private ErrorCode AppendInTransaction(int sequence, bool isVerified) =>
        Append(new PartitionAppend { Check = TransactionCheck.Required }, sequence, isVerified);

    private ErrorCode Append(PartitionAppend part, int sequence, bool isVerified)
    {
        var batch = LogFixture.Batch(
            1,
            new BatchOptions
            {
                ProducerId = 5,
                ProducerEpoch = 0,
                BaseSequence = sequence,
                IsTransactional = part.Check != TransactionCheck.None,
            }
        );
        Assert.True(RecordBatchHeader.TryRead(batch, out var header));
        part.Header = header;
        part.ReplaceBatch(batch);
        OnLeader(leader => leader.Append(part));
        if (isVerified)
        {
            part.Check = TransactionCheck.Passed;
            OnLeader(leader => leader.Append(part));
        }

        var error = part.Error;
        part.Reset();
        return error;
    }

    private void OnLeader(Action<Replica> action)
    {
        var leader = _fixture.Find()!;
        MovesFixture.OnShard(leader, () => action(leader));
        _fixture.Pump();
    }
}

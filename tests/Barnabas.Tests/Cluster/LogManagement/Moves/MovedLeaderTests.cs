using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Cluster.Metadata;
using Barnabas.Tests.Log;
namespace Barnabas.Tests.Cluster.LogManagement.Moves;

/// <summary>Checks that a leader's decisions in its current epoch survive a move between log directories.</summary>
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
        IsrProposal? proposal = null;
        OnLeader(leader => proposal = leader.ProposeIsr((_, _) => false));
        Assert.Equal([(1, -1), (2, 17)], proposal?.Isr);
        OnLeader(leader => leader.EndProposal());
        OnLeader(leader => proposal = leader.ProposeIsr((_, _) => false));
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

    [Fact]
    public void Final_rejection_still_applies_after_the_move()
    {
        MoveDuring(() => Assert.Equal(ErrorCode.MessageTooLarge, AppendFinally(ErrorCode.MessageTooLarge)));
        Assert.Equal(ErrorCode.InvalidRecord, AppendFinally(ErrorCode.None));
    }

    [Fact]
    public void Handover_continues_after_the_move()
    {
        MoveDuring(() => OnLeader(leader => leader.HandOver(() => { })));
        Assert.True(_fixture.Find()!.DelaysAcks);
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
        OnLeader(leader => leader.ProposeIsr((_, _) => true));
        _fixture.Fill(1);
        Assert.Equal(1, _fixture.Find()!.View.HighWatermark);
    }

    private ErrorCode AppendFinally(ErrorCode deferredError)
    {
        var batch = LogFixture.Batch(1, new BatchOptions { ProducerId = 5, ProducerEpoch = 0, BaseSequence = 0 });
        Assert.True(RecordBatchHeader.TryRead(batch, out var header));
        var part = new PartitionAppend { Header = header, NeedsFinalRejection = true, DeferredError = deferredError };
        part.ReplaceBatch(batch);
        OnLeader(leader => leader.Append(part));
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

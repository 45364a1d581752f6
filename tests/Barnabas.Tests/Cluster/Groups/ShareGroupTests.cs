using Barnabas.Base;
using Barnabas.Cluster.Groups.Admin;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.StateMachines;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Tests the membership of share groups, and the initialization and deletion of their state.</summary>
public sealed class ShareGroupTests
{
    private GroupFixture _fixture = new() { Image = ConsumerFixture.Topics(("t", 2)) };

    private StatePartitions Partitions => ((ShareGroup)_fixture.Coordinator.Find("g")!).Partitions;

    [Fact]
    public void Partitions_are_assigned_only_after_their_state_is_initialized()
    {
        Assert.Equal("10 11 13 12 14 15", _fixture.RecordsOf(() => Assert.Equal("2 []", _fixture.ShareHeartbeat("a", 0, "t").Summarize())));
        Assert.Equal("2", Heartbeat("a", 2));
        Assert.Equal("15", _fixture.RecordsOf(() => Assert.Equal("0@2:-1 1@2:-1", _fixture.CompleteShareState())));
        Assert.Equal("3 [0 1]", Heartbeat("a", 2));
        Assert.Equal("", _fixture.RecordsOf(() => Assert.Equal("3", Heartbeat("a", 3))));
        Assert.Equal("-14 -13 -10 11 12", _fixture.RecordsOf(() => _fixture.ShareHeartbeat("a", -1)));
    }

    [Fact]
    public void Initialization_is_sent_only_after_its_intent_is_committed()
    {
        _fixture.AutoCommit = false;
        _fixture.AlterShareOffsets("t", 5);
        Assert.Empty(_fixture.ShareStateRequests);
        _fixture.Commit();
        Assert.Single(_fixture.ShareStateRequests);
    }

    [Fact]
    public void Members_share_partitions_and_an_epoch_may_be_one_behind()
    {
        JoinAndAssign();
        Assert.Equal("4 [1]", Heartbeat("b", 0, "t"));
        Assert.Equal("4 [0]", Heartbeat("a", 3));
        Assert.Equal("4", Heartbeat("a", 3));
        Assert.Equal("FencedMemberEpoch", Heartbeat("a", 2));
        Assert.Equal("FencedMemberEpoch", Heartbeat("a", 5));
        Assert.Equal("4 [0]", Heartbeat("a", 0, "t"));
        Assert.Equal("UnknownMemberId", Heartbeat("c", 1));
    }

    [Fact]
    public void Added_partitions_start_at_offset_zero()
    {
        JoinAndAssign();
        _fixture.Image = _fixture.Image.With("t", 3);
        Assert.Equal("4", Heartbeat("a", 3));
        Assert.Equal("2@4:0", _fixture.CompleteShareState());
        Assert.Equal("5 [0 1 2]", Heartbeat("a", 4));
    }

    [Fact]
    public void Failed_initialization_is_repeated_for_the_whole_topic_with_a_higher_state_epoch()
    {
        Heartbeat("a", 0, "t");
        _fixture.CompleteShareState(request => request.Key.Partition == 1 ? ErrorCode.CoordinatorNotAvailable : ErrorCode.None);
        Assert.Equal("3", Heartbeat("a", 2));
        Assert.Equal("0@3:-1 1@3:-1", _fixture.CompleteShareState());
        Assert.Equal("4 [0 1]", Heartbeat("a", 3));
    }

    [Fact]
    public void Hanging_initialization_is_repeated_and_its_late_result_is_ignored()
    {
        Heartbeat("a", 0, "t");
        var late = _fixture.ShareStateRequests.ToList();
        _fixture.ShareStateRequests.Clear();
        _fixture.Advance(30_000);
        Assert.Equal("3", Heartbeat("a", 2));
        _fixture.Run(() => late.ForEach(each => each.Done(new(ErrorCode.None))));
        Assert.Empty(Partitions.Initialized);
        Assert.Equal("0@3:-1 1@3:-1", _fixture.CompleteShareState());
        Assert.Equal(2, Partitions.Initialized.Length);
    }

    [Fact]
    public void New_coordinator_resumes_an_initialization_and_expires_members()
    {
        Heartbeat("a", 0, "t");
        Reload();
        Assert.Equal("3", Heartbeat("a", 2));
        Assert.Equal("0@3:-1 1@3:-1", _fixture.CompleteShareState());
        Reload();
        _fixture.Advance(45_000);
        Assert.Equal("Empty", _fixture.List()[0].GroupState);
    }

    [Fact]
    public void Failed_write_does_not_block_the_initialization()
    {
        _fixture.Log.Fails = new StateLogAppend(ErrorCode.NotEnoughReplicas, -1);
        Assert.Equal("CoordinatorNotAvailable", Heartbeat("a", 0, "t"));
        _fixture.Log.Fails = null;
        JoinAndAssign();
    }

    [Fact]
    public void Deleted_topic_is_forgotten_even_during_its_initialization()
    {
        Heartbeat("a", 0, "t");
        _fixture.Image = _fixture.Image.Without("t");
        _fixture.Run(() => _fixture.Coordinator.OnTopicDeleted("t", GroupFixture.TopicId("t")));
        _fixture.CompleteShareState();
        Assert.Empty(Partitions.TopicIds);
    }

    [Fact]
    public void Group_is_deleted_only_after_its_state()
    {
        JoinAndAssign();
        Assert.Equal(ErrorCode.NonEmptyGroup, _fixture.Delete("g"));
        Heartbeat("a", -1);
        var failed = Delete();
        _fixture.CompleteShareState(_ => ErrorCode.CoordinatorNotAvailable);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, failed.Result.ErrorCode);
        Reload();
        var deleted = Delete();
        Assert.False(deleted.HasValue);
        Assert.Equal("15 -12 -15 -11", _fixture.RecordsOf(() => Assert.Equal("delete 0 delete 1", _fixture.CompleteShareState())));
        _fixture.Commit();
        Assert.Equal(ErrorCode.None, deleted.Result.ErrorCode);
        Assert.Empty(_fixture.List());
    }

    [Fact]
    public void Member_that_joins_during_a_deletion_gets_new_state_afterwards()
    {
        JoinAndAssign();
        Heartbeat("a", -1);
        var deleted = Delete();
        Assert.Equal("5 []", Heartbeat("b", 0, "t"));
        Assert.Equal("delete 0 delete 1", _fixture.CompleteShareState());
        Assert.Equal(ErrorCode.NonEmptyGroup, deleted.Result.ErrorCode);
        Heartbeat("b", 5);
        Assert.Equal("0@5:-1 1@5:-1", _fixture.CompleteShareState());
    }

    [Fact]
    public void Member_cannot_join_while_a_retry_could_replace_the_state_of_its_partitions()
    {
        JoinAndAssign();
        Heartbeat("a", -1);
        _fixture.AlterShareOffsets("t", 7, 8);
        Assert.Equal("CoordinatorLoadInProgress", Heartbeat("b", 0, "t"));
        _fixture.CompleteShareState();
        Assert.Equal("5 [0 1]", Heartbeat("b", 0, "t"));
    }

    [Fact]
    public void Offset_change_is_abandoned_when_its_coordinator_resigns()
    {
        _fixture.AlterShareOffsets("t", 7);
        var request = Assert.Single(_fixture.ShareStateRequests).Request;
        Assert.False(request.IsAbandoned?.Invoke());
        _fixture.Run(() => _fixture.Coordinator.ShareState.FailAll(ErrorCode.NotCoordinator));
        Assert.True(request.IsAbandoned?.Invoke());
    }

    [Fact]
    public void Offsets_are_altered_in_an_empty_group_one_change_at_a_time()
    {
        var altered = _fixture.AlterShareOffsets("t", 7, 8, 9);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, _fixture.AlterShareOffsets("t", 1).Result.ErrorCode);
        Assert.Equal(ErrorCode.CoordinatorLoadInProgress, _fixture.Delete("g"));
        Assert.Equal("0@1:7 1@1:8", _fixture.CompleteShareState(each => each.Key.Partition == 1 ? ErrorCode.FencedStateEpoch : 0));
        Assert.Equal(
            [ErrorCode.None, ErrorCode.FencedStateEpoch, ErrorCode.UnknownTopicOrPartition],
            altered.Result.Responses[0].Partitions.Select(partition => partition.ErrorCode)
        );

        // The offset that was set must not be overwritten by the first member's initialization.
        Assert.Equal("2 [0]", Heartbeat("a", 0, "t"));
        Assert.Equal("1@2:0", _fixture.CompleteShareState());
        Assert.Equal(ErrorCode.NonEmptyGroup, _fixture.AlterShareOffsets("t", 1).Result.ErrorCode);
    }

    [Fact]
    public void Lost_leadership_fails_a_change_in_progress()
    {
        var altered = _fixture.AlterShareOffsets("t", 7);
        _fixture.Unload(ErrorCode.NotCoordinator);
        Assert.Equal(ErrorCode.NotCoordinator, altered.Result.Responses[0].Partitions[0].ErrorCode);
    }

    [Fact]
    public void Deleted_offsets_are_initialized_again_by_the_next_member()
    {
        JoinAndAssign();
        Heartbeat("a", -1);
        var deleted = _fixture.DeleteShareOffsets("t");
        Assert.Equal("delete 0 delete 1", _fixture.CompleteShareState());
        Assert.Equal(ErrorCode.None, deleted.Result.Responses[0].ErrorCode);
        Assert.Equal("The group has no offsets for this topic.", _fixture.DeleteShareOffsets("t").Result.Responses[0].ErrorMessage);
        Heartbeat("a", 0, "t");
        Assert.Equal("0@5:-1 1@5:-1", _fixture.CompleteShareState());
    }

    [Fact]
    public void Empty_group_neither_expires_nor_accepts_other_protocols()
    {
        JoinAndAssign();
        _fixture.Advance(30L * 24 * 3_600_000);
        Assert.Equal("Empty", _fixture.List()[0].GroupState);
        Assert.Equal(ErrorCode.GroupIdNotFound, GroupFixture.GetError(_fixture.CommitOffset("g", "t", 0, 1)));
        Assert.Equal(ErrorCode.GroupIdNotFound, _fixture.JoinConsumerGroup("g", "c", "t").ErrorCode);
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, _fixture.Join(GroupFixture.Request("g")).Result.ErrorCode);
    }

    [Fact]
    public void Member_ID_that_does_not_fit_in_a_record_key_is_rejected() =>
        Assert.Equal("InvalidRequest", Heartbeat(new string('é', 20_000), 0, "t"));

    private string Heartbeat(string member, int epoch, params string[] topics)
    {
        // The assignment interval must have passed.
        _fixture.Advance(1_000);
        return _fixture.ShareHeartbeat(member, epoch, topics).Summarize();
    }

    private void JoinAndAssign()
    {
        Heartbeat("a", 0, "t");
        _fixture.CompleteShareState();
        Assert.Equal("3 [0 1]", Heartbeat("a", 2));
    }

    private Awaited<DeleteGroupsResponse.DeletableGroupResult> Delete() =>
        _fixture.Send<DeleteGroupsResponse.DeletableGroupResult>(reply => new DeleteGroupOperation("g", reply));

    private void Reload() => _fixture = new GroupFixture(log: _fixture.Log, wallMs: _fixture.WallMs) { Image = _fixture.Image };
}

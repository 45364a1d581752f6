using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Migration;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks that stale internal operations have no effect, and that no timers are leaked.</summary>
public sealed class StaleOperationTests
{
    private readonly GroupFixture _fixture = new() { Image = ConsumerFixture.Topics(("t", 4)) };

    [Fact]
    public void Session_expiry_of_a_departed_member_is_ignored()
    {
        var (a, b) = _fixture.CreateTwoMemberGroup();
        var expiry = Group().Find(b)!.Session!.Deadline.CreateExpiry();
        _fixture.Leave("g", (b, null));
        Assert.Equal(3, _fixture.Join(Request("g", a)).Result.GenerationId);
        Assert.Equal(ErrorCode.None, _fixture.Sync(Assign("g", a, 3, (a, "A"))).Result.ErrorCode);
        _fixture.Submit(expiry);
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Session_expiry_is_ignored_after_a_heartbeat()
    {
        var (a, _) = _fixture.CreateStableGroup("g");
        var expiry = Group().Find(a)!.Session!.Deadline.CreateExpiry();
        _fixture.Heartbeat("g", a, 1);
        _fixture.Submit(expiry);
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Sync_timeout_applies_only_to_unsynced_members_of_its_generation()
    {
        var a = StartFirstGeneration();
        var first = CreateRoundExpiry();
        var b = AddFollower(a);
        var (second, third) = (CreateRoundExpiry(), CreateRoundExpiry());
        _fixture.Submit(first);
        Assert.Equal("CompletingRebalance", _fixture.Describe("g").GroupState);
        _fixture.Sync(Assign("g", a, 2, (a, "A"), (b, "B")));
        _fixture.Sync(Assign("g", b, 2));
        _fixture.Submit(second);
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        _fixture.Join(Request("g"), version: 3);
        _fixture.Submit(third);
        Assert.Equal(("PreparingRebalance", 3), (_fixture.Describe("g").GroupState, Group().Members.Count));
    }

    [Fact]
    public void Sync_timeout_is_ignored_during_a_new_rebalance()
    {
        _fixture.CreateTwoMemberGroup(syncs: false);
        var expiry = CreateRoundExpiry();
        _fixture.Join(Request("g"), version: 3);
        _fixture.Submit(expiry);
        Assert.Equal(("PreparingRebalance", 3), (_fixture.Describe("g").GroupState, Group().Members.Count));
    }

    [Fact]
    public void Rejoin_trigger_is_ignored_if_stale_or_already_rebalancing()
    {
        var a = StartFirstGeneration();
        _fixture.AutoCommit = false;
        var first = WriteAssignment(a, 1);
        AddFollower(a);
        _fixture.Run(() => first.Finish(ErrorCode.NotEnoughReplicas));
        Assert.Equal(ClassicState.CompletingRebalance, Group().State);
        WriteAssignment(a, 2);
        _fixture.Commit();
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        Group().Members.ToList().ForEach(member => _fixture.Join(Request("g", member.Id)));
        var second = WriteAssignment(a, 3);
        _fixture.Join(Request("g"), version: 3);
        var dueUs = Group().Round!.Deadline.DueUs;
        _fixture.Advance(1);
        _fixture.Run(() => second.Finish(ErrorCode.NotEnoughReplicas));
        _fixture.Commit();
        Assert.Equal(dueUs, Group().Round!.Deadline.DueUs);
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Join_timeout_is_ignored_in_a_stable_group()
    {
        var (a, _) = _fixture.CreateStableGroup("g");
        _fixture.Join(Request("g"), version: 3);
        var expiry = CreateRoundExpiry();
        _fixture.Join(Request("g", a));
        _fixture.Sync(Assign("g", a, 2));
        _fixture.Submit(expiry);
        Assert.Equal(("Stable", 2), (_fixture.Describe("g").GroupState, Group().Generation));
    }

    [Fact]
    public void Completed_rebalance_leaves_only_session_timers()
    {
        var idle = Timers;
        _fixture.CreateTwoMemberGroup();
        Assert.Equal(idle + 2, Timers);
    }

    [Fact]
    public void New_rebalance_cancels_the_sync_timer()
    {
        var idle = Timers;
        _fixture.CreateTwoMemberGroup(syncs: false);
        _fixture.Join(Request("g"), version: 3);
        Assert.Equal(idle + 3 + 1, Timers);
    }

    [Fact]
    public void Departed_members_leave_no_timers()
    {
        var idle = Timers;
        var (a, b) = _fixture.CreateTwoMemberGroup();
        _fixture.Leave("g", (a, null), (b, null));
        Assert.Equal(idle, Timers);
        _fixture.JoinConsumerGroup("c", "m1", "t");
        _fixture.Advance(1_000);
        _fixture.JoinConsumerGroup("c", "m2", "t");
        _fixture.ConsumerHeartbeat("c", "m1", 2, null); // The member must now revoke two partitions.
        _fixture.ConsumerHeartbeat("c", "m1", -1, null);
        _fixture.ConsumerHeartbeat("c", "m2", -1, null);
        Assert.Equal(idle, Timers);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Unloading_the_coordinator_cancels_all_timers(bool syncs)
    {
        _fixture.CreateTwoMemberGroup(syncs: syncs);
        _fixture.Join(Request("joining"), version: 3);
        _fixture.Advance(1);
        _fixture.Join(Request("joining"), version: 3);
        _fixture.Join(Request("joining")); // This creates a pending member.
        _fixture.CreateStableGroup("static", Request("static", instance: "i1"));
        _fixture.JoinConsumerGroup("c", "m1", "t");
        _fixture.Advance(1_000);
        _fixture.JoinConsumerGroup("c", "m2", "t");
        _fixture.ConsumerHeartbeat("c", "m1", 2, null); // The member must now revoke two partitions.
        _fixture.AutoCommit = false;
        _fixture.Join(Request("static", instance: "i1"));
        _fixture.Unload(ErrorCode.NotCoordinator);
        Assert.Equal(0, Timers);
    }

    [Fact]
    public void Uncommitted_expiry_sets_no_timer_after_unloading()
    {
        _fixture.Join(Request("g"));
        _fixture.AutoCommit = false;
        _fixture.Advance(600_001);
        _fixture.Unload(ErrorCode.NotCoordinator);
        Assert.Equal(0, Timers);
    }

    [Fact]
    public void Revocation_timeout_applies_only_to_a_revoking_member_in_that_epoch()
    {
        var idle = Timers;
        _fixture.JoinConsumerGroup("c", "m1", "t");
        _fixture.Submit(new ExpireRevocationOperation("c", "m1", 2));
        _fixture.Advance(1_000);
        _fixture.JoinConsumerGroup("c", "m2", "t");
        _fixture.ConsumerHeartbeat("c", "m1", 2, null);
        _fixture.Submit(new ExpireRevocationOperation("c", "m1", 1));
        Assert.Equal(2, _fixture.DescribeConsumerGroup("c").Members.Count);
        _fixture.ConsumerHeartbeat("c", "m1", 2, ("t", [0, 1]));
        Assert.Equal(idle + 2, Timers);
    }

    [Fact]
    public void Failed_removal_after_a_revocation_timeout_is_retried()
    {
        _fixture.JoinConsumerGroup("c", "m1", "t");
        _fixture.Advance(1_000);
        _fixture.JoinConsumerGroup("c", "m2", "t");
        _fixture.ConsumerHeartbeat("c", "m1", 2, null);
        _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
        _fixture.Advance(5_500);
        _fixture.Log.Fails = null;
        _fixture.Advance(1_500);
        Assert.Equal("m2", _fixture.DescribeConsumerGroup("c").Members.Single().MemberId);
    }

    [Fact]
    public void Converted_group_starts_its_classic_rebalance_only_once()
    {
        _fixture.CreateTwoMemberGroup();
        _fixture.Submit(new CompleteDowngradeOperation(Group().Id));
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        Group().IsConverted = true;
        _fixture.Submit(new CompleteDowngradeOperation(Group().Id));
        _fixture.Submit(new CompleteDowngradeOperation(Group().Id));
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
    }

    private int Timers => _fixture.Loop.Timers.Count;

    private ClassicGroup Group() => _fixture.Coordinator.FindClassic("g")!;

    private InternalGroupOperation CreateRoundExpiry() => Group().Round!.Deadline.CreateExpiry();

    private string StartFirstGeneration()
    {
        var joined = _fixture.Join(Request("g"), version: 3);
        _fixture.Advance(1);
        return joined.Result.MemberId;
    }

    private string AddFollower(string leader)
    {
        var joined = _fixture.Join(Request("g"), version: 3);
        _fixture.Join(Request("g", leader));
        return joined.Result.MemberId;
    }

    private SyncGroupOperation WriteAssignment(string leader, int generation)
    {
        var operation = new SyncGroupOperation(Assign("g", leader, generation), new GroupCaller("cl", "/127.0.0.1", 3), _ => { });
        _fixture.Submit(operation);
        Assert.False(operation.IsFinished);
        return operation;
    }
}

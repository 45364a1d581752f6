using Barnabas.Base;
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
        var group = Group();
        var departed = group.Find(b)!;
        _fixture.Leave("g", (b, null));
        Assert.Equal(3, _fixture.Join(Request("g", a)).Result.GenerationId);
        Assert.Equal(ErrorCode.None, _fixture.Sync(Assign("g", a, 3, (a, "A"))).Result.ErrorCode);
        _fixture.Submit(new ExpireMemberOperation(group, departed));
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Sync_timeout_applies_only_to_unsynced_members_of_its_generation()
    {
        var (a, b) = _fixture.CreateTwoMemberGroup(syncs: false);
        _fixture.Submit(new ExpireSyncOperation(Group(), generation: 1));
        Assert.Equal("CompletingRebalance", _fixture.Describe("g").GroupState);
        _fixture.Sync(Assign("g", a, 2, (a, "A"), (b, "B")));
        _fixture.Sync(Assign("g", b, 2));
        _fixture.Submit(new ExpireSyncOperation(Group(), generation: 2));
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        _fixture.Join(Request("g"), version: 3);
        _fixture.Submit(new ExpireSyncOperation(Group(), generation: 2));
        Assert.Equal(("PreparingRebalance", 3), (_fixture.Describe("g").GroupState, Group().Members.Count));
    }

    [Fact]
    public void Sync_timeout_is_ignored_during_a_new_rebalance()
    {
        _fixture.CreateTwoMemberGroup(syncs: false);
        _fixture.Join(Request("g"), version: 3);
        _fixture.Submit(new ExpireSyncOperation(Group(), generation: 2));
        Assert.Equal(("PreparingRebalance", 3), (_fixture.Describe("g").GroupState, Group().Members.Count));
    }

    [Fact]
    public void Rejoin_trigger_is_ignored_if_stale_or_already_rebalancing()
    {
        _fixture.CreateTwoMemberGroup();
        _fixture.Submit(new StartRebalanceOperation(Group(), generation: 1));
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        _fixture.Join(Request("g"), version: 3);
        _fixture.Submit(new StartRebalanceOperation(Group(), generation: 2));
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Join_timeout_is_ignored_in_a_stable_group()
    {
        _fixture.CreateTwoMemberGroup();
        _fixture.Submit(new JoinTimeoutOperation(Group()));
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
}

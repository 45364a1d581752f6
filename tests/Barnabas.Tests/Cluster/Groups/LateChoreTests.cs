using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Migration;
using Xunit;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks that stale internal operations have no effect, and that no timers are leaked.</summary>
public sealed class LateChoreTests
{
    private readonly GroupFixture _fixture = new() { Image = ConsumerFixture.Topics(("t", 4)) };

    [Fact]
    public void The_end_of_a_session_of_a_member_that_has_left_takes_nobody_out()
    {
        var (a, b) = _fixture.Pair();
        var group = Group();
        var gone = group.Find(b)!;
        _fixture.Leave("g", (b, null));
        Assert.Equal(3, _fixture.Join(Request("g", a)).Now.GenerationId);
        Assert.Equal(ErrorCode.None, _fixture.Sync(Assign("g", a, 3, (a, "A"))).Now.ErrorCode);
        _fixture.Submit(new ExpireMemberChore(group, gone));
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void The_end_of_a_time_to_sync_is_that_of_its_generation_and_of_who_has_not_synced()
    {
        var (a, b) = _fixture.Pair(syncs: false);
        _fixture.Submit(new ExpireSyncChore(Group(), generation: 1));
        Assert.Equal("CompletingRebalance", _fixture.Describe("g").GroupState);
        _fixture.Sync(Assign("g", a, 2, (a, "A"), (b, "B")));
        _fixture.Sync(Assign("g", b, 2));
        _fixture.Submit(new ExpireSyncChore(Group(), generation: 2));
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        _fixture.Join(Request("g"), version: 3);
        _fixture.Submit(new ExpireSyncChore(Group(), generation: 2));
        Assert.Equal(("PreparingRebalance", 3), (_fixture.Describe("g").GroupState, Group().Members.Count));
    }

    [Fact]
    public void The_end_of_a_time_to_sync_changes_nothing_where_all_join_again()
    {
        _fixture.Pair(syncs: false);
        _fixture.Join(Request("g"), version: 3);
        _fixture.Submit(new ExpireSyncChore(Group(), generation: 2));
        Assert.Equal(("PreparingRebalance", 3), (_fixture.Describe("g").GroupState, Group().Members.Count));
    }

    [Fact]
    public void A_call_to_join_again_is_for_a_generation_that_does_not_join_yet()
    {
        _fixture.Pair();
        _fixture.Submit(new JoinAgainChore(Group(), generation: 1));
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        _fixture.Join(Request("g"), version: 3);
        _fixture.Submit(new JoinAgainChore(Group(), generation: 2));
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void The_end_of_a_time_to_join_changes_nothing_where_nobody_joins()
    {
        _fixture.Pair();
        _fixture.Submit(new JoinTimeIsUpChore(Group()));
        Assert.Equal(("Stable", 2), (_fixture.Describe("g").GroupState, Group().Generation));
    }

    [Fact]
    public void Of_a_rebalance_that_is_over_no_timer_is_left()
    {
        var idle = Timers;
        _fixture.Pair();
        Assert.Equal(idle + 2, Timers);
    }

    [Fact]
    public void Of_a_time_to_sync_no_timer_is_left_when_all_join_again()
    {
        var idle = Timers;
        _fixture.Pair(syncs: false);
        _fixture.Join(Request("g"), version: 3);
        Assert.Equal(idle + 3 + 1, Timers);
    }

    [Fact]
    public void Of_members_that_have_gone_no_timer_is_left()
    {
        var idle = Timers;
        var (a, b) = _fixture.Pair();
        _fixture.Leave("g", (a, null), (b, null));
        Assert.Equal(idle, Timers);
        _fixture.Enter("c", "m1", "t");
        _fixture.Advance(1_000);
        _fixture.Enter("c", "m2", "t");
        _fixture.Beat("c", "m1", 2, null); // The member must now revoke two partitions.
        _fixture.Beat("c", "m1", -1, null);
        _fixture.Beat("c", "m2", -1, null);
        Assert.Equal(idle, Timers);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void A_coordinator_that_goes_leaves_no_timer(bool syncs)
    {
        _fixture.Pair(syncs: syncs);
        _fixture.Join(Request("joining"), version: 3);
        _fixture.Advance(1);
        _fixture.Join(Request("joining"), version: 3);
        _fixture.Join(Request("joining")); // This creates a pending member.
        _fixture.Stable("static", Request("static", instance: "i1"));
        _fixture.Enter("c", "m1", "t");
        _fixture.Advance(1_000);
        _fixture.Enter("c", "m2", "t");
        _fixture.Beat("c", "m1", 2, null); // The member must now revoke two partitions.
        _fixture.AutoCommit = false;
        _fixture.Join(Request("static", instance: "i1"));
        _fixture.Unload(ErrorCode.NotCoordinator);
        Assert.Equal(0, Timers);
    }

    [Fact]
    public void An_expiry_that_is_not_committed_when_its_coordinator_goes_sets_no_timer()
    {
        _fixture.Join(Request("g"));
        _fixture.AutoCommit = false;
        _fixture.Advance(600_001);
        _fixture.Unload(ErrorCode.NotCoordinator);
        Assert.Equal(0, Timers);
    }

    [Fact]
    public void The_end_of_a_time_to_give_up_is_for_a_member_that_has_to_and_has_not_moved_since()
    {
        var idle = Timers;
        _fixture.Enter("c", "m1", "t");
        _fixture.Submit(new ExpireRevocationChore("c", "m1", 2));
        _fixture.Advance(1_000);
        _fixture.Enter("c", "m2", "t");
        _fixture.Beat("c", "m1", 2, null);
        _fixture.Submit(new ExpireRevocationChore("c", "m1", 1));
        Assert.Equal(2, _fixture.Look("c").Members.Count);
        _fixture.Beat("c", "m1", 2, ("t", [0, 1]));
        Assert.Equal(idle + 2, Timers);
    }

    [Fact]
    public void A_member_that_could_not_be_taken_out_for_what_it_kept_is_taken_out_soon_after()
    {
        _fixture.Enter("c", "m1", "t");
        _fixture.Advance(1_000);
        _fixture.Enter("c", "m2", "t");
        _fixture.Beat("c", "m1", 2, null);
        _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
        _fixture.Advance(5_500);
        _fixture.Log.Fails = null;
        _fixture.Advance(1_500);
        Assert.Equal("m2", _fixture.Look("c").Members.Single().MemberId);
    }

    [Fact]
    public void A_group_is_begun_as_a_classic_one_once()
    {
        _fixture.Pair();
        _fixture.Submit(new BeginClassicChore(Group().Id));
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        Group().IsConverted = true;
        _fixture.Submit(new BeginClassicChore(Group().Id));
        _fixture.Submit(new BeginClassicChore(Group().Id));
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
    }

    private int Timers => _fixture.Loop.Timers.Count;

    private ClassicGroup Group() => _fixture.Coordinator.FindClassic("g")!;
}

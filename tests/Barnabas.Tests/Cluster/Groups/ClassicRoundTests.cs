using Barnabas.Base;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Messages;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks the deadlines, leaders and assignments of a classic group's join and sync rounds.</summary>
public sealed class ClassicRoundTests
{
    private readonly GroupFixture _fixture = new();

    private ClassicGroup Group => _fixture.Coordinator.FindClassic("g")!;

    [Fact]
    public void Version_0_uses_the_session_timeout_as_rebalance_timeout()
    {
        _fixture.CreateStableGroup("g", LongSession());
        var joined = _fixture.Join(Request("g", sessionMs: 8_000, rebalanceMs: -1), version: 0);
        _fixture.Advance(7_999);
        Assert.False(joined.HasValue);
        _fixture.Advance(2);
        Assert.Equal(2, joined.Result.GenerationId);
    }

    [Fact]
    public void Later_join_does_not_move_the_deadline()
    {
        _fixture.CreateStableGroup("g", LongSession());
        _fixture.Join(LongSession(), version: 3);
        _fixture.Advance(4_000);
        var later = _fixture.Join(Request("g", rebalanceMs: 50_000), version: 3);
        _fixture.Advance(1_001);
        Assert.Equal(2, later.Result.GenerationId);
    }

    [Fact]
    public void Absent_static_members_form_no_generation_until_their_sessions_expire()
    {
        var (a, _) = _fixture.CreateStableGroup("g", LongSession(instance: "i"));
        _fixture.Join(LongSession(), version: 3);
        var leaving = _fixture.Join(LongSession(), version: 3);
        _fixture.Join(LongSession(a));
        _fixture.Leave("g", (leaving.Result.MemberId, null));
        _fixture.Advance(59_000);
        Assert.Equal((ClassicState.PreparingRebalance, 2, a), (Group.State, Group.Generation, Group.Members.Single().Id));
        _fixture.Advance(1_001);
        Assert.Equal((ClassicState.Empty, 3), (Group.State, Group.Generation));
    }

    [Fact]
    public void Absent_leader_is_replaced_by_the_earliest_member_that_joined()
    {
        var (a, _) = _fixture.CreateStableGroup("g", LongSession(instance: "i"));
        var b = _fixture.Join(LongSession(), version: 3);
        _fixture.Join(LongSession(a));
        var c = _fixture.Join(LongSession(), version: 3);
        _fixture.Join(LongSession(b.Result.MemberId));
        _fixture.Advance(5_001);
        Assert.Equal((b.Result.MemberId, 3), (c.Result.Leader, Group.MemberCount));
    }

    [Theory, InlineData(false, 1), InlineData(true, 2)]
    public void Sync_deadline_of_a_stable_group_spares_a_member_that_restarted(bool restarts, int remaining)
    {
        var (a, _) = _fixture.CreateStableGroup("g", LongSession());
        _fixture.Join(LongSession(instance: "i"));
        _fixture.Join(LongSession(a));
        _fixture.Sync(Assign("g", a, 2));
        if (restarts)
        {
            _fixture.Join(LongSession(instance: "i"));
        }

        _fixture.Advance(5_001);
        Assert.Equal((remaining, restarts), (Group.MemberCount, Group.State == ClassicState.Stable));
    }

    [Fact]
    public void Assignment_ignores_unknown_members_and_uses_the_last_duplicate()
    {
        var (a, b) = _fixture.CreateTwoMemberGroup(syncs: false);
        Assert.Equal("2"u8.ToArray(), _fixture.Sync(Assign("g", a, 2, (a, "1"), ("unknown", "3"), (a, "2"))).Result.Assignment);
        Assert.Equal([a, b], Group.Recorded!.Members.Select(member => member.MemberId));
    }

    [Fact]
    public void Abandoned_generation_has_no_assignments_even_after_its_commit()
    {
        var (a, _) = _fixture.CreateTwoMemberGroup(syncs: false);
        _fixture.AutoCommit = false;
        var sync = _fixture.Sync(Assign("g", a, 2, (a, "A")));
        Assert.Equal("all"u8.ToArray(), Group.Find(a)!.Assignment);
        _fixture.Join(Request("g"), version: 3);
        _fixture.Commit();
        Assert.Equal((ErrorCode.RebalanceInProgress, ClassicState.PreparingRebalance), (sync.Result.ErrorCode, Group.State));
        Assert.Empty(Group.Find(a)!.Assignment);
    }

    [Fact]
    public void Superseded_assignment_is_not_distributed()
    {
        var (a, b) = _fixture.CreateTwoMemberGroup(syncs: false);
        _fixture.AutoCommit = false;
        var follower = _fixture.Sync(Assign("g", b, 2));
        var first = _fixture.Sync(Assign("g", a, 2, (b, "1")));
        _fixture.Sync(Assign("g", a, 2, (b, "2")));
        Assert.Equal(ErrorCode.RebalanceInProgress, first.Result.ErrorCode);
        _fixture.Commit();
        Assert.Equal("2"u8.ToArray(), follower.Result.Assignment);
    }

    [Fact]
    public void Open_sync_of_a_departed_member_fails_as_unknown()
    {
        var (a, b) = _fixture.CreateTwoMemberGroup(syncs: false);
        var sync = _fixture.Sync(Assign("g", b, 2));
        _fixture.Leave("g", (a, null), (b, null));
        Assert.Equal((ErrorCode.UnknownMemberId, 3), (sync.Result.ErrorCode, Group.Generation));
    }

    [Fact]
    public void Unloading_during_the_assignment_write_leaves_no_timer()
    {
        var (a, _) = _fixture.CreateTwoMemberGroup(syncs: false);
        _fixture.AutoCommit = false;
        var sync = _fixture.Sync(Assign("g", a, 2));
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        Assert.Equal((ErrorCode.NotCoordinator, 0), (sync.Result.ErrorCode, _fixture.Loop.Timers.Count));
    }

    [Fact]
    public void Group_stays_empty_if_that_cannot_be_recorded()
    {
        _fixture.CreateStableGroup("g");
        _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
        _fixture.Advance(10_001);
        Assert.Equal((ClassicState.Empty, 2, 1), (Group.State, Group.Generation, Group.Recorded!.Generation));
    }

    private static JoinGroupRequest LongSession(string member = "", string? instance = null) =>
        Request("g", member, instance, sessionMs: 60_000, rebalanceMs: 5_000);
}

using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.StateMachines;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks session timeouts in classic groups, and the effect of rejected or repeated requests on members.</summary>
public sealed class SessionTests
{
    private readonly GroupFixture _fixture = new();

    [Fact]
    public void Heartbeat_fails_for_another_generation_but_succeeds_while_loading()
    {
        var (a, _) = _fixture.CreateStableGroup("g");
        Assert.Equal(ErrorCode.IllegalGeneration, _fixture.Heartbeat("g", a, 2));
        Assert.Equal(ErrorCode.IllegalGeneration, _fixture.Heartbeat("g", a, 0));
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Run(() => _fixture.Host.BeginLoad(0));
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", a, 1));
    }

    [Fact]
    public void Member_that_never_syncs_expires_after_its_session_timeout()
    {
        _fixture.Join(Request("g", rebalanceMs: 300_000), version: 3);
        _fixture.Advance(9_000);
        Assert.Equal("CompletingRebalance", _fixture.Describe("g").GroupState);
        _fixture.Advance(2_000);
        Assert.Equal("Empty", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Member_awaiting_join_completion_does_not_expire()
    {
        var (a, b) = _fixture.CreateTwoMemberGroup();
        var rejoin = _fixture.Join(Request("g", a));
        for (var i = 0; i < 5; i++)
        {
            _fixture.Advance(5_000);
            Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", b, 2));
        }

        _fixture.Join(Request("g", b));
        Assert.Equal((3, 2), (rejoin.Result.GenerationId, rejoin.Result.Members.Count));
    }

    [Fact]
    public void Leader_session_restarts_when_its_assignment_commits()
    {
        var joined = _fixture.Join(Request("g"), version: 3);
        _fixture.Advance(1);
        var a = joined.Result.MemberId;
        _fixture.AutoCommit = false;
        var sync = _fixture.Sync(Assign("g", a, 1, (a, "A")));
        _fixture.Advance(11_000);
        Assert.False(sync.HasValue);
        _fixture.Commit();
        Assert.Equal(ErrorCode.None, sync.Result.ErrorCode);
        _fixture.AutoCommit = true;
        _fixture.Advance(9_000);
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        _fixture.Advance(2_000);
        Assert.Equal("Empty", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Second_sync_fails_the_first()
    {
        var (_, b) = _fixture.CreateTwoMemberGroup(syncs: false);
        var first = _fixture.Sync(Assign("g", b, 2));
        Assert.False(first.HasValue);
        _fixture.Sync(Assign("g", b, 2));
        Assert.Equal(ErrorCode.RebalanceInProgress, first.Result.ErrorCode);
    }

    [Fact]
    public void Leave_of_an_unknown_member_triggers_no_rebalance()
    {
        _fixture.CreateTwoMemberGroup();
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Leave("g", ("nobody", null)).Members[0].ErrorCode);
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Pending_member_that_leaves_no_longer_delays_the_join()
    {
        var (a, _) = _fixture.CreateStableGroup("g");
        var pending = _fixture.Join(Request("g")).Result.MemberId;
        _fixture.Join(Request("g"), version: 3);
        var rejoin = _fixture.Join(Request("g", a));
        Assert.False(rejoin.HasValue);
        Assert.Equal(ErrorCode.None, _fixture.Leave("g", (pending, null)).Members[0].ErrorCode);
        Assert.Equal(2, rejoin.Result.Members.Count);
    }

    [Fact]
    public void Pending_dynamic_member_id_cannot_be_used_by_a_static_member()
    {
        _fixture.CreateStableGroup("g");
        var pending = _fixture.Join(Request("g")).Result.MemberId;
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Join(Request("g", pending, "i1")).Result.ErrorCode);
        Assert.False(_fixture.Join(Request("g", pending)).HasValue);
    }

    [Fact]
    public void Oversized_group_rejects_excess_members_without_waiting_for_them()
    {
        var (a, b) = _fixture.CreateTwoMemberGroup();
        var fixture = new GroupFixture(
            new GroupConfig { MinSessionTimeoutMs = 1_000, MaxGroupSize = 1 },
            _fixture.Log,
            wallMs: _fixture.WallMs
        );
        Assert.Equal("PreparingRebalance", fixture.Describe("g").GroupState);
        var first = fixture.Join(Request("g", a));
        Assert.False(first.HasValue);
        var rejected = fixture.Join(Request("g", b)).Result;
        Assert.Equal((ErrorCode.GroupMaxSizeReached, ""), (rejected.ErrorCode, rejected.MemberId));
        Assert.Equal((3, 1), (first.Result.GenerationId, first.Result.Members.Count));
    }

    [Fact]
    public void Rejected_pending_member_no_longer_delays_the_join()
    {
        var fixture = new GroupFixture(
            new GroupConfig
            {
                InitialRebalanceDelayMs = 0,
                MinSessionTimeoutMs = 1_000,
                MaxGroupSize = 2,
            }
        );
        var (a, _) = fixture.CreateStableGroup("g");
        var pending = fixture.Join(Request("g")).Result.MemberId;
        fixture.Join(Request("g"), version: 3);
        var rejoin = fixture.Join(Request("g", a));
        Assert.False(rejoin.HasValue);
        Assert.Equal(ErrorCode.GroupMaxSizeReached, fixture.Join(Request("g", pending)).Result.ErrorCode);
        Assert.Equal(2, rejoin.Result.Members.Count);
    }

    [Fact]
    public void Rejoining_static_member_gets_a_new_session()
    {
        _fixture.CreateStableGroup("g", Request("g", instance: "i1"));
        _fixture.Advance(9_000);
        var rejoinedId = _fixture.Join(Request("g", instance: "i1")).Result.MemberId;
        _fixture.Advance(5_000);
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", rejoinedId, 1, "i1"));
    }

    [Fact]
    public void Failed_write_of_a_static_rejoin_leaves_the_member_unchanged()
    {
        var (a, _) = _fixture.CreateStableGroup("g", Request("g", instance: "i1", protocols: ("range", [1])));
        _fixture.Log.Fails = new StateLogAppend(ErrorCode.NotEnoughReplicas, -1);
        _fixture.Join(Request("g", instance: "i1", sessionMs: 1_000, protocols: ("range", [2])));
        _fixture.Log.Fails = null;
        Assert.Equal([1], _fixture.Describe("g").Members.Single().MemberMetadata);
        _fixture.Advance(5_000);
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", a, 1, "i1"));
    }

    [Fact]
    public void Reload_discards_state_that_is_not_in_the_log()
    {
        _fixture.CommitOffset("g", "t", 0, 5);
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Log.Records.Clear();
        _fixture.Log.HighWatermark = 0;
        _fixture.Load();
        Assert.Empty(_fixture.List());
        Assert.Equal(-1, _fixture.Fetch("g", "t", 0).CommittedOffset);
    }
}

using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.StateMachines;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks JoinGroup and SyncGroup against the observed responses of Apache Kafka 4.3.1.</summary>
public sealed class ClassicJoinTests
{
    private readonly GroupFixture _fixture = new();

    [Fact]
    public void New_member_must_rejoin_with_its_assigned_id()
    {
        var first = _fixture.Join(Request("g")).Result;
        Assert.Equal(ErrorCode.MemberIdRequired, first.ErrorCode);
        Assert.Matches("^cl-[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$", first.MemberId);
        Assert.Equal(-1, first.GenerationId);
        Assert.Null(first.ProtocolName);
        Assert.Equal("Empty", _fixture.Describe("g").GroupState);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", first.MemberId, 0));

        var second = _fixture.Join(Request("g", first.MemberId));
        _fixture.Advance(1);
        Assert.Equal((ErrorCode.None, 1), (second.Result.ErrorCode, second.Result.GenerationId));
        Assert.Equal(("range", first.MemberId), (second.Result.ProtocolName, second.Result.Leader));
        Assert.Equal(first.MemberId, Assert.Single(second.Result.Members).MemberId);
        Assert.Equal("CompletingRebalance", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Pending_member_id_expires_if_unused()
    {
        var id = _fixture.Join(Request("g", sessionMs: 2_000)).Result.MemberId;
        _fixture.Advance(2_001);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Join(Request("g", id)).Result.ErrorCode);
    }

    [Fact]
    public void Old_versions_join_immediately_and_get_empty_instead_of_null_protocol()
    {
        var joined = _fixture.Join(Request("g"), version: 3);
        _fixture.Advance(1);
        Assert.Equal(1, joined.Result.GenerationId);
        var rejected = _fixture.Join(Request("g", type: "connect"), version: 3).Result;
        Assert.Equal((ErrorCode.InconsistentGroupProtocol, ""), (rejected.ErrorCode, rejected.ProtocolName));
    }

    [Theory]
    [InlineData("", "", 10_000, ErrorCode.InvalidGroupId)]
    [InlineData("g", "", 999, ErrorCode.InvalidSessionTimeout)]
    [InlineData("g", "", 1_800_001, ErrorCode.InvalidSessionTimeout)]
    [InlineData("g", "abc", 10_000, ErrorCode.UnknownMemberId)]
    public void Invalid_join_is_rejected_without_side_effects(string group, string member, int sessionMs, ErrorCode expected)
    {
        var response = _fixture.Join(Request(group, member, sessionMs: sessionMs)).Result;
        Assert.Equal((expected, member), (response.ErrorCode, response.MemberId));
        Assert.Equal(0, _fixture.Log.EndOffset);
        Assert.Empty(_fixture.List());
    }

    [Theory]
    [InlineData("consumer", "roundrobin")]
    [InlineData("connect", "range")]
    [InlineData("consumer", null)]
    [InlineData("", "range")]
    public void Join_without_a_common_protocol_is_rejected(string type, string? protocol)
    {
        _fixture.CreateStableGroup("g");
        var request = Request("g", type: type, protocols: (protocol ?? "", []));
        if (protocol is null)
        {
            request.Protocols.Clear();
        }

        Assert.Equal(ErrorCode.InconsistentGroupProtocol, _fixture.Join(request).Result.ErrorCode);
    }

    [Fact]
    public void Group_selects_the_protocol_that_most_members_prefer()
    {
        var (a, _) = _fixture.CreateStableGroup("g", Request("g", protocols: [("range", [1]), ("rr", [2])]));
        var b = _fixture.Join(Request("g", protocols: [("rr", [3]), ("range", [4]), ("own", [5])]), version: 3);
        var c = _fixture.Join(Request("g", protocols: [("rr", [6]), ("range", [7])]), version: 3);
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", a, 1));
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Sync(Assign("g", a, 1)).Result.ErrorCode);
        var described = _fixture.Describe("g");
        Assert.Equal(("PreparingRebalance", ""), (described.GroupState, described.ProtocolData));
        Assert.False(b.HasValue);

        var rejoin = _fixture.Join(Request("g", a, protocols: [("range", [1]), ("rr", [2])]));
        Assert.Equal(["rr", "rr", "rr"], new[] { rejoin.Result, b.Result, c.Result }.Select(j => j.ProtocolName));
        Assert.Equal(a, b.Result.Leader);
        Assert.Empty(b.Result.Members);
        Assert.Equal(
            [
                [2],
                [3],
                [6],
            ],
            rejoin.Result.Members.Select(m => m.Metadata)
        );
        Assert.Equal(2, rejoin.Result.GenerationId);
    }

    [Fact]
    public void Followers_wait_for_the_leaders_assignment()
    {
        var (a, b) = Pair();
        var follower = _fixture.Sync(Assign("g", b, 2), version: 3);
        Assert.False(follower.HasValue);
        var leader = _fixture.Sync(Assign("g", a, 2, (a, "A"), (b, "B"), ("stranger", "S"))).Result;
        Assert.Equal("A"u8.ToArray(), leader.Assignment);
        Assert.Equal("B"u8.ToArray(), follower.Result.Assignment);
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        Assert.Equal("range", _fixture.Describe("g").ProtocolData);
        Assert.Equal("B"u8.ToArray(), _fixture.Sync(Assign("g", b, 2), version: 3).Result.Assignment);
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", b, 2));
    }

    [Fact]
    public void Assignment_takes_effect_only_after_commit()
    {
        var (a, b) = Pair();
        _fixture.AutoCommit = false;
        var follower = _fixture.Sync(Assign("g", b, 2));
        var leader = _fixture.Sync(Assign("g", a, 2, (a, "A"), (b, "B")));
        Assert.False(leader.HasValue || follower.HasValue);
        Assert.Equal(ErrorCode.RebalanceInProgress, GetError(_fixture.CommitOffset("g", "t", 0, 1, a, 2)));
        _fixture.Commit();
        Assert.Equal("A"u8.ToArray(), leader.Result.Assignment);
        Assert.Equal("B"u8.ToArray(), follower.Result.Assignment);
    }

    [Fact]
    public void Failed_assignment_write_triggers_a_rebalance()
    {
        var (a, b) = Pair();
        var follower = _fixture.Sync(Assign("g", b, 2));
        _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
        var leader = _fixture.Sync(Assign("g", a, 2, (a, "A"))).Result;
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, leader.ErrorCode);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, follower.Result.ErrorCode);
        _fixture.Log.Fails = null;
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", a, 2));
    }

    [Fact]
    public void Sync_with_wrong_group_member_generation_or_protocol_is_rejected()
    {
        var (a, _) = Pair();
        Assert.Equal(ErrorCode.InvalidGroupId, _fixture.Sync(Assign("", a, 2)).Result.ErrorCode);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Sync(Assign("other", a, 2)).Result.ErrorCode);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Sync(Assign("g", "z", 2)).Result.ErrorCode);
        Assert.Equal(ErrorCode.IllegalGeneration, _fixture.Sync(Assign("g", a, 1)).Result.ErrorCode);
        var mismatched = Assign("g", a, 2);
        mismatched.ProtocolName = "rr";
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, _fixture.Sync(mismatched).Result.ErrorCode);
        mismatched = Assign("g", a, 2);
        mismatched.ProtocolType = "connect";
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, _fixture.Sync(mismatched).Result.ErrorCode);
    }

    [Fact]
    public void Repeated_join_gets_the_same_response_unless_metadata_changed()
    {
        var (a, b) = Pair();
        Assert.Equal(2, _fixture.Join(Request("g", b)).Result.GenerationId);
        Assert.Equal(2, _fixture.Join(Request("g", a)).Result.Members.Count);
        _fixture.Sync(Assign("g", a, 2));
        _fixture.Sync(Assign("g", b, 2));
        var same = _fixture.Join(Request("g", b)).Result;
        Assert.Equal((2, 0), (same.GenerationId, same.Members.Count));

        var changed = _fixture.Join(Request("g", b, protocols: ("range", [9])));
        Assert.False(changed.HasValue);
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", a, 2));
        Assert.Equal(3, _fixture.Join(Request("g", a)).Result.GenerationId);
        Assert.Equal(3, changed.Result.GenerationId);
    }

    [Fact]
    public void Changed_member_metadata_aborts_pending_syncs()
    {
        var (_, b) = Pair();
        var sync = _fixture.Sync(Assign("g", b, 2));
        Assert.False(_fixture.Join(Request("g", b, protocols: ("range", [9]))).HasValue);
        Assert.Equal(ErrorCode.RebalanceInProgress, sync.Result.ErrorCode);
    }

    [Fact]
    public void Leader_rejoin_rebalances_a_stable_group()
    {
        var (a, generation) = _fixture.CreateStableGroup("g");
        Assert.Equal(generation + 1, _fixture.Join(Request("g", a)).Result.GenerationId);
        Assert.Equal("CompletingRebalance", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Leader_that_misses_the_join_deadline_is_removed_and_replaced()
    {
        var (a, _) = _fixture.CreateStableGroup("g", Request("g", sessionMs: 60_000, rebalanceMs: 5_000));
        var b = _fixture.Join(Request("g", sessionMs: 60_000, rebalanceMs: 5_000), version: 3);
        _fixture.Advance(4_999);
        Assert.False(b.HasValue);
        _fixture.Advance(2);
        Assert.Equal((2, b.Result.MemberId), (b.Result.GenerationId, b.Result.Leader));
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", a, 1));
    }

    [Fact]
    public void Member_that_misses_the_sync_deadline_is_removed()
    {
        var (a, b) = Pair(rebalanceMs: 5_000);
        var waiting = _fixture.Sync(Assign("g", b, 2));
        _fixture.Advance(5_001);
        Assert.Equal(ErrorCode.RebalanceInProgress, waiting.Result.ErrorCode);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", a, 2));
        Assert.Equal(3, _fixture.Join(Request("g", b)).Result.GenerationId);
    }

    [Fact]
    public void Session_timeout_removes_the_member_and_records_the_empty_group()
    {
        var (a, _) = _fixture.CreateStableGroup("g", Request("g", sessionMs: 6_000));
        _fixture.Advance(5_000);
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", a, 1));
        _fixture.Advance(5_000);
        Assert.Equal(ErrorCode.None, GetError(_fixture.CommitOffset("g", "t", 0, 1, a, 1)));
        _fixture.Advance(5_999);
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        _fixture.Advance(2);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", a, 1));
        var described = _fixture.Describe("g");
        Assert.Equal(("Empty", "consumer"), (described.GroupState, described.ProtocolType));
        var last = Assert.IsType<Barnabas.Cluster.Groups.Records.GroupMetadataRecord>(_fixture.Log.Records[^1]).Value!;
        Assert.Equal((2, null, null, 0), (last.Generation, last.Protocol, last.Leader, last.Members.Count));
    }

    [Fact]
    public void Members_awaiting_a_response_need_no_heartbeats()
    {
        var (a, _) = _fixture.CreateStableGroup("g", Request("g", sessionMs: 60_000, rebalanceMs: 50_000));
        var rejoin = _fixture.Join(Request("g", a, sessionMs: 60_000, rebalanceMs: 50_000));
        Assert.True(rejoin.HasValue);
        var b = _fixture.Join(Request("g", sessionMs: 6_000, rebalanceMs: 50_000), version: 3);
        _fixture.Advance(30_000);
        Assert.False(b.HasValue);
    }

    [Fact]
    public void Pending_first_join_expires_after_five_minutes()
    {
        _fixture.CreateStableGroup("g", Request("g", sessionMs: 1_800_000, rebalanceMs: 3_000_000));
        var b = _fixture.Join(Request("g", sessionMs: 6_000), version: 3);
        _fixture.Advance(300_001);
        Assert.Equal((ErrorCode.UnknownMemberId, ""), (b.Result.ErrorCode, b.Result.MemberId));
    }

    [Fact]
    public void Pending_member_delays_join_completion()
    {
        var (a, _) = _fixture.CreateStableGroup("g");
        var expected = _fixture.Join(Request("g", sessionMs: 2_000)).Result.MemberId;
        var rejoin = _fixture.Join(Request("g", a));
        Assert.False(rejoin.HasValue);
        var arrival = _fixture.Join(Request("g", expected));
        Assert.Equal((2, 2), (rejoin.Result.GenerationId, rejoin.Result.Members.Count));
        Assert.True(arrival.HasValue);

        _fixture.Join(Request("g", sessionMs: 2_000));
        rejoin = _fixture.Join(Request("g", a, protocols: ("range", [1])));
        var other = _fixture.Join(Request("g", expected));
        Assert.False(rejoin.HasValue);
        _fixture.Advance(2_001);
        Assert.Equal(3, rejoin.Result.GenerationId);
        Assert.True(other.HasValue);
    }

    [Fact]
    public void Second_join_of_a_member_replaces_the_first()
    {
        var (a, b) = Pair();
        var first = _fixture.Join(Request("g", b, protocols: ("range", [1])));
        var second = _fixture.Join(Request("g", b, protocols: ("range", [1])));
        Assert.Equal(ErrorCode.RebalanceInProgress, first.Result.ErrorCode);
        Assert.True(_fixture.Join(Request("g", a)).HasValue);
        Assert.Equal(3, second.Result.GenerationId);
    }

    [Fact]
    public void Initial_rebalance_delay_is_extended_when_members_arrive()
    {
        var fixture = new GroupFixture(new GroupConfig { InitialRebalanceDelayMs = 3_000 });
        var a = fixture.Join(Request("g", rebalanceMs: 7_000), version: 3);
        fixture.Advance(2_000);
        var b = fixture.Join(Request("g", rebalanceMs: 7_000), version: 3);
        fixture.Advance(3_999);
        Assert.False(a.HasValue);
        fixture.Advance(2);
        Assert.Equal(a.Result.MemberId, b.Result.Leader);
        Assert.Equal(2, a.Result.Members.Count);
    }

    [Fact]
    public void Initial_rebalance_delay_is_capped_by_the_rebalance_timeout()
    {
        var fixture = new GroupFixture(new GroupConfig { InitialRebalanceDelayMs = 3_000 });
        var joins = new List<Awaited<JoinGroupResponse>>();
        for (var i = 0; i < 9; i++)
        {
            joins.Add(fixture.Join(Request("g", rebalanceMs: 7_000), version: 3));
            fixture.Advance(1_000);
        }

        Assert.Equal(7, joins[0].Result.Members.Count);
        Assert.Equal(1, joins[0].Result.GenerationId);
    }

    [Fact]
    public void Full_group_rejects_new_members()
    {
        var fixture = new GroupFixture(new GroupConfig { InitialRebalanceDelayMs = 100, MaxGroupSize = 2 });
        var a = fixture.Join(Request("g"), version: 3);
        var b = fixture.Join(Request("g"), version: 3);
        var c = fixture.Join(Request("g"), version: 3);
        fixture.Advance(201);
        Assert.Equal(2, a.Result.Members.Count);
        Assert.True(b.HasValue);
        Assert.Equal((ErrorCode.GroupMaxSizeReached, ""), (c.Result.ErrorCode, c.Result.MemberId));
        Assert.Equal(ErrorCode.GroupMaxSizeReached, fixture.Join(Request("g")).Result.ErrorCode);
        Assert.Equal(1, fixture.Join(Request("g", b.Result.MemberId)).Result.GenerationId);
    }

    [Fact]
    public void Losing_leadership_fails_all_pending_requests()
    {
        var (a, b) = Pair();
        var sync = _fixture.Sync(Assign("g", b, 2));
        _fixture.CreateStableGroup("h");
        var join = _fixture.Join(Request("h"), version: 3);
        Assert.False(join.HasValue);
        _fixture.Unload(ErrorCode.NotCoordinator);
        Assert.Equal(ErrorCode.NotCoordinator, sync.Result.ErrorCode);
        Assert.Equal(ErrorCode.NotCoordinator, join.Result.ErrorCode);
        Assert.Equal(ErrorCode.NotCoordinator, _fixture.Heartbeat("g", a, 2));
        _fixture.Load();
        Assert.Equal("Stable", _fixture.Describe("h").GroupState);
    }

    [Fact]
    public void Loaded_group_resumes_from_its_last_record()
    {
        var (a, b) = Pair();
        _fixture.Sync(Assign("g", a, 2, (a, "A"), (b, "B")));
        _fixture.Sync(Assign("g", b, 2));
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Load();
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", a, 2));
        Assert.Equal("B"u8.ToArray(), _fixture.Sync(Assign("g", b, 2)).Result.Assignment);
        _fixture.Advance(9_000);
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", a, 2));
        _fixture.Advance(1_001);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", b, 2));
    }

    private (string Leader, string Follower) Pair(int rebalanceMs = 30_000)
    {
        var (a, _) = _fixture.CreateStableGroup("g", Request("g", rebalanceMs: rebalanceMs));
        var joined = _fixture.Join(Request("g", rebalanceMs: rebalanceMs), version: 3);
        Assert.True(_fixture.Join(Request("g", a, rebalanceMs: rebalanceMs)).HasValue);
        return (a, joined.Result.MemberId);
    }
}

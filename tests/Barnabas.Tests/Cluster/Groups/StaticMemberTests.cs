using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks static membership against the observed responses of Apache Kafka 4.3.1.</summary>
public sealed class StaticMemberTests
{
    private readonly GroupFixture _fixture = new();

    [Fact]
    public void Static_member_joins_immediately_with_an_id_derived_from_its_instance_id()
    {
        var joined = _fixture.Join(Request("g", instance: "i1"));
        _fixture.Advance(1);
        Assert.StartsWith("i1-", joined.Result.MemberId, StringComparison.Ordinal);
        Assert.Equal("i1", joined.Result.Members[0].GroupInstanceId);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Join(Request("h", "junk", "i1")).Result.ErrorCode);
    }

    [Fact]
    public void Rejoining_leader_keeps_its_assignment_and_fences_its_old_id()
    {
        var (a, b) = Pair();
        var rejoined = _fixture.Join(Request("g", instance: "i1")).Result;
        Assert.NotEqual(a, rejoined.MemberId);
        Assert.Equal(
            (2, true, rejoined.MemberId, 2),
            (rejoined.GenerationId, rejoined.SkipAssignment, rejoined.Leader, rejoined.Members.Count)
        );
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        Assert.Equal(ErrorCode.FencedInstanceId, _fixture.Heartbeat("g", a, 2, "i1"));
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", a, 2));
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", rejoined.MemberId, 2, "i1"));
        Assert.Equal("A"u8.ToArray(), _fixture.Sync(Assign("g", rejoined.MemberId, 2)).Result.Assignment);
        var record = Assert.IsType<GroupMetadataRecord>(_fixture.Log.Records[^1]).Value!;
        Assert.Equal(new[] { b, rejoined.MemberId }.Order(), record.Members.Select(m => m.MemberId).Order());
        Assert.Equal(rejoined.MemberId, record.Leader);
    }

    [Fact]
    public void Rejoining_leader_with_an_old_version_is_not_reported_as_leader()
    {
        var (a, _) = Pair();
        var rejoined = _fixture.Join(Request("g", instance: "i1"), version: 5).Result;
        Assert.Equal((a, 0, false, 2), (rejoined.Leader, rejoined.Members.Count, rejoined.SkipAssignment, rejoined.GenerationId));
    }

    [Fact]
    public void Rejoining_follower_triggers_no_rebalance_even_with_new_metadata()
    {
        var (a, _) = Pair();
        var rejoined = _fixture.Join(Request("g", instance: "i2", protocols: ("range", [5]))).Result;
        Assert.Equal((2, false, a, 0), (rejoined.GenerationId, rejoined.SkipAssignment, rejoined.Leader, rejoined.Members.Count));
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Rejoin_that_changes_the_protocol_triggers_a_rebalance()
    {
        var (a, _) = _fixture.CreateStableGroup("g", Request("g", instance: "i1", protocols: [("range", []), ("rr", [])]));
        var rejoined = _fixture.Join(Request("g", instance: "i1", protocols: ("rr", [])));
        Assert.Equal((2, "rr"), (rejoined.Result.GenerationId, rejoined.Result.ProtocolName));
        Assert.NotEqual(a, rejoined.Result.MemberId);
    }

    [Fact]
    public void Rejoin_before_assignment_rebalances_and_fences_the_pending_sync()
    {
        var (a, b) = Pair(sync: false);
        var sync = _fixture.Sync(Assign("g", b, 2));
        var rejoined = _fixture.Join(Request("g", instance: "i2"));
        Assert.Equal(ErrorCode.FencedInstanceId, sync.Result.ErrorCode);
        Assert.False(rejoined.HasValue);
        Assert.Equal(3, _fixture.Join(Request("g", a, "i1")).Result.GenerationId);
        Assert.Equal(3, rejoined.Result.GenerationId);
    }

    [Fact]
    public void Older_of_two_pending_joins_with_one_instance_id_is_fenced()
    {
        var (a, b) = Pair();
        var first = _fixture.Join(Request("g", instance: "i3"));
        var second = _fixture.Join(Request("g", instance: "i3"));
        Assert.Equal(ErrorCode.FencedInstanceId, first.Result.ErrorCode);
        _fixture.Join(Request("g", a, "i1"));
        _fixture.Join(Request("g", b, "i2"));
        Assert.Equal(3, second.Result.GenerationId);
        Assert.Equal(ErrorCode.FencedInstanceId, _fixture.Join(Request("g", "nonsense", "i1")).Result.ErrorCode);
    }

    [Fact]
    public void Failed_write_restores_the_old_member_id()
    {
        var (a, _) = Pair();
        _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, _fixture.Join(Request("g", instance: "i1")).Result.ErrorCode);
        _fixture.Log.Fails = null;
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", a, 2, "i1"));
    }

    [Fact]
    public void Rejoin_superseded_before_its_commit_is_fenced()
    {
        Pair();
        _fixture.AutoCommit = false;
        var first = _fixture.Join(Request("g", instance: "i2"));
        var second = _fixture.Join(Request("g", instance: "i2"));
        Assert.False(first.HasValue);
        _fixture.Commit();
        Assert.Equal(ErrorCode.FencedInstanceId, first.Result.ErrorCode);
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", second.Result.MemberId, 2, "i2"));
    }

    [Fact]
    public void Static_member_stays_in_the_group_if_it_misses_a_rebalance()
    {
        var (a, b) = Pair(sessionMs: 60_000, rebalanceMs: 5_000);
        var rejoin = _fixture.Join(Request("g", a, "i1", sessionMs: 60_000, rebalanceMs: 5_000));
        Assert.False(rejoin.HasValue);
        _fixture.Advance(5_001);
        Assert.Equal(2, rejoin.Result.Members.Count);

        // No member rejoins this time, so the rebalance continues until one does.
        var changed = _fixture.Join(Request("g", b, "i2", sessionMs: 60_000, rebalanceMs: 5_000, protocols: ("range", [1])));
        Assert.Equal(ErrorCode.None, _fixture.Leave("g", (changed.HasValue ? "" : b, "i2")).Members[0].ErrorCode);
        _fixture.Advance(20_000);
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
        Assert.Equal(4, _fixture.Join(Request("g", a, "i1")).Result.GenerationId);
    }

    [Fact]
    public void Static_members_can_be_removed_by_instance_id()
    {
        var (a, b) = Pair();
        var left = _fixture.Leave("g", ("", "i2"), ("", "i9"), ("bad", "i1"), (a, "i9"));
        Assert.Equal(
            [ErrorCode.None, ErrorCode.UnknownMemberId, ErrorCode.FencedInstanceId, ErrorCode.UnknownMemberId],
            left.Members.Select(m => m.ErrorCode)
        );
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", b, 2, "i2"));
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
        Assert.Equal(ErrorCode.None, _fixture.Leave("g", ("", "i1")).Members[0].ErrorCode);
        Assert.Equal("Empty", _fixture.Describe("g").GroupState);
    }

    private (string Leader, string Follower) Pair(bool sync = true, int sessionMs = 10_000, int rebalanceMs = 30_000)
    {
        var (a, _) = _fixture.CreateStableGroup("g", Request("g", instance: "i1", sessionMs: sessionMs, rebalanceMs: rebalanceMs));
        var joined = _fixture.Join(Request("g", instance: "i2", sessionMs: sessionMs, rebalanceMs: rebalanceMs));
        _fixture.Join(Request("g", a, "i1", sessionMs: sessionMs, rebalanceMs: rebalanceMs));
        var b = joined.Result.MemberId;
        if (sync)
        {
            _fixture.Sync(Assign("g", a, 2, (a, "A"), (b, "B")));
            _fixture.Sync(Assign("g", b, 2));
        }

        return (a, b);
    }
}

using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;
using Xunit;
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
        Assert.StartsWith("i1-", joined.Now.MemberId, StringComparison.Ordinal);
        Assert.Equal("i1", joined.Now.Members[0].GroupInstanceId);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Join(Request("h", "junk", "i1")).Now.ErrorCode);
    }

    [Fact]
    public void Rejoining_leader_keeps_its_assignment_and_fences_its_old_id()
    {
        var (a, b) = Pair();
        var back = _fixture.Join(Request("g", instance: "i1")).Now;
        Assert.NotEqual(a, back.MemberId);
        Assert.Equal((2, true, back.MemberId, 2), (back.GenerationId, back.SkipAssignment, back.Leader, back.Members.Count));
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
        Assert.Equal(ErrorCode.FencedInstanceId, _fixture.Heartbeat("g", a, 2, "i1"));
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", a, 2));
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", back.MemberId, 2, "i1"));
        Assert.Equal("A"u8.ToArray(), _fixture.Sync(Assign("g", back.MemberId, 2)).Now.Assignment);
        var record = Assert.IsType<GroupMetadataRecord>(_fixture.Log.Records[^1]).Value!;
        Assert.Equal(new[] { b, back.MemberId }.Order(), record.Members.Select(m => m.MemberId).Order());
        Assert.Equal(back.MemberId, record.Leader);
    }

    [Fact]
    public void Rejoining_leader_with_an_old_version_is_not_reported_as_leader()
    {
        var (a, _) = Pair();
        var back = _fixture.Join(Request("g", instance: "i1"), version: 5).Now;
        Assert.Equal((a, 0, false, 2), (back.Leader, back.Members.Count, back.SkipAssignment, back.GenerationId));
    }

    [Fact]
    public void Rejoining_follower_triggers_no_rebalance_even_with_new_metadata()
    {
        var (a, _) = Pair();
        var back = _fixture.Join(Request("g", instance: "i2", protocols: ("range", [5]))).Now;
        Assert.Equal((2, false, a, 0), (back.GenerationId, back.SkipAssignment, back.Leader, back.Members.Count));
        Assert.Equal("Stable", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Rejoin_that_changes_the_protocol_triggers_a_rebalance()
    {
        var (a, _) = _fixture.Stable("g", Request("g", instance: "i1", protocols: [("range", []), ("rr", [])]));
        var back = _fixture.Join(Request("g", instance: "i1", protocols: ("rr", [])));
        Assert.Equal((2, "rr"), (back.Now.GenerationId, back.Now.ProtocolName));
        Assert.NotEqual(a, back.Now.MemberId);
    }

    [Fact]
    public void Rejoin_before_assignment_rebalances_and_fences_the_pending_sync()
    {
        var (a, b) = Pair(sync: false);
        var sync = _fixture.Sync(Assign("g", b, 2));
        var back = _fixture.Join(Request("g", instance: "i2"));
        Assert.Equal(ErrorCode.FencedInstanceId, sync.Now.ErrorCode);
        Assert.False(back.IsThere);
        Assert.Equal(3, _fixture.Join(Request("g", a, "i1")).Now.GenerationId);
        Assert.Equal(3, back.Now.GenerationId);
    }

    [Fact]
    public void Older_of_two_pending_joins_with_one_instance_id_is_fenced()
    {
        var (a, b) = Pair();
        var first = _fixture.Join(Request("g", instance: "i3"));
        var second = _fixture.Join(Request("g", instance: "i3"));
        Assert.Equal(ErrorCode.FencedInstanceId, first.Now.ErrorCode);
        _fixture.Join(Request("g", a, "i1"));
        _fixture.Join(Request("g", b, "i2"));
        Assert.Equal(3, second.Now.GenerationId);
        Assert.Equal(ErrorCode.FencedInstanceId, _fixture.Join(Request("g", "nonsense", "i1")).Now.ErrorCode);
    }

    [Fact]
    public void Failed_write_restores_the_old_member_id()
    {
        var (a, _) = Pair();
        _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, _fixture.Join(Request("g", instance: "i1")).Now.ErrorCode);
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
        Assert.False(first.IsThere);
        _fixture.Commit();
        Assert.Equal(ErrorCode.FencedInstanceId, first.Now.ErrorCode);
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", second.Now.MemberId, 2, "i2"));
    }

    [Fact]
    public void Static_member_stays_in_the_group_if_it_misses_a_rebalance()
    {
        var (a, b) = Pair(sessionMs: 60_000, rebalanceMs: 5_000);
        var again = _fixture.Join(Request("g", a, "i1", sessionMs: 60_000, rebalanceMs: 5_000));
        Assert.False(again.IsThere);
        _fixture.Advance(5_001);
        Assert.Equal(2, again.Now.Members.Count);

        // No member rejoins this time, so the rebalance continues until one does.
        var changed = _fixture.Join(Request("g", b, "i2", sessionMs: 60_000, rebalanceMs: 5_000, protocols: ("range", [1])));
        Assert.Equal(ErrorCode.None, _fixture.Leave("g", (changed.IsThere ? "" : b, "i2")).Members[0].ErrorCode);
        _fixture.Advance(20_000);
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
        Assert.Equal(4, _fixture.Join(Request("g", a, "i1")).Now.GenerationId);
    }

    [Fact]
    public void Static_members_can_be_removed_by_instance_id()
    {
        var (a, b) = Pair();
        var left = _fixture.Leave("g", ("", "i2"), ("", "i9"), ("bad", "i1"), (a, "i9"));
        Assert.Equal(
            [ErrorCode.None, ErrorCode.UnknownMemberId, ErrorCode.FencedInstanceId, ErrorCode.UnknownMemberId],
            left.Members.Select(m => m.ErrorCode));
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", b, 2, "i2"));
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
        Assert.Equal(ErrorCode.None, _fixture.Leave("g", ("", "i1")).Members[0].ErrorCode);
        Assert.Equal("Empty", _fixture.Describe("g").GroupState);
    }

    private (string Leader, string Follower) Pair(bool sync = true, int sessionMs = 10_000, int rebalanceMs = 30_000)
    {
        var (a, _) = _fixture.Stable("g", Request("g", instance: "i1", sessionMs: sessionMs, rebalanceMs: rebalanceMs));
        var joined = _fixture.Join(Request("g", instance: "i2", sessionMs: sessionMs, rebalanceMs: rebalanceMs));
        _fixture.Join(Request("g", a, "i1", sessionMs: sessionMs, rebalanceMs: rebalanceMs));
        var b = joined.Now.MemberId;
        if (sync)
        {
            _fixture.Sync(Assign("g", a, 2, (a, "A"), (b, "B")));
            _fixture.Sync(Assign("g", b, 2));
        }

        return (a, b);
    }
}

using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Migration;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using static Barnabas.Tests.Cluster.Groups.ConsumerFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks when groups do not migrate between protocols, and which members a mixed group rejects.</summary>
public sealed class MigrationGuardTests
{
    private readonly GroupFixture _fixture = new() { Image = Topics(("a", 4)) };

    [Theory]
    [InlineData("connect", false)]
    [InlineData("consumer", true)]
    public void Group_with_unparsable_subscriptions_is_not_upgraded(string type, bool isGarbage)
    {
        var (m, _) = _fixture.CreateStableGroup(
            "g",
            GroupFixture.Request("g", type: type, protocols: ("range", isGarbage ? [0xFF] : GroupFixture.Topics("a")))
        );
        Assert.StartsWith("GroupIdNotFound", _fixture.JoinConsumerGroup("g", "c1", "a").Summarize());
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", m, 1));
    }

    [Fact]
    public void Size_limit_blocks_upgrades_and_classic_joins()
    {
        var config = new GroupConfig
        {
            InitialRebalanceDelayMs = 0,
            MinSessionTimeoutMs = 1_000,
            Consumer = new ConsumerGroupConfig { MaxGroupSize = 1 },
        };
        var fixture = new GroupFixture(config) { Image = _fixture.Image };
        fixture.CreateStableGroup("one");
        Assert.StartsWith("GroupMaxSizeReached", fixture.JoinConsumerGroup("one", "c1", "a").Summarize());
        Assert.NotNull(fixture.Coordinator.FindClassic("one"));
        fixture.CreateTwoMemberGroup();
        Assert.StartsWith("GroupIdNotFound", fixture.JoinConsumerGroup("g", "c1", "a").Summarize());
        fixture.JoinConsumerGroup("full", "c1", "a");
        Assert.Equal(ErrorCode.GroupMaxSizeReached, fixture.Join(Subscribe("full", "")).Result.ErrorCode);
    }

    [Fact]
    public void Upgrade_fails_pending_joins_and_syncs_and_cancels_classic_timers()
    {
        var (a, _) = _fixture.CreateStableGroup("g", Subscribe("g", ""));
        var joining = _fixture.Join(Subscribe("g", ""), version: 3);
        Assert.False(joining.HasValue);
        _fixture.Join(Subscribe("g", "")); // This creates a pending member.
        _fixture.JoinConsumerGroup("g", "c1", "a");
        Assert.Equal(ErrorCode.RebalanceInProgress, joining.Result.ErrorCode);

        var (b, _) = _fixture.CreateStableGroup("h", Subscribe("h", ""));
        var joined = _fixture.Join(Subscribe("h", ""), version: 3);
        _fixture.Join(Subscribe("h", b));
        var syncing = _fixture.Sync(GroupFixture.Assign("h", joined.Result.MemberId, 2));
        Assert.False(syncing.HasValue);
        _fixture.JoinConsumerGroup("h", "c1", "a");
        Assert.Equal(ErrorCode.RebalanceInProgress, syncing.Result.ErrorCode);

        // There is one offset expiry timer, and each group has three members.
        var timers = _fixture.Loop.Timers.Count;
        Assert.Equal(1 + 3 + 3, timers);
        for (var i = 0; i < 7; i++)
        {
            _fixture.Advance(5_000);
            _fixture.ConsumerHeartbeat(
                "g",
                "c1",
                _fixture.DescribeConsumerGroup("g").Members.Single(m => m.MemberId == "c1").MemberEpoch,
                null
            );
        }

        Assert.All(_fixture.List().Where(group => group.GroupId == "g"), group => Assert.Equal("consumer", group.GroupType));
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", a, 1));
    }

    [Fact]
    public void Upgrade_keeps_assignments_of_the_previous_generation_until_revoked()
    {
        var joined = _fixture.Join(Subscribe("g", ""), version: 3);
        _fixture.Advance(1);
        var m = joined.Result.MemberId;
        _fixture.Sync(CreateFullAssignment(m));
        _fixture.Join(Subscribe("g", ""), version: 3);
        _fixture.Join(Subscribe("g", m));
        Assert.Equal("CompletingRebalance", _fixture.Describe("g").GroupState);
        _fixture.JoinConsumerGroup("g", "c1", "a");
        Assert.NotEmpty(_fixture.DescribeConsumerGroup("g").Members.Single(member => member.MemberId == m).Assignment.TopicPartitions);
    }

    [Fact]
    public void Silent_classic_member_expires_after_an_upgrade()
    {
        var (m, _) = _fixture.CreateStableGroup("g", Subscribe("g", ""));
        _fixture.JoinConsumerGroup("g", "c1", "a");
        _fixture.Advance(9_000);
        Assert.Equal(2, _fixture.DescribeConsumerGroup("g").Members.Count);
        _fixture.Advance(2_000);
        Assert.Equal("c1", _fixture.DescribeConsumerGroup("g").Members.Single().MemberId);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", m, 1));
    }

    [Fact]
    public void New_coordinator_uses_the_session_timeout_of_a_classic_member()
    {
        CreateMixedGroup();
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Load();
        _fixture.Advance(11_000);
        Assert.Equal("c1", _fixture.DescribeConsumerGroup("g").Members.Single().MemberId);
    }

    [Fact]
    public void Downgrade_starts_session_timers()
    {
        CreateMixedGroup();
        _fixture.ConsumerHeartbeat("g", "c1", -1, null);
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
        _fixture.Advance(11_000);
        Assert.Equal("Empty", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Rejoin_timeout_applies_only_to_a_member_that_must_rejoin_in_that_epoch()
    {
        var m = CreateMixedGroup();
        var epoch = _fixture.DescribeConsumerGroup("g").Members.Single(entry => entry.MemberId == m).MemberEpoch;
        Settle(m, epoch);
        _fixture.Submit(new ExpireRejoinOperation("g", m, epoch));
        _fixture.Advance(1_000);
        _fixture.JoinConsumerGroup("g", "c2", "a");
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", m, epoch));
        _fixture.Submit(new ExpireRejoinOperation("g", m, epoch - 1));
        Assert.Equal(3, _fixture.DescribeConsumerGroup("g").Members.Count);

        // The member is asked to rejoin again, which restarts its timeout.
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", m, epoch));
        Assert.Equal(1 + 3 + 1, _fixture.Loop.Timers.Count);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Rejoin_timer_is_canceled_when_the_member_leaves_or_the_coordinator_unloads(bool isMember)
    {
        var idle = _fixture.Loop.Timers.Count;
        var m = CreateMixedGroup();
        var epoch = _fixture.DescribeConsumerGroup("g").Members.Single(entry => entry.MemberId == m).MemberEpoch;
        Settle(m, epoch);
        _fixture.Advance(1_000);
        _fixture.JoinConsumerGroup("g", "c2", "a");
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", m, epoch));
        Assert.Equal(idle + 3 + 1, _fixture.Loop.Timers.Count);
        if (isMember)
        {
            _fixture.Leave("g", (m, null));
            Assert.Equal(idle + 2, _fixture.Loop.Timers.Count);
        }
        else
        {
            _fixture.Unload(ErrorCode.NotCoordinator);
            Assert.Equal(0, _fixture.Loop.Timers.Count);
        }
    }

    [Fact]
    public void Failed_removal_after_a_rejoin_timeout_is_retried()
    {
        var m = CreateMixedGroup();
        var epoch = _fixture.DescribeConsumerGroup("g").Members.Single(entry => entry.MemberId == m).MemberEpoch;
        Settle(m, epoch);
        _fixture.Advance(1_000);
        _fixture.JoinConsumerGroup("g", "c2", "a");
        KeepAlive(m, epoch, seconds: 28);
        _fixture.Log.Fails = new StateLogAppend(ErrorCode.NotEnoughReplicas, -1);
        KeepAlive(m, epoch, seconds: 4);
        _fixture.Log.Fails = null;
        KeepAlive(m, epoch, seconds: 2);
        Assert.DoesNotContain(_fixture.DescribeConsumerGroup("g").Members, entry => entry.MemberId == m);
    }

    [Fact]
    public void Rejoining_restarts_the_rejoin_timeout()
    {
        var joined = _fixture.Join(Subscribe("g", ""), version: 3);
        _fixture.Advance(1);
        var m = joined.Result.MemberId;
        _fixture.Sync(CreateFullAssignment(m));
        _fixture.JoinConsumerGroup("g", "c1", "a");
        KeepAlive(m, 1, seconds: 20);
        Assert.Equal(1, _fixture.Join(Subscribe("g", m, 0, 1, 2, 3)).Result.GenerationId);
        KeepAlive(m, 1, seconds: 20);
        Assert.Contains(_fixture.DescribeConsumerGroup("g").Members, entry => entry.MemberId == m);
    }

    [Fact]
    public void Classic_requests_require_the_matching_classic_member_and_protocol()
    {
        _fixture.JoinConsumerGroup("g", "c1", "a");
        _fixture.Join(Subscribe("g", "", instance: "i1"));
        var m = _fixture.DescribeConsumerGroup("g").Members.Single(entry => entry.InstanceId == "i1").MemberId;
        var epoch = _fixture.DescribeConsumerGroup("g").Members.Single(entry => entry.InstanceId == "i1").MemberEpoch;
        Assert.Equal(ErrorCode.FencedInstanceId, _fixture.Heartbeat("g", "c1", 2, "i1"));
        Assert.Equal(ErrorCode.FencedInstanceId, _fixture.Join(Subscribe("g", "c1", instance: "i1")).Result.ErrorCode);
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Join(Subscribe("g", "c1", instance: "i2")).Result.ErrorCode);
        Assert.Equal(ErrorCode.FencedInstanceId, _fixture.Leave("g", ("c1", "i1")).Members[0].ErrorCode);
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, _fixture.Join(Subscribe("g", "x", protocol: "other")).Result.ErrorCode);
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, Sync(m, epoch, "connect", "range"));
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, Sync(m, epoch, "consumer", "other"));
        Assert.Equal(ErrorCode.None, Sync(m, epoch, "consumer", "range"));
        Assert.Equal(2, _fixture.DescribeConsumerGroup("g").Members.Count);
    }

    [Fact]
    public void Sync_restarts_the_session()
    {
        var m = CreateMixedGroup();
        var epoch = _fixture.DescribeConsumerGroup("g").Members.Single(entry => entry.MemberId == m).MemberEpoch;
        _fixture.Advance(6_000);
        Assert.Equal(ErrorCode.None, Sync(m, epoch, "consumer", "range"));
        _fixture.Advance(6_000);
        Assert.Contains(_fixture.DescribeConsumerGroup("g").Members, entry => entry.MemberId == m);
    }

    private ErrorCode Sync(string member, int generation, string type, string protocol)
    {
        var request = GroupFixture.Assign("g", member, generation);
        (request.ProtocolType, request.ProtocolName) = (type, protocol);
        return _fixture.Sync(request).Result.ErrorCode;
    }

    /// <summary>Creates a group with consumer protocol member c1 and one classic member, and returns the classic member's ID.</summary>
    private string CreateMixedGroup()
    {
        _fixture.JoinConsumerGroup("g", "c1", "a");
        _fixture.Advance(1_000);
        var m = _fixture.Join(Subscribe("g", "")).Result.MemberId;
        Assert.Equal(ErrorCode.None, _fixture.Join(Subscribe("g", m)).Result.ErrorCode);
        return m;
    }

    /// <summary>Completes the reconciliation of all members.</summary>
    private void Settle(string m, int epoch)
    {
        _fixture.ConsumerHeartbeat("g", "c1", 2, null);
        _fixture.ConsumerHeartbeat("g", "c1", 2, ("a", [0, 1]));
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", m, epoch));
        _fixture.Join(Subscribe("g", m));
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", m, epoch));
    }

    private void KeepAlive(string m, int epoch, int seconds)
    {
        for (var i = 0; i < seconds; i++)
        {
            _fixture.Advance(1_000);
            _fixture.Heartbeat("g", m, epoch);
        }
    }

    private static SyncGroupRequest CreateFullAssignment(string member)
    {
        using var writer = new ByteWriter();
        writer.WriteInt16(3);
        new ConsumerProtocolAssignment { AssignedPartitions = [new() { Topic = "a", Partitions = [0, 1, 2, 3] }] }.Write(writer, 3);
        var sync = GroupFixture.Assign("g", member, 1);
        sync.Assignments.Add(new() { MemberId = member, Assignment = writer.Written.ToArray() });
        return sync;
    }

    private static JoinGroupRequest Subscribe(string group, string member, params int[] owned) =>
        Subscribe(group, member, null, "range", owned);

    private static JoinGroupRequest Subscribe(
        string group,
        string member,
        string? instance = null,
        string protocol = "range",
        int[]? owned = null
    )
    {
        using var writer = new ByteWriter();
        writer.WriteInt16(3);
        var subscription = new ConsumerProtocolSubscription { Topics = ["a"] };
        if (owned is { Length: > 0 })
        {
            subscription.OwnedPartitions.Add(new() { Topic = "a", Partitions = [.. owned] });
        }

        subscription.Write(writer, 3);
        return GroupFixture.Request(group, member, instance, protocols: (protocol, writer.Written.ToArray()));
    }
}

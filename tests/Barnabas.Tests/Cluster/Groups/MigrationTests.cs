using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Messages;
using static Barnabas.Tests.Cluster.Groups.ConsumerFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks online migration between protocols step by step against the responses of Kafka 4.3.1 to the same requests.</summary>
public sealed class MigrationTests
{
    private readonly GroupFixture _fixture = new() { Image = Topics(("a", 4)) };

    [Fact]
    public void Classic_member_in_a_consumer_group_reconciles_by_rejoining()
    {
        _fixture.JoinConsumerGroup("g", "c1", "a");
        _fixture.Advance(1_000);
        var firstJoin = _fixture.Join(Subscribe(""));
        Assert.Equal(ErrorCode.MemberIdRequired, firstJoin.Result.ErrorCode);
        var m = firstJoin.Result.MemberId;
        var joined = _fixture.Join(Subscribe(m)).Result;
        Assert.Equal((ErrorCode.None, 3, "", "range"), (joined.ErrorCode, joined.GenerationId, joined.Leader, joined.ProtocolName));
        Assert.Equal("", Sync(m, 3));
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", m, 3));
        Assert.Equal("2 [a 0 1]", _fixture.ConsumerHeartbeat("g", "c1", 2, null).Summarize("a"));
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", m, 3));
        Assert.Equal("3", _fixture.ConsumerHeartbeat("g", "c1", 2, ("a", [0, 1])).Summarize());
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", m, 3));
        Assert.Equal(3, _fixture.Join(Subscribe(m, generation: 3)).Result.GenerationId);
        Assert.Equal("a 2 3", Sync(m, 3));
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", m, 3));
        Assert.Equal(
            [(sbyte)1, (sbyte)0],
            _fixture.DescribeConsumerGroup("g").Members.OrderByDescending(x => x.MemberType).Select(x => x.MemberType)
        );
        Assert.Equal(ErrorCode.None, GroupFixture.GetError(_fixture.CommitOffset("g", "a", 2, 5, m, 3)));
        Assert.Equal(ErrorCode.IllegalGeneration, GroupFixture.GetError(_fixture.CommitOffset("g", "a", 2, 5, m, 2)));
        Assert.Equal(ErrorCode.IllegalGeneration, _fixture.Heartbeat("g", m, 2));
        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Heartbeat("g", "c1", 3));
        Reload();
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", m, 3));
    }

    [Fact]
    public void Group_is_downgraded_when_its_last_consumer_protocol_member_leaves()
    {
        Classic_member_in_a_consumer_group_reconciles_by_rejoining();
        var m = _fixture.DescribeConsumerGroup("g").Members.Single(member => member.MemberType == 0).MemberId;
        Assert.Equal("-1", _fixture.ConsumerHeartbeat("g", "c1", -1, null).Summarize());
        Assert.Equal("Group g is not a consumer group.", _fixture.DescribeConsumerGroup("g").ErrorMessage);
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", m, 3));
        var joined = _fixture.Join(Subscribe(m, generation: 3, 2, 3));
        Assert.Equal((4, m), (joined.Result.GenerationId, joined.Result.Leader));
        Assert.Equal(5, _fixture.Fetch("g", "a", 2).CommittedOffset);
        _fixture.Advance(30_000);
        Assert.Equal("Empty", _fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Upgrade_keeps_members_and_assignments()
    {
        var m = CreateClassicGroup();
        Assert.Equal("2 []", _fixture.JoinConsumerGroup("g", "c1", "a").Summarize());
        Assert.Equal(
            (2, 2, 2),
            (
                _fixture.DescribeConsumerGroup("g").GroupEpoch,
                _fixture.DescribeConsumerGroup("g").AssignmentEpoch,
                _fixture.DescribeConsumerGroup("g").Members.Count
            )
        );
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", m, 1));
        Assert.Equal(1, _fixture.Join(Subscribe(m, generation: 1, 0, 1, 2, 3)).Result.GenerationId);
        Assert.Equal("a 0 1", Sync(m, 1));
        Assert.Equal(ErrorCode.RebalanceInProgress, _fixture.Heartbeat("g", m, 1));
        Assert.Equal("2", _fixture.ConsumerHeartbeat("g", "c1", 2, null).Summarize());
        Assert.Equal(2, _fixture.Join(Subscribe(m, generation: 1, 0, 1)).Result.GenerationId);
        Assert.Equal("a 0 1", Sync(m, 2));
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", m, 2));
        Assert.Equal("2 [a 2 3]", _fixture.ConsumerHeartbeat("g", "c1", 2, null).Summarize("a"));
        Assert.Equal("Stable", _fixture.DescribeConsumerGroup("g").GroupState);
        Reload();
        Assert.Equal(ErrorCode.None, _fixture.Leave("g", (m, null)).Members[0].ErrorCode);
        Assert.Equal("c1", _fixture.DescribeConsumerGroup("g").Members.Single().MemberId);
    }

    [Fact]
    public void Upgrade_during_a_rebalance_keeps_assignments_until_revoked()
    {
        var m = CreateClassicGroup();
        _fixture.Join(Subscribe(""), version: 3);
        Assert.Equal("PreparingRebalance", _fixture.Describe("g").GroupState);
        Assert.Equal("2 []", _fixture.JoinConsumerGroup("g", "c1", "a").Summarize());
        var owned = _fixture
            .DescribeConsumerGroup("g")
            .Members.Single(member => member.MemberId == m)
            .Assignment.TopicPartitions.Single()
            .Partitions;
        Assert.Equal([0, 1, 2, 3], owned.Order());
        Assert.Equal("2", _fixture.ConsumerHeartbeat("g", "c1", 2, null).Summarize());
    }

    [Fact]
    public void Classic_member_that_misses_the_rejoin_deadline_is_removed()
    {
        var m = CreateClassicGroup();
        _fixture.JoinConsumerGroup("g", "c1", "a");
        for (var i = 0; i < 7; i++)
        {
            _fixture.Advance(5_000);
            var error = _fixture.Heartbeat("g", m, 1);
            Assert.Equal(i < 6 ? ErrorCode.RebalanceInProgress : ErrorCode.UnknownMemberId, error);
        }
    }

    [Fact]
    public void Disabled_migration_policy_prevents_upgrade_and_downgrade()
    {
        var config = new GroupConfig
        {
            InitialRebalanceDelayMs = 0,
            MinSessionTimeoutMs = 1_000,
            Consumer = new ConsumerGroupConfig { AllowsUpgrade = false, AllowsDowngrade = false },
        };
        var fixture = new GroupFixture(config) { Image = _fixture.Image };
        fixture.CreateStableGroup("other");
        Assert.Equal("GroupIdNotFound: Group other is not a consumer group.", fixture.JoinConsumerGroup("other", "c1", "a").Summarize());
        fixture.JoinConsumerGroup("g", "c1", "a");
        var m = fixture.Join(Subscribe("")).Result.MemberId;
        fixture.Join(Subscribe(m));
        fixture.ConsumerHeartbeat("g", "c1", -1, null);
        Assert.Equal(m, fixture.DescribeConsumerGroup("g").Members.Single().MemberId);
    }

    // Creates a stable classic group whose only member owns all partitions of topic a.
    private string CreateClassicGroup()
    {
        var joined = _fixture.Join(Subscribe(""), version: 3);
        _fixture.Advance(1);
        using var writer = new ByteWriter();
        writer.WriteInt16(3);
        new ConsumerProtocolAssignment { AssignedPartitions = [new() { Topic = "a", Partitions = [0, 1, 2, 3] }] }.Write(writer, 3);
        var sync = GroupFixture.Assign("g", joined.Result.MemberId, 1);
        sync.Assignments.Add(new() { MemberId = joined.Result.MemberId, Assignment = writer.Written.ToArray() });
        Assert.Equal(ErrorCode.None, _fixture.Sync(sync).Result.ErrorCode);
        return joined.Result.MemberId;
    }

    private void Reload()
    {
        var before = _fixture.Coordinator.FormatReplicatedState();
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Load();
        Assert.Equal(before, _fixture.Coordinator.FormatReplicatedState());
    }

    private string Sync(string member, int generation)
    {
        var synced = _fixture.Sync(GroupFixture.Assign("g", member, generation)).Result;
        Assert.Equal(ErrorCode.None, synced.ErrorCode);
        var assignment = MessageCodec.Decode<ConsumerProtocolAssignment>(synced.Assignment.AsSpan(2), 3);
        return string.Join(';', assignment.AssignedPartitions.Select(topic => $"{topic.Topic} {string.Join(' ', topic.Partitions)}"));
    }

    private static JoinGroupRequest Subscribe(string member, int generation = -1, params int[] owned)
    {
        using var writer = new ByteWriter();
        writer.WriteInt16(3);
        var subscription = new ConsumerProtocolSubscription { Topics = ["a"], GenerationId = generation };
        if (owned.Length > 0)
        {
            subscription.OwnedPartitions.Add(new() { Topic = "a", Partitions = [.. owned] });
        }

        subscription.Write(writer, 3);
        return GroupFixture.Request("g", member, protocols: ("range", writer.Written.ToArray()));
    }
}

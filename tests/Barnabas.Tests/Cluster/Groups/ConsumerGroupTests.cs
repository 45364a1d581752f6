using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;
using static Barnabas.Tests.Cluster.Groups.ConsumerFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks consumer protocol groups step by step against the responses of Kafka 4.3.1 to the same requests.</summary>
public sealed class ConsumerGroupTests
{
    private readonly GroupFixture _fixture = new() { Image = Topics(("a", 4), ("bb", 2)) };

    [Fact]
    public void First_member_gets_all_partitions_and_writes_the_same_records_as_Kafka()
    {
        Assert.Equal("2 [a 0 1 2 3]", _fixture.JoinConsumerGroup("g", "m1", "a").Summarize("a"));
        Assert.Equal(
            ["ConsumerMemberRecord", "ConsumerEpochRecord", "ConsumerTargetRecord", "ConsumerTargetEpochRecord", "ConsumerCurrentRecord"],
            _fixture.Log.Records.Select(record => record.GetType().Name)
        );
        var current = ((ConsumerCurrentRecord)_fixture.Log.Records[^1]).Value!;
        Assert.Equal((2, 0, 0), (current.MemberEpoch, current.PreviousMemberEpoch, current.State));
        Assert.Equal([2, 2, 2, 2], current.AssignedPartitions[0].AssignmentEpochs!);
        Assert.Equal("2", _fixture.ConsumerHeartbeat("g", "m1", 2, null).Summarize());
        Assert.Equal(5, _fixture.Log.Records.Count);
        Assert.Equal("Stable", _fixture.DescribeConsumerGroup("g").GroupState);
    }

    [Fact]
    public void Partition_is_reassigned_only_after_its_owner_revokes_it()
    {
        _fixture.JoinConsumerGroup("g", "m1", "a");
        Assert.Equal("2 []", _fixture.JoinConsumerGroup("g", "m2", "a").Summarize());
        Assert.Equal("Assigning", _fixture.DescribeConsumerGroup("g").GroupState);
        _fixture.Advance(1_000);
        Assert.Equal("3", _fixture.ConsumerHeartbeat("g", "m2", 2, null).Summarize());
        Assert.Equal("2 [a 0 1]", _fixture.ConsumerHeartbeat("g", "m1", 2, null).Summarize("a"));
        Assert.Equal("Reconciling", _fixture.DescribeConsumerGroup("g").GroupState);
        Assert.Equal("2", _fixture.ConsumerHeartbeat("g", "m1", 2, ("a", [0, 1, 2])).Summarize());
        Assert.Equal("3", _fixture.ConsumerHeartbeat("g", "m2", 3, null).Summarize());
        Assert.Equal("3", _fixture.ConsumerHeartbeat("g", "m1", 2, ("a", [0, 1])).Summarize());
        Assert.Equal("3 [a 2 3]", _fixture.ConsumerHeartbeat("g", "m2", 3, null).Summarize("a"));
        Assert.Equal("Stable", _fixture.DescribeConsumerGroup("g").GroupState);

        // The last response was lost. The previous epoch is accepted if the member owns only partitions that are still assigned to it.
        Assert.Equal("3", _fixture.ConsumerHeartbeat("g", "m1", 2, ("a", [0, 1])).Summarize());
        Assert.StartsWith(
            "FencedMemberEpoch: The request has epoch 2, but",
            _fixture.ConsumerHeartbeat("g", "m1", 2, ("a", [2])).Summarize()
        );
        Assert.StartsWith("FencedMemberEpoch: The request has epoch 4, but", _fixture.ConsumerHeartbeat("g", "m1", 4, null).Summarize());
    }

    [Fact]
    public void Member_is_removed_after_the_revocation_or_session_timeout()
    {
        _fixture.JoinConsumerGroup("g", "m1", "a");
        _fixture.Advance(1_000);
        Assert.Equal("3 []", _fixture.JoinConsumerGroup("g", "m2", "a").Summarize());
        Assert.Equal("2 [a 0 1]", _fixture.ConsumerHeartbeat("g", "m1", 2, null).Summarize("a"));
        for (var i = 0; i < 6; i++)
        {
            _fixture.Advance(999);
            Assert.Equal(i < 5, _fixture.ConsumerHeartbeat("g", "m1", 2, null).ErrorCode == ErrorCode.None);
        }

        Assert.Equal("4 [a 0 1 2 3]", _fixture.ConsumerHeartbeat("g", "m2", 3, null).Summarize("a"));
        _fixture.Advance(44_999);
        Assert.Single(_fixture.DescribeConsumerGroup("g").Members);
        _fixture.Advance(1);
        Assert.Equal(
            ("Empty", 5, 4),
            (
                _fixture.DescribeConsumerGroup("g").GroupState,
                _fixture.DescribeConsumerGroup("g").GroupEpoch,
                _fixture.DescribeConsumerGroup("g").AssignmentEpoch
            )
        );
    }

    [Fact]
    public void Session_restarts_after_coordinator_failover()
    {
        _fixture.JoinConsumerGroup("g", "m1", "a");
        _fixture.Advance(40_000);
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Load();
        _fixture.Advance(40_000);
        Assert.Equal("2", _fixture.ConsumerHeartbeat("g", "m1", 2, null).Summarize());
        _fixture.Advance(45_000);
        Assert.StartsWith("UnknownMemberId", _fixture.ConsumerHeartbeat("g", "m1", 2, null).Summarize());
    }

    [Fact]
    public void Failed_member_removal_is_retried()
    {
        _fixture.JoinConsumerGroup("g", "m1", "a");
        _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
        _fixture.Advance(50_000);
        _fixture.Log.Fails = null;
        Assert.Single(_fixture.DescribeConsumerGroup("g").Members);
        _fixture.Advance(50_000);
        Assert.Empty(_fixture.DescribeConsumerGroup("g").Members);
    }

    [Fact]
    public void Static_member_rejoins_with_its_previous_assignment()
    {
        Assert.Equal("2 [a 0 1 2 3]", StaticHeartbeat("m1", 0).Summarize("a"));
        Assert.StartsWith("UnreleasedInstanceId: Member m1 still holds group.instance.id 'i1'", StaticHeartbeat("m2", 0).Summarize());
        Assert.Equal("UnknownMemberId: Instance id i2 is unknown.", StaticHeartbeat("m1", 2, "i2").Summarize());
        Assert.Equal(
            "FencedInstanceId: Member m1 replaced mX as 'i1'. Use a unique group.instance.id.",
            StaticHeartbeat("mX", 2).Summarize()
        );
        Assert.Equal("-2", StaticHeartbeat("m1", -2).Summarize());
        Assert.StartsWith("FencedMemberEpoch", StaticHeartbeat("m1", 2).Summarize());
        Assert.Equal("2 [a 0 1 2 3]", StaticHeartbeat("m2", 0).Summarize("a"));
        Assert.Equal(2, _fixture.DescribeConsumerGroup("g").GroupEpoch);
        Assert.StartsWith("FencedInstanceId", StaticHeartbeat("m1", 2).Summarize());
        Assert.Equal("-1", StaticHeartbeat("m2", -1).Summarize());
        Assert.Equal("Empty", _fixture.DescribeConsumerGroup("g").GroupState);
    }

    [Fact]
    public void Created_expanded_and_deleted_topics_update_the_assignment()
    {
        _fixture.JoinConsumerGroup("g", "m1", "a", "new");
        _fixture.Advance(1_000);
        _fixture.Image = _fixture.Image.With("new", 1);
        Assert.Equal("3 [a 0 1 2 3; new 0]", _fixture.ConsumerHeartbeat("g", "m1", 2, null).Summarize("a", "new"));
        _fixture.Advance(1_000);
        _fixture.Image = _fixture.Image.With("new", 3);
        Assert.Equal("4 [a 0 1 2 3; new 0 1 2]", _fixture.ConsumerHeartbeat("g", "m1", 3, null).Summarize("a", "new"));
        _fixture.Image = _fixture.Image.With("other", 3);
        var records = _fixture.Log.Records.Count;
        _fixture.ConsumerHeartbeat("g", "m1", 4, null);
        Assert.Equal(records, _fixture.Log.Records.Count);
        _fixture.Advance(1_000);
        _fixture.Image = _fixture.Image.Without("new");
        Assert.Equal("4 [a 0 1 2 3]", _fixture.ConsumerHeartbeat("g", "m1", 4, null).Summarize("a"));
        Assert.Equal("5", _fixture.ConsumerHeartbeat("g", "m1", 4, ("a", [0, 1, 2, 3])).Summarize());
    }

    [Fact]
    public void Unsubscribed_partitions_are_revoked_immediately()
    {
        _fixture.JoinConsumerGroup("g", "m1", "a", "bb");
        Assert.Equal("2 [bb 0 1]", FullHeartbeat("m1", 2, ["bb"], ("a", [0, 1, 2, 3]), ("bb", [0, 1])).Summarize("bb"));
        Assert.Equal("2 [bb 0 1]", FullHeartbeat("m1", 2, ["bb"], ("bb", [0, 1])).Summarize("bb"));
        _fixture.Advance(1_000);
        Assert.Equal("3", _fixture.ConsumerHeartbeat("g", "m1", 2, null).Summarize());
        Assert.Equal("Stable", _fixture.DescribeConsumerGroup("g").GroupState);
    }

    [Fact]
    public void Regex_is_resolved_after_the_heartbeat_and_when_topics_are_created()
    {
        Assert.Equal("1 []", RegexHeartbeat("m1", 0, "a|b+").Summarize());
        Assert.Equal("2 [a 0 1 2 3; bb 0 1]", _fixture.ConsumerHeartbeat("g", "m1", 1, null).Summarize("a", "bb"));
        Assert.Equal("a|b+", _fixture.DescribeConsumerGroup("g").Members[0].SubscribedTopicRegex);
        _fixture.Advance(10_000);
        _fixture.Image = _fixture.Image.With("bbb", 1).With("ab", 1);
        Assert.Equal("2", _fixture.ConsumerHeartbeat("g", "m1", 2, null).Summarize());
        Assert.Equal("3 [a 0 1 2 3; bb 0 1; bbb 0]", _fixture.ConsumerHeartbeat("g", "m1", 2, null).Summarize("a", "bb", "bbb"));
        Assert.StartsWith(
            "InvalidRegularExpression: Cannot subscribe to the pattern '(': a group is not closed; add ')'",
            RegexHeartbeat("m2", 0, "(").Summarize()
        );
        _fixture.ConsumerHeartbeat("g", "m1", -1, null);
        Assert.Equal(1, _fixture.Log.Records.Count(record => record is ConsumerPatternRecord { IsTombstone: true }));
    }

    [Fact]
    public void Offset_commit_is_validated_against_the_assignment_epoch()
    {
        _fixture.JoinConsumerGroup("g", "m1", "a");
        _fixture.Advance(1_000);
        _fixture.JoinConsumerGroup("g", "m2", "a");
        _fixture.ConsumerHeartbeat("g", "m1", 2, null);
        _fixture.ConsumerHeartbeat("g", "m1", 2, ("a", [0, 1]));
        _fixture.ConsumerHeartbeat("g", "m2", 3, null);
        Assert.Equal(ErrorCode.None, Commit("m1", 3, 0));
        Assert.Equal(ErrorCode.None, Commit("m1", 2, 0));
        Assert.Equal(ErrorCode.StaleMemberEpoch, Commit("m1", 1, 0));
        Assert.Equal(ErrorCode.StaleMemberEpoch, Commit("m1", 4, 0));
        Assert.Equal(ErrorCode.StaleMemberEpoch, Commit("m2", 2, 3));
        Assert.Equal(ErrorCode.UnknownMemberId, Commit("mX", 3, 0));
        Assert.Equal(ErrorCode.UnknownMemberId, Commit("", -1, 0));
        Assert.Equal(ErrorCode.UnsupportedVersion, GroupFixture.GetError(_fixture.CommitOffset("g", "a", 0, 1, "m1", 3, version: 8)));
        Assert.Equal(ErrorCode.GroupSubscribedToTopic, _fixture.DeleteOffset("g", "a", 0).Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(ErrorCode.NonEmptyGroup, _fixture.Delete("g"));
        _fixture.ConsumerHeartbeat("g", "m1", -1, null);
        _fixture.ConsumerHeartbeat("g", "m2", -1, null);
        Assert.Equal(ErrorCode.None, Commit("", -1, 0));
        Assert.Equal(ErrorCode.None, _fixture.Delete("g"));
        Assert.Empty(_fixture.List());
        Assert.Equal(new ConsumerEpochRecord("g", null), _fixture.Log.Records[^1]);
    }

    [Fact]
    public void Join_beyond_the_maximum_group_size_is_rejected()
    {
        var config = new GroupConfig { Consumer = new ConsumerGroupConfig { MaxGroupSize = 2 } };
        var fixture = new GroupFixture(config) { Image = _fixture.Image };
        fixture.JoinConsumerGroup("g", "m1", "a");
        fixture.JoinConsumerGroup("g", "m2", "a");
        Assert.Equal(
            "GroupMaxSizeReached: The consumer group is full (limit: 2). Remove a member, or raise the limit.",
            fixture.JoinConsumerGroup("g", "m3", "a").Summarize()
        );
        Assert.Equal(ErrorCode.None, fixture.JoinConsumerGroup("g", "m2", "a").ErrorCode);
    }

    [Theory]
    [InlineData("", "m", 0, "InvalidRequest: GroupId can't be empty.")]
    [InlineData("g", "", 0, "InvalidRequest: MemberId can't be empty.")]
    [InlineData("g", "m", -3, "InvalidRequest: MemberEpoch is invalid.")]
    [InlineData("g", "m", -2, "InvalidRequest: InstanceId can't be null.")]
    [InlineData("g", "m", 1, "GroupIdNotFound: Consumer group g not found.")]
    [InlineData("g", "m", -1, "GroupIdNotFound: Group g not found.")]
    [InlineData("g", "m", 0, "InvalidRequest: The joining member has no rebalance timeout. Set RebalanceTimeoutMs.")]
    public void Invalid_heartbeat_is_rejected_with_the_Kafka_message(string group, string member, int epoch, string expected) =>
        Assert.Equal(expected, _fixture.ConsumerHeartbeat(group, member, epoch, null).Summarize());

    [Fact]
    public void Group_changes_protocol_only_when_empty_if_migration_is_disabled()
    {
        var config = new GroupConfig
        {
            InitialRebalanceDelayMs = 0,
            MinSessionTimeoutMs = 1_000,
            Consumer = new ConsumerGroupConfig { AllowsUpgrade = false, AllowsDowngrade = false },
        };
        var fixture = new GroupFixture(config) { Image = _fixture.Image };
        var (member, _) = fixture.CreateStableGroup("g");
        Assert.Equal("GroupIdNotFound: Group g is not a consumer group.", fixture.JoinConsumerGroup("g", "m1", "a").Summarize());
        fixture.Leave("g", (member, null));
        Assert.Equal("2 [a 0 1 2 3]", fixture.JoinConsumerGroup("g", "m1", "a").Summarize("a"));
        Assert.Equal(["g consumer Stable"], fixture.List().Select(entry => $"{entry.GroupId} {entry.GroupType} {entry.GroupState}"));
        Assert.Equal("DescribeGroups covers only classic groups, and g has another type.", fixture.Describe("g").ErrorMessage);
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, fixture.Join(GroupFixture.Request("g", type: "connect")).Result.ErrorCode);
        fixture.CommitOffset("g", "a", 0, 7, "m1", 2);
        fixture.ConsumerHeartbeat("g", "m1", -1, null);
        fixture.CreateStableGroup("g");
        Assert.Equal(["g classic Stable"], fixture.List().Select(entry => $"{entry.GroupId} {entry.GroupType} {entry.GroupState}"));
        Assert.Equal(7, fixture.Fetch("g", "a", 0).CommittedOffset);
        fixture.Unload(ErrorCode.NotCoordinator);
        fixture.Load();
        Assert.Equal(["g classic Stable"], fixture.List().Select(entry => $"{entry.GroupId} {entry.GroupType} {entry.GroupState}"));
    }

    private ConsumerGroupHeartbeatResponse StaticHeartbeat(string member, int epoch, string instance = "i1") =>
        _fixture.ConsumerHeartbeat(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = "g",
                MemberId = member,
                MemberEpoch = epoch,
                InstanceId = instance,
                RebalanceTimeoutMs = epoch == 0 ? 5_000 : -1,
                TopicPartitions = epoch == 0 ? [] : null,
                SubscribedTopicNames = epoch == 0 ? ["a"] : null,
            }
        );

    private ConsumerGroupHeartbeatResponse FullHeartbeat(string member, int epoch, List<string> topics, params (string, int[])[] owned) =>
        _fixture.ConsumerHeartbeat(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = "g",
                MemberId = member,
                MemberEpoch = epoch,
                RebalanceTimeoutMs = 5_000,
                TopicPartitions = Owned(owned),
                SubscribedTopicNames = topics,
            }
        );

    private ConsumerGroupHeartbeatResponse RegexHeartbeat(string member, int epoch, string pattern) =>
        _fixture.ConsumerHeartbeat(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = "g",
                MemberId = member,
                MemberEpoch = epoch,
                RebalanceTimeoutMs = 5_000,
                TopicPartitions = [],
                SubscribedTopicRegex = pattern,
            }
        );

    private ErrorCode Commit(string member, int epoch, int partition) =>
        GroupFixture.GetError(_fixture.CommitOffset("g", "a", partition, 1, member, epoch));
}

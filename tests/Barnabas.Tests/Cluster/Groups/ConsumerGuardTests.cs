using Barnabas.Base;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;
using static Barnabas.Tests.Cluster.Groups.ConsumerFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>
/// Checks which members a consumer group rejects, and that rejections, lost responses, reloads and late records have no side effects.
/// </summary>
public sealed class ConsumerGuardTests
{
    private readonly GroupFixture _fixture = new() { Image = Topics(("a", 4), ("bb", 2)) };

    [Fact]
    public void Member_two_epochs_behind_is_fenced_regardless_of_its_partitions()
    {
        _fixture.JoinConsumerGroup("g", "m1", "a");
        _fixture.Advance(1_000);
        _fixture.JoinConsumerGroup("g", "m2", "a");
        _fixture.ConsumerHeartbeat("g", "m1", 2, null);
        Assert.Equal("3", _fixture.ConsumerHeartbeat("g", "m1", 2, ("a", [0, 1])).Summarize());
        _fixture.Advance(1_000);
        _fixture.ConsumerHeartbeat("g", "m2", -1, null);
        Assert.Equal("4 [a 0 1 2 3]", _fixture.ConsumerHeartbeat("g", "m1", 3, null).Summarize("a"));
        Assert.StartsWith("FencedMemberEpoch", _fixture.ConsumerHeartbeat("g", "m1", 2, ("a", [0, 1])).Summarize());
    }

    [Fact]
    public void Leave_with_the_instance_id_of_another_member_is_fenced()
    {
        StaticHeartbeat("m1", 0);
        Assert.StartsWith("FencedInstanceId", StaticHeartbeat("m2", -1).Summarize());
        Assert.StartsWith("FencedInstanceId", StaticHeartbeat("m2", -2).Summarize());
        Assert.Equal("2", _fixture.ConsumerHeartbeat("g", "m1", 2, null).Summarize());
    }

    [Theory]
    [InlineData("i1")]
    [InlineData(null)]
    public void Rejected_member_does_not_convert_a_classic_group(string? instance)
    {
        var (a, generation) = _fixture.CreateStableGroup(
            "g",
            GroupFixture.Request("g", instance: "i1", protocols: ("range", GroupFixture.Topics("a")))
        );
        var records = _fixture.Log.Records.Count;
        var response = _fixture.ConsumerHeartbeat(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = "g",
                MemberId = "m",
                InstanceId = instance,
                RebalanceTimeoutMs = 5_000,
                TopicPartitions = [],
                SubscribedTopicRegex = "(",
            }
        );
        Assert.StartsWith("InvalidRegularExpression", response.Summarize());
        Assert.Equal(records, _fixture.Log.Records.Count);
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", a, generation, "i1"));
    }

    [Fact]
    public void Offsets_only_group_is_converted_without_a_tombstone()
    {
        _fixture.CommitOffset("g", "a", 0, 1);
        _fixture.JoinConsumerGroup("g", "m1", "a");
        Assert.DoesNotContain(_fixture.Log.Records, record => record is GroupMetadataRecord);
    }

    [Fact]
    public void Further_revocation_restarts_the_revocation_timeout()
    {
        _fixture.JoinConsumerGroup("g", "m1", "a", "bb");
        _fixture.Advance(1_000);
        _fixture.JoinConsumerGroup("g", "m2", "a");
        _fixture.ConsumerHeartbeat("g", "m1", 2, null);
        Assert.Equal("Reconciling", _fixture.DescribeConsumerGroup("g").GroupState);
        _fixture.Advance(3_000);
        var reduced = _fixture.ConsumerHeartbeat(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = "g",
                MemberId = "m1",
                MemberEpoch = 2,
                RebalanceTimeoutMs = 5_000,
                SubscribedTopicNames = ["a"],
                TopicPartitions = Owned(("a", [0, 1, 2, 3]), ("bb", [0, 1])),
            }
        );
        Assert.All(reduced.Assignment!.TopicPartitions, topic => Assert.Equal(GroupFixture.TopicId("a"), topic.TopicId));
        _fixture.Advance(3_000);
        Assert.Equal(2, _fixture.DescribeConsumerGroup("g").Members.Count);
        _fixture.Advance(3_000);
        Assert.Equal("m2", _fixture.DescribeConsumerGroup("g").Members.Single().MemberId);
    }

    [Fact]
    public void Backward_clock_jump_does_not_delay_assignment()
    {
        _fixture.JoinConsumerGroup("g", "m1", "a");
        var fixture = new GroupFixture(log: _fixture.Log, wallMs: _fixture.WallMs - 3_600_000) { Image = _fixture.Image };
        Assert.Equal("3 []", fixture.JoinConsumerGroup("g", "m2", "a").Summarize());
    }

    [Fact]
    public void New_coordinator_starts_session_and_revocation_timers()
    {
        _fixture.JoinConsumerGroup("g", "m1", "a");
        _fixture.Advance(1_000);
        _fixture.JoinConsumerGroup("g", "m2", "a");
        _fixture.ConsumerHeartbeat("g", "m1", 2, null);
        Reload();
        _fixture.Advance(4_000);
        Assert.Equal(2, _fixture.DescribeConsumerGroup("g").Members.Count);
        _fixture.Advance(2_000);
        Assert.Equal("m2", _fixture.DescribeConsumerGroup("g").Members.Single().MemberId);
        Reload();
        _fixture.Advance(44_000);
        Assert.Single(_fixture.DescribeConsumerGroup("g").Members);
        _fixture.Advance(2_000);
        Assert.Empty(_fixture.DescribeConsumerGroup("g").Members);
    }

    [Fact]
    public void Tombstone_of_an_unknown_member_creates_no_group()
    {
        ReloadWith(new ConsumerMemberRecord("g", "m", null));
        Assert.Empty(_fixture.List());
    }

    [Fact]
    public void Group_tombstone_does_not_delete_a_group_of_another_type()
    {
        ReloadWith(
            new GroupMetadataRecord("g", new() { ProtocolType = "consumer", Generation = 3 }),
            new ConsumerEpochRecord("g", null),
            new MembershipRecord(MembershipRecordType.StreamsEpoch, "f", null, new StreamsGroupMetadataValue()),
            new MembershipRecord(MembershipRecordType.ShareEpoch, "f")
        );
        Assert.Equal(["f streams", "g classic"], _fixture.List().Select(group => $"{group.GroupId} {group.GroupType}"));
    }

    [Fact]
    public void Static_member_keeps_its_instance_id_after_a_late_tombstone_of_its_predecessor()
    {
        StaticHeartbeat("m1", 0);
        var before = _fixture.Log.Records.OfType<ConsumerMemberRecord>().Single();
        ReloadWith(before with { MemberId = "m2" }, new ConsumerMemberRecord("g", "m1", null));
        Assert.StartsWith("FencedInstanceId: Member m2 replaced m3 as 'i1'", StaticHeartbeat("m3", -1).Summarize());
    }

    [Fact]
    public void Shared_regex_is_kept_when_one_member_leaves()
    {
        foreach (var member in new[] { "m1", "m2" })
        {
            _fixture.ConsumerHeartbeat(
                new ConsumerGroupHeartbeatRequest
                {
                    GroupId = "g",
                    MemberId = member,
                    RebalanceTimeoutMs = 5_000,
                    TopicPartitions = [],
                    SubscribedTopicRegex = "a",
                }
            );
        }

        _fixture.ConsumerHeartbeat("g", "m2", -1, null);
        Assert.DoesNotContain(_fixture.Log.Records, record => record is ConsumerPatternRecord { IsTombstone: true });
    }

    [Theory]
    [InlineData(null, -1, ErrorCode.None)]
    [InlineData(null, 2, ErrorCode.UnknownMemberId)]
    [InlineData("m1", 2, ErrorCode.None)]
    [InlineData("m1", 1, ErrorCode.StaleMemberEpoch)]
    [InlineData("mX", 2, ErrorCode.UnknownMemberId)]
    public void Offset_fetch_validates_member_id_and_epoch(string? member, int epoch, ErrorCode expected)
    {
        _fixture.JoinConsumerGroup("g", "m1", "a");
        var request = new OffsetFetchRequest.OffsetFetchRequestGroup
        {
            GroupId = "g",
            MemberId = member,
            MemberEpoch = epoch,
        };
        Assert.Equal(
            expected,
            _fixture
                .Send<OffsetFetchResponse.OffsetFetchResponseGroup>(reply => new FetchOffsetsOperation(request, false, reply))
                .Result.ErrorCode
        );
    }

    [Fact]
    public void Join_with_invalid_or_missing_fields_is_rejected()
    {
        Assert.Equal(
            "InvalidRequest: A joining member owns no partitions. Send an empty " + "TopicPartitions list.",
            Join(["a"], owned: 1).Summarize()
        );
        Assert.Equal(
            "InvalidRequest: The joining member has no subscription. Send topic names or a regular expression.",
            Join(null).Summarize()
        );
        Assert.Equal(
            "UnsupportedAssignor: The broker has no assignor 'mine'. Choose from uniform, range.",
            Join(["a"], assignor: "mine").Summarize()
        );
        Assert.Empty(_fixture.List());
    }

    private ConsumerGroupHeartbeatResponse Join(List<string>? topics, int owned = 0, string? assignor = null) =>
        _fixture.ConsumerHeartbeat(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = "g",
                MemberId = "m",
                RebalanceTimeoutMs = 5_000,
                SubscribedTopicNames = topics,
                ServerAssignor = assignor,
                TopicPartitions = owned == 0 ? [] : Owned(("a", [0])),
            }
        );

    private ConsumerGroupHeartbeatResponse StaticHeartbeat(string member, int epoch) =>
        _fixture.ConsumerHeartbeat(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = "g",
                MemberId = member,
                MemberEpoch = epoch,
                InstanceId = "i1",
                RebalanceTimeoutMs = epoch == 0 ? 5_000 : -1,
                TopicPartitions = epoch == 0 ? [] : null,
                SubscribedTopicNames = epoch == 0 ? ["a"] : null,
            }
        );

    private void Reload()
    {
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Load();
    }

    private void ReloadWith(params GroupRecord[] records)
    {
        _fixture.Unload(ErrorCode.NotCoordinator);
        _fixture.Log.Records.AddRange(records);
        _fixture.Log.HighWatermark = _fixture.Log.EndOffset;
        _fixture.Load();
    }
}

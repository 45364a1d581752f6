using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Tests static members that restart with either protocol, in a consumer group of at most two members.</summary>
public sealed class StaticMigrationTests
{
    private static readonly GroupConfig Config = new()
    {
        InitialRebalanceDelayMs = 0,
        Consumer = new() { MaxGroupSize = 2 },
    };

    private GroupFixture _fixture = new(Config) { Image = ConsumerFixture.Topics(("t", 2)) };

    [Fact]
    public void Static_member_returns_to_a_full_group_with_either_protocol()
    {
        Send("a", 0);
        _fixture.JoinConsumerGroup("g", "other", "t");
        Assert.StartsWith("UnreleasedInstanceId", Send("b", 0));
        Assert.StartsWith("FencedInstanceId", Send("b", 2));
        Send("a", -2);
        Assert.Equal("2 [t 0 1]", Send("b", 0));
        Assert.Equal(ErrorCode.None, _fixture.Join(GroupFixture.Request("g", instance: "i")).Result.ErrorCode);
        Assert.Equal(ErrorCode.GroupMaxSizeReached, _fixture.Join(GroupFixture.Request("g", instance: "j")).Result.ErrorCode);
        Assert.Equal("2 [t 0 1]", Send("c", 0));
    }

    [Fact]
    public void Classic_member_restarts_with_the_consumer_protocol_and_gets_its_session_timeout()
    {
        var classic = CreateClassicGroup();
        Assert.Equal("1 [t 0 1]", Send("a", 0));
        Assert.Equal(ErrorCode.FencedInstanceId, _fixture.Heartbeat("g", classic, 1, "i"));
        Assert.Equal(_fixture.Coordinator.FormatReplicatedState(), new GroupFixture(log: _fixture.Log).Coordinator.FormatReplicatedState());
        _fixture.Advance(44_000);
        Assert.Single(_fixture.DescribeConsumerGroup("g").Members);
        _fixture.Advance(1_000);
        Assert.Empty(_fixture.DescribeConsumerGroup("g").Members);
    }

    [Fact]
    public void Upgrade_by_a_restart_completes_the_rebalance_of_a_full_group()
    {
        CreateClassicGroup();
        _fixture.Join(GroupFixture.Request("g", instance: "j"));
        Assert.Equal("2 [t 0]", Send("a", 0));
    }

    [Fact]
    public void Upgrade_by_a_restart_assigns_partitions_that_the_leader_has_not_seen()
    {
        CreateClassicGroup();
        _fixture.Image = _fixture.Image.With("t", 3);
        Assert.Equal("2 [t 0 1 2]", Send("a", 0));
    }

    [Fact]
    public void Upgrade_before_the_first_generation_gives_a_positive_epoch()
    {
        _fixture = new(Config with { InitialRebalanceDelayMs = 3_000 });
        _fixture.Join(GroupFixture.Request("g", instance: "i"));
        Assert.Equal("1 []", Send("a", 0));
    }

    // Returns the ID of the only member, which owns both partitions.
    private string CreateClassicGroup()
    {
        var joined = _fixture.Join(GroupFixture.Request("g", instance: "i"));
        _fixture.Advance(1);
        var sync = GroupFixture.Assign("g", joined.Result.MemberId, 1);
        var assignment = new ConsumerProtocolAssignment { AssignedPartitions = [new() { Topic = "t", Partitions = [0, 1] }] };
        sync.Assignments.Add(new() { MemberId = sync.MemberId, Assignment = [0, 0, .. MessageCodec.Encode(assignment, 0)] });
        Assert.Equal(ErrorCode.None, _fixture.Sync(sync).Result.ErrorCode);
        return sync.MemberId;
    }

    private string Send(string member, int epoch) =>
        _fixture
            .ConsumerHeartbeat(
                new()
                {
                    GroupId = "g",
                    MemberId = member,
                    MemberEpoch = epoch,
                    InstanceId = "i",
                    RebalanceTimeoutMs = 5_000,
                    TopicPartitions = [],
                    SubscribedTopicNames = ["t"],
                }
            )
            .Summarize("t");
}

using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Groups.Streams;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Tests the rules that all kinds of heartbeat share, and the edge cases of consumer and share heartbeats.</summary>
public sealed class HeartbeatTests
{
    private readonly GroupFixture _fixture = new(
        new GroupConfig
        {
            InitialRebalanceDelayMs = 0,
            Streams = new StreamsGroupConfig { InitialRebalanceDelayMs = 0 },
        }
    )
    {
        Image = ConsumerFixture.Topics(("t", 2), ("u", 1), ("repartition", 2), ("changelog", 2)),
    };

    public static TheoryData<string> Kinds => ["consumer", "share", "streams"];

    private HeartbeatGroup Group => (HeartbeatGroup)_fixture.Coordinator.Find("g")!;

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Rejected_heartbeat_does_not_renew_the_session(string kind)
    {
        Send(kind, "a", 0);
        _fixture.Advance(44_000);
        Assert.Equal(ErrorCode.FencedMemberEpoch, Send(kind, "a", 9));
        _fixture.Advance(1_000);
        Assert.True(Group.IsEmpty);
    }

    [Theory]
    [InlineData("consumer", null, 2)]
    [InlineData("share", null, 2)]
    [InlineData("streams", null, 3)]
    [InlineData("streams", "i", 2)]
    public void Client_ID_and_host_are_those_of_the_latest_request(string kind, string? instance, int epoch)
    {
        Send(kind, "a", 0, instance: instance);
        Send(kind, "a", 2, "other", instance);
        Assert.Equal(("other", "/other", epoch), (Group.FindMember("a")!.ClientId, Group.FindMember("a")!.ClientHost, Group.Epoch));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void Topic_change_is_noticed_again_after_a_failed_write(string kind)
    {
        var epoch = Settle(kind);
        _fixture.Image = _fixture.Image.Without("t");
        _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, Send(kind, "a", epoch));
        _fixture.Log.Fails = null;
        Send(kind, "a", epoch);
        Assert.Equal(epoch + 1, Group.Epoch);
    }

    // Every scan of the members builds a list of them, so allocations reveal it without a clock.
    [Theory]
    [MemberData(nameof(Kinds))]
    public void Cost_of_a_settled_heartbeat_does_not_grow_with_the_group(string kind)
    {
        var alone = Measure(Settle(kind));
        for (var i = 0; i < 150; i++)
        {
            Send(kind, $"m{i}", 0);
        }

        Assert.InRange(Measure(Settle(kind)), 0, alone + 600);

        long Measure(int epoch) =>
            Enumerable
                .Range(0, 5)
                .Min(_ =>
                {
                    var start = GC.GetAllocatedBytesForCurrentThread();
                    Send(kind, "a", epoch);
                    return GC.GetAllocatedBytesForCurrentThread() - start;
                });
    }

    [Fact]
    public void Rejected_upgrade_starts_no_timer()
    {
        _fixture.CreateStableGroup("g");
        var submitted = new List<object>();
        _fixture.Coordinator.Attach(submitted.Add);
        var response = _fixture.ConsumerHeartbeat(
            new()
            {
                GroupId = "g",
                MemberId = "a",
                RebalanceTimeoutMs = 1,
                TopicPartitions = [],
                SubscribedTopicRegex = "(",
            }
        );
        Assert.Equal(ErrorCode.InvalidRegularExpression, response.ErrorCode);
        _fixture.Advance(60_000);
        Assert.DoesNotContain(submitted, operation => operation is ExpireSessionOperation);
    }

    [Fact]
    public void Consumer_heartbeat_clears_the_classic_metadata()
    {
        var (member, generation) = _fixture.CreateStableGroup("g");
        Send("consumer", "a", 0);
        Assert.Equal(1, ((ConsumerGroup)Group).ClassicMemberCount);
        Send("consumer", member, generation);
        Assert.Equal(0, ((ConsumerGroup)Group).ClassicMemberCount);
    }

    [Theory]
    [InlineData("uniform", 2)]
    [InlineData("range", 3)]
    public void Vote_raises_the_epoch_only_if_it_changes_the_assignor(string assignor, int epoch)
    {
        Send("consumer", "a", 0);
        _fixture.ConsumerHeartbeat(
            new()
            {
                GroupId = "g",
                MemberId = "a",
                MemberEpoch = 2,
                ServerAssignor = assignor,
            }
        );
        Assert.Equal(epoch, Group.Epoch);
    }

    [Fact]
    public void New_pattern_keeps_the_target_until_it_is_resolved()
    {
        _fixture.ConsumerHeartbeat(
            new()
            {
                GroupId = "g",
                MemberId = "a",
                RebalanceTimeoutMs = 5_000,
                TopicPartitions = [],
                SubscribedTopicRegex = "t",
            }
        );
        Assert.Equal("2 [t 0 1]", _fixture.ConsumerHeartbeat("g", "a", 1).Summarize("t"));
        _fixture.Advance(1_000);
        _fixture.ConsumerHeartbeat(
            new()
            {
                GroupId = "g",
                MemberId = "a",
                MemberEpoch = 2,
                SubscribedTopicRegex = "t|u",
            }
        );
        Assert.Equal((3, 2, 2), (Group.Epoch, Group.TargetEpoch, ((ConsumerGroup)Group).GetTarget("a")!.Value.Length));
    }

    [Fact]
    public void Member_does_not_wait_for_a_partition_that_it_has_just_revoked()
    {
        Settle("consumer");
        Send("consumer", "b", 0);
        Assert.Equal("2 [t 0]", _fixture.ConsumerHeartbeat("g", "a", 2, null).Summarize("t"));
        Send("consumer", "b", -1);
        _fixture.Advance(1_000);
        Assert.Equal("4 [t 0 1]", _fixture.ConsumerHeartbeat("g", "a", 2, ("t", [0])).Summarize("t"));
    }

    [Fact]
    public void Share_target_waits_for_the_assignment_interval()
    {
        Settle("share");
        Assert.Equal("3 []", _fixture.ShareHeartbeat("b", 0, "t").Summarize());
        _fixture.Advance(1_000);
        Assert.Equal("4 [1]", _fixture.ShareHeartbeat("b", 3).Summarize());
    }

    [Fact]
    public void Share_member_loses_unsubscribed_and_deleted_topics_before_the_next_target()
    {
        Settle("share");
        Assert.Equal("3 []", _fixture.ShareHeartbeat("a", 3, "u").Summarize());
        Assert.Equal("3 [0 1]", _fixture.ShareHeartbeat("a", 3, "t").Summarize());
        _fixture.Image = _fixture.Image.Without("t");
        Assert.Equal("3 []", _fixture.ShareHeartbeat("a", 3).Summarize());
    }

    // Joins as member "a", and returns the epoch at which that member has its target.
    private int Settle(string kind)
    {
        Send(kind, "a", 0);
        _fixture.CompleteShareState();
        _fixture.Advance(1_000);
        Send(kind, "a", 0);
        Assert.Equal(ErrorCode.None, Send(kind, "a", Group.Epoch));
        return Group.Epoch;
    }

    private ErrorCode Send(string kind, string member, int epoch, string client = "cl", string? instance = null)
    {
        var caller = new GroupCaller(client, $"/{client}", 1);
        List<string>? topics = epoch == 0 ? ["t"] : null;
        return kind switch
        {
            "consumer" => _fixture
                .Send<ConsumerGroupHeartbeatResponse>(reply => new ConsumerHeartbeatOperation(
                    new()
                    {
                        GroupId = "g",
                        MemberId = member,
                        MemberEpoch = epoch,
                        SubscribedTopicNames = topics,
                        RebalanceTimeoutMs = 5_000,
                        TopicPartitions = epoch == 0 ? [] : null,
                    },
                    caller,
                    reply
                ))
                .Result.ErrorCode,
            "share" => _fixture
                .Send<ShareGroupHeartbeatResponse>(reply => new ShareHeartbeatOperation(
                    new()
                    {
                        GroupId = "g",
                        MemberId = member,
                        MemberEpoch = epoch,
                        SubscribedTopicNames = topics,
                    },
                    caller,
                    reply
                ))
                .Result.ErrorCode,
            _ => _fixture
                .Send<StreamsHeartbeatResult>(reply => new StreamsHeartbeatOperation(
                    epoch == 0
                        ? StreamsFixture.CreateJoin(member, instance: instance)
                        : StreamsFixture.CreateHeartbeat(member, epoch, instance: instance),
                    caller,
                    reply
                ))
                .Result.Response.ErrorCode,
        };
    }
}

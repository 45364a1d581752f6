using Barnabas.Base;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Consuming.Membership;

public sealed class ConsumerMembershipTests
{
    private readonly ScriptedHost _host = new();

    [Fact]
    public void Member_acknowledges_its_assignment_immediately()
    {
        var member = JoinWith("a-0 a-1");
        var heartbeat = _host.Next<ConsumerGroupHeartbeatRequest>();
        Assert.Equal((1, "a-0 a-1"), (heartbeat.MemberEpoch, FormatOwned(heartbeat)));
        Assert.Null(heartbeat.SubscribedTopicNames);
        _host.Respond(CreateResponse(1));
        Assert.Equal(0, _host.PendingCount);
        Assert.Equal(_host.NowMs + 5000, member.DueMs);
        _host.NowMs = member.DueMs;
        member.Tick();
        Assert.Null(_host.Next<ConsumerGroupHeartbeatRequest>().TopicPartitions);
    }

    [Fact]
    public void Member_revokes_before_acknowledging_and_keeps_heartbeating()
    {
        var member = JoinWith("a-0 a-1");
        _host.Respond(CreateResponse(1));
        _host.TakeEvents();
        Heartbeat(member, CreateResponse(1, "a-0"));
        Assert.Equal("-a-1", _host.TakeEvents());
        Heartbeat(member, CreateResponse(1));
        Assert.Equal(0, _host.PendingCount);
        _host.Released.Dequeue()();
        Assert.Equal("a-0", FormatOwned(_host.Next<ConsumerGroupHeartbeatRequest>()));
        _host.Respond(CreateResponse(2, "a-0 b-1"));
        Assert.Equal("+b-1", _host.TakeEvents());
    }

    [Theory]
    [InlineData(ErrorCode.UnknownMemberId)]
    [InlineData(ErrorCode.FencedMemberEpoch)]
    public void Fenced_member_rejoins_without_partitions(ErrorCode error)
    {
        var member = JoinWith("a-0");
        _host.Respond(CreateResponse(1));
        _host.TakeEvents();
        Heartbeat(member, new ConsumerGroupHeartbeatResponse { ErrorCode = error });
        Assert.Equal("!a-0", _host.TakeEvents());
        var join = _host.Next<ConsumerGroupHeartbeatRequest>();
        Assert.Equal((0, ""), (join.MemberEpoch, FormatOwned(join)));
        Assert.Equal(["a", "b"], join.SubscribedTopicNames!);
    }

    [Fact]
    public void Failed_heartbeat_is_followed_by_a_full_one()
    {
        var member = JoinWith("a-0");
        _host.Fault(ErrorCode.NetworkException);
        _host.NowMs = member.DueMs;
        member.Tick();
        var heartbeat = _host.Next<ConsumerGroupHeartbeatRequest>();
        Assert.Equal((1, "a-0", 300_000), (heartbeat.MemberEpoch, FormatOwned(heartbeat), heartbeat.RebalanceTimeoutMs));
        Assert.Equal(["a", "b"], heartbeat.SubscribedTopicNames!);
    }

    [Fact]
    public void Revocation_that_completes_after_a_rejoin_is_ignored()
    {
        var member = JoinWith("a-0 a-1");
        _host.Respond(CreateResponse(1));
        Heartbeat(member, CreateResponse(1, "a-0"));
        Heartbeat(member, new ConsumerGroupHeartbeatResponse { ErrorCode = ErrorCode.UnknownMemberId });
        _host.Respond(CreateResponse(5, "a-1"));
        _host.Respond(CreateResponse(5));
        _host.Released.Dequeue()();
        Assert.Equal(0, _host.PendingCount);
        Assert.Equal([new TopicPartition("a", 1)], member.Owned);
    }

    [Fact]
    public void Unresolved_topic_id_is_requested_again_with_the_next_heartbeat()
    {
        var member = JoinWith("a-0");
        _host.Respond(CreateResponse(2, "a-0 z-0"));
        Assert.Equal("a-0", FormatOwned(_host.Next<ConsumerGroupHeartbeatRequest>()));
        _host.Respond(CreateResponse(2));
        Assert.Equal(0, _host.PendingCount);
        _host.Topics["z"] = 1;
        _host.TakeEvents();
        _host.NowMs = member.DueMs;
        member.Tick();
        Assert.Equal(["a", "b"], _host.Next<ConsumerGroupHeartbeatRequest>().SubscribedTopicNames!);
        _host.Respond(CreateResponse(2, "a-0 z-0"));
        Assert.Equal("+z-0", _host.TakeEvents());
    }

    [Fact]
    public void Unsupported_protocol_error_names_the_setting_to_change()
    {
        CreateMember().Subscribe(["a"], null);
        _host.Respond(new ConsumerGroupHeartbeatResponse { ErrorCode = ErrorCode.UnsupportedVersion });
        Assert.Contains("group.protocol=classic", _host.Failure!.Message);
    }

    [Fact]
    public void Static_member_leaves_with_epoch_minus_two()
    {
        var member = new ConsumerMembership(new MemberSettings { GroupId = "g", InstanceId = "i" }, _host, _host);
        member.Subscribe(["a"], null);
        _host.Respond(CreateResponse(1));
        var hasLeft = false;
        member.Leave(() => hasLeft = true);
        Assert.Equal(-2, _host.Next<ConsumerGroupHeartbeatRequest>().MemberEpoch);
        _host.Respond(CreateResponse(-2));
        Assert.True(hasLeft);
    }

    private static string FormatOwned(ConsumerGroupHeartbeatRequest request) =>
        string.Join(
            ' ',
            request.TopicPartitions!.SelectMany(topic => topic.Partitions.Select(partition => $"{(char)topic.TopicId.Low}-{partition}"))
        );

    private static ConsumerGroupHeartbeatResponse CreateResponse(int epoch, string? assigned = null) =>
        new()
        {
            MemberEpoch = epoch,
            HeartbeatIntervalMs = 5000,
            Assignment = assigned is null
                ? null
                : new()
                {
                    TopicPartitions =
                    [
                        .. assigned
                            .Split(' ')
                            .GroupBy(at => at[..1])
                            .Select(topic => new ConsumerGroupHeartbeatResponse.TopicPartitions
                            {
                                TopicId = ScriptedHost.GetTopicId(topic.Key),
                                Partitions = [.. topic.Select(at => int.Parse(at[2..]))],
                            }),
                    ],
                },
        };

    private ConsumerMembership CreateMember() => new(new MemberSettings { GroupId = "g" }, _host, _host);

    private ConsumerMembership JoinWith(string assigned)
    {
        var member = CreateMember();
        member.Subscribe(["a", "b"], null);
        Assert.Equal(0, _host.Next<ConsumerGroupHeartbeatRequest>().MemberEpoch);
        _host.Respond(CreateResponse(1, assigned));
        return member;
    }

    private void Heartbeat(ConsumerMembership member, ConsumerGroupHeartbeatResponse response)
    {
        _host.NowMs = member.DueMs;
        member.Tick();
        _host.Next<ConsumerGroupHeartbeatRequest>();
        _host.Respond(response);
    }
}

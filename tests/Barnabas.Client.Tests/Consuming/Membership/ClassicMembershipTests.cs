using Barnabas.Base;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Consuming.Membership;

public sealed class ClassicMembershipTests
{
    private readonly ScriptedHost _host = new();

    [Fact]
    public void Member_rejoins_with_its_assigned_id_leads_and_sends_heartbeats()
    {
        var member = CreateMember([new RangeAssignor()]);
        member.Subscribe(["a"], null);
        Assert.Equal("", _host.Next<JoinGroupRequest>().MemberId);
        _host.Respond(new JoinGroupResponse { ErrorCode = ErrorCode.MemberIdRequired, MemberId = "m1" });
        var join = _host.Next<JoinGroupRequest>();
        Assert.Equal("m1", join.MemberId);

        // The other member subscribes to a topic that the leader does not.
        var other = ConsumerProtocol.WriteSubscription(new RangeAssignor(), ["b"], [], [], -1, null);
        _host.Respond(Joined("m1", "range", ("m1", join.Protocols[0].Metadata), ("m2", other)));
        var assignments = _host.Next<SyncGroupRequest>().Assignments;
        Assert.Equal(
            ["m1: a-0 a-1", "m2: b-0 b-1"],
            assignments.Select(each => $"{each.MemberId}: {string.Join(' ', ConsumerProtocol.ReadAssignment(each.Assignment))}")
        );
        _host.Respond(new SyncGroupResponse { Assignment = assignments[0].Assignment });
        Assert.Equal("+a-0 +a-1", _host.TakeEvents());

        member.Tick();
        Assert.Equal(0, _host.PendingCount);
        _host.NowMs = member.DueMs;
        member.Tick();
        Assert.Equal(7, _host.Next<HeartbeatRequest>().GenerationId);
    }

    [Fact]
    public void Eager_member_revokes_everything_before_rejoining_and_keeps_heartbeating()
    {
        var member = JoinWith([new StickyAssignor()], "a-0", "a-1");
        Heartbeat(member, ErrorCode.RebalanceInProgress);
        Assert.Equal("-a-0 -a-1", _host.TakeEvents());
        Heartbeat(member, ErrorCode.RebalanceInProgress);
        Assert.Equal((0, 1), (_host.PendingCount, _host.Released.Count));
        _host.Released.Dequeue()();
        var subscription = ConsumerProtocol.ReadSubscription(
            new StickyAssignor(),
            "m1",
            null,
            _host.Next<JoinGroupRequest>().Protocols[0].Metadata
        );
        Assert.Equal([new TopicPartition("a", 0), new("a", 1)], subscription.Owned);
        Assert.Equal(7, subscription.Generation);
    }

    [Fact]
    public void Cooperative_member_keeps_retained_partitions_and_rejoins_after_revoking()
    {
        var member = JoinWith([new CooperativeStickyAssignor()], "a-0", "a-1");
        Heartbeat(member, ErrorCode.RebalanceInProgress);
        _host.Next<JoinGroupRequest>();
        _host.Respond(Joined("other", "cooperative-sticky"));
        _host.Respond(Synced("a-0"));
        Assert.Equal("-a-1", _host.TakeEvents());
        Assert.Equal(0, _host.PendingCount);
        _host.Released.Dequeue()();
        _host.Next<JoinGroupRequest>();
        _host.Respond(Joined("other", "cooperative-sticky"));
        _host.Respond(Synced("a-0", "b-1"));
        Assert.Equal("+b-1", _host.TakeEvents());
        Assert.Equal([new TopicPartition("a", 0), new("b", 1)], member.Owned);
    }

    [Fact]
    public void Member_is_eager_while_range_is_among_its_assignors()
    {
        var member = JoinWith([new CooperativeStickyAssignor(), new RangeAssignor()], "a-0");
        Heartbeat(member, ErrorCode.RebalanceInProgress);
        Assert.Equal("-a-0", _host.TakeEvents());
        _host.Released.Dequeue()();
        Assert.Equal(["cooperative-sticky", "range"], _host.Next<JoinGroupRequest>().Protocols.Select(protocol => protocol.Name));
    }

    [Theory]
    [InlineData(ErrorCode.UnknownMemberId, "")]
    [InlineData(ErrorCode.IllegalGeneration, "m1")]
    public void Fenced_member_loses_its_partitions_and_rejoins(ErrorCode error, string id)
    {
        var member = JoinWith([new CooperativeStickyAssignor()], "a-0");
        Heartbeat(member, error);
        Assert.Equal("!a-0", _host.TakeEvents());
        Assert.Equal(id, _host.Next<JoinGroupRequest>().MemberId);
        Assert.Empty(member.Owned);
    }

    [Fact]
    public void Rejected_commit_starts_the_rebalance_before_the_next_heartbeat()
    {
        var member = JoinWith([new RangeAssignor()], "a-0");
        member.OnCommitRejected(ErrorCode.RebalanceInProgress);
        Assert.Equal("-a-0", _host.TakeEvents());
    }

    [Fact]
    public void Fenced_static_member_fails_and_names_the_instance_id_setting()
    {
        var member = JoinWith([new RangeAssignor()], "a-0");
        Heartbeat(member, ErrorCode.FencedInstanceId);
        Assert.Equal("!a-0", _host.TakeEvents());
        Assert.Equal(ErrorCode.FencedInstanceId, _host.Failure!.Error);
        Assert.Contains("group.instance.id", _host.Failure.Message);
        Assert.Equal(long.MaxValue, member.DueMs);
    }

    [Fact]
    public void Leader_rejoins_when_a_topic_gains_partitions()
    {
        var member = CreateMember([new CooperativeStickyAssignor()]);
        member.Subscribe(["a"], null);
        _host.Respond(Joined("m1", "cooperative-sticky", ("m1", _host.Next<JoinGroupRequest>().Protocols[0].Metadata)));
        _host.Respond(Synced("a-0", "a-1"));
        member.OnTopicsChanged(topic => _host.Topics[topic]);
        member.OnTopicsChanged(_ => null);
        Assert.Equal(0, _host.PendingCount);
        _host.Topics["a"] = 3;
        member.OnTopicsChanged(topic => _host.Topics[topic]);
        _host.Next<JoinGroupRequest>();
    }

    [Fact]
    public void Member_leaves_when_polling_stops_and_rejoins_when_it_resumes()
    {
        var member = JoinWith([new RangeAssignor()], "a-0");
        member.LeaveOnPollTimeout();
        Assert.Equal("!a-0", _host.TakeEvents());
        Assert.Equal("m1", _host.Next<LeaveGroupRequest>().Members[0].MemberId);
        _host.Respond(new LeaveGroupResponse());
        member.ResumeAfterPollTimeout();
        Assert.Equal("", _host.Next<JoinGroupRequest>().MemberId);
    }

    [Fact]
    public void Response_to_an_earlier_join_is_ignored()
    {
        var member = JoinWith([new RangeAssignor()], "a-0");
        Heartbeat(member, ErrorCode.RebalanceInProgress);
        _host.Released.Dequeue()();
        member.LeaveOnPollTimeout();
        _host.TakeEvents();
        _host.Respond(Joined("other", "range"));
        Assert.Equal("", _host.TakeEvents());
        _host.Next<LeaveGroupRequest>();
    }

    [Fact]
    public void Leave_during_the_first_join_waits_for_the_member_id()
    {
        var member = CreateMember([new RangeAssignor()]);
        member.Subscribe(["a"], null);
        var hasLeft = false;
        member.Leave(() => hasLeft = true);
        Assert.False(hasLeft);
        _host.Respond(new JoinGroupResponse { ErrorCode = ErrorCode.MemberIdRequired, MemberId = "m1" });
        Assert.Equal("m1", _host.Next<LeaveGroupRequest>().Members[0].MemberId);
        _host.Respond(new LeaveGroupResponse());
        Assert.True(hasLeft);
    }

    [Fact]
    public void Leave_without_a_pending_join_completes_immediately()
    {
        var member = CreateMember([new RangeAssignor()]);
        member.Subscribe(["a"], null);
        _host.Fault(ErrorCode.CoordinatorNotAvailable);
        var hasLeft = false;
        member.Leave(() => hasLeft = true);
        Assert.True(hasLeft);
    }

    [Fact]
    public void Join_is_retried_if_the_coordinator_is_unavailable()
    {
        var member = CreateMember([new RangeAssignor()]);
        member.Subscribe(["a"], null);
        _host.Fault(ErrorCode.CoordinatorNotAvailable);
        Assert.Equal(0, _host.PendingCount);
        _host.NowMs = member.DueMs;
        member.Tick();
        _host.Next<JoinGroupRequest>();
    }

    [Fact]
    public void Subscription_change_during_a_join_is_sent_afterwards()
    {
        var member = CreateMember([new CooperativeStickyAssignor()]);
        member.Subscribe(["a"], null);
        member.Subscribe(["b"], null);
        _host.Respond(Joined("other", "cooperative-sticky"));
        _host.Respond(Synced("a-0"));
        Assert.Equal("+a-0 -a-0", _host.TakeEvents());
        _host.Released.Dequeue()();
        var subscription = _host.Next<JoinGroupRequest>().Protocols[0].Metadata;
        Assert.Equal(["b"], ConsumerProtocol.ReadSubscription(new CooperativeStickyAssignor(), "m", null, subscription).Topics);
    }

    private static JoinGroupResponse Joined(string leader, string protocol, params (string Id, byte[] Metadata)[] members) =>
        new()
        {
            GenerationId = 7,
            Leader = leader,
            MemberId = "m1",
            ProtocolName = protocol,
            Members =
            [
                .. members.Select(member => new JoinGroupResponse.JoinGroupResponseMember
                {
                    MemberId = member.Id,
                    Metadata = member.Metadata,
                }),
            ],
        };

    private static SyncGroupResponse Synced(params string[] partitions) =>
        new()
        {
            Assignment = ConsumerProtocol.WriteAssignment(
                partitions.Select(at => new TopicPartition(at.Split('-')[0], int.Parse(at.Split('-')[1])))
            ),
        };

    private ClassicMembership CreateMember(Assignor[] assignors) =>
        new(new MemberSettings { GroupId = "g", Assignors = assignors }, _host, _host);

    private ClassicMembership JoinWith(Assignor[] assignors, params string[] partitions)
    {
        var member = CreateMember(assignors);
        member.Subscribe(["a", "b"], null);
        _host.Respond(Joined("other", assignors[0].Name));
        _host.Respond(Synced(partitions));
        _host.TakeEvents();
        return member;
    }

    private void Heartbeat(ClassicMembership member, ErrorCode error)
    {
        _host.NowMs = member.DueMs;
        member.Tick();
        _host.Next<HeartbeatRequest>();
        _host.Respond(new HeartbeatResponse { ErrorCode = error });
    }
}

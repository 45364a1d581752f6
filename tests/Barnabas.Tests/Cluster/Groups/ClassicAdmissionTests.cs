using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Migration;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.StateMachines;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks JoinGroup for other group types, reserved IDs, and restarts of static members that race with other events.</summary>
public sealed class ClassicAdmissionTests
{
    private readonly GroupFixture _fixture = new() { Image = ConsumerFixture.Topics(("t", 4)) };

    private ClassicGroup Group => _fixture.Coordinator.FindClassic("g")!;

    [Theory, InlineData("consumer"), InlineData("streams")]
    public void Empty_group_of_another_type_is_replaced_only_by_a_join_without_member_id(string type)
    {
        if (type == "consumer")
        {
            _fixture.JoinConsumerGroup("g", "m", "t");
            _fixture.ConsumerHeartbeat("g", "m", -1, null);
        }
        else
        {
            _fixture.StreamsHeartbeat(StreamsFixture.CreateJoin("m"));
            Assert.Equal(ErrorCode.InconsistentGroupProtocol, _fixture.Join(Request("g")).Result.ErrorCode);
            _fixture.StreamsHeartbeat(StreamsFixture.CreateHeartbeat("m", -1));
        }

        Assert.Equal(ErrorCode.UnknownMemberId, _fixture.Join(Request("g", "m")).Result.ErrorCode);
        Assert.Equal(type, _fixture.List().Single().GroupType);
        Assert.Equal(ErrorCode.MemberIdRequired, _fixture.Join(Request("g")).Result.ErrorCode);
        Assert.Equal("classic", _fixture.List().Single().GroupType);
    }

    [Fact]
    public void Share_group_rejects_joins_even_if_empty()
    {
        _fixture.ShareHeartbeat("m", 0, "t");
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, _fixture.Join(Request("g", "m")).Result.ErrorCode);
        _fixture.ShareHeartbeat("m", -1);
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, _fixture.Join(Request("g")).Result.ErrorCode);
    }

    [Fact]
    public void Join_without_a_precheck_is_still_validated() =>
        Assert.Equal(ErrorCode.InvalidSessionTimeout, Submit(Request("g", sessionMs: 1)).Reply.Result.ErrorCode);

    [Fact]
    public void Reserved_id_that_finds_no_place_is_lost_without_a_rebalance()
    {
        var fixture = new GroupFixture(new GroupConfig { InitialRebalanceDelayMs = 0, MaxGroupSize = 1 });
        var reserved = fixture.Join(Request("g")).Result.MemberId;
        fixture.CreateStableGroup("g");
        Assert.Equal(ErrorCode.GroupMaxSizeReached, fixture.Join(Request("g", reserved)).Result.ErrorCode);
        Assert.Equal(ErrorCode.UnknownMemberId, fixture.Leave("g", (reserved, null)).Members[0].ErrorCode);
        Assert.Equal("Stable", fixture.Describe("g").GroupState);
    }

    [Fact]
    public void Reserved_id_leaves_an_empty_group_without_a_new_generation()
    {
        var reserved = _fixture.Join(Request("g")).Result.MemberId;
        Assert.Equal(ErrorCode.None, _fixture.Leave("g", (reserved, null)).Members[0].ErrorCode);
        Assert.Equal((ClassicState.Empty, 0, 1L), (Group.State, Group.Generation, _fixture.Log.EndOffset));
    }

    [Fact]
    public void Unchanged_follower_of_a_converted_group_waits()
    {
        var (_, b) = _fixture.CreateTwoMemberGroup();
        Group.IsConverted = true;
        Assert.False(_fixture.Join(Request("g", b)).HasValue);
    }

    [Fact]
    public void Restart_in_a_converted_group_rebalances()
    {
        CreateStaticMember();
        Group.IsConverted = true;
        Assert.Equal(2, _fixture.Join(Request("g", instance: "i")).Result.GenerationId);
        Assert.False(Group.IsConverted);
    }

    [Fact]
    public void Downgrade_starts_sessions_even_if_a_request_started_the_rebalance()
    {
        var (a, b) = _fixture.CreateTwoMemberGroup();
        Group.IsConverted = true;
        _fixture.Run(Group.Find(a)!.Session!.Deadline.Cancel);
        _fixture.Leave("g", (b, null));
        _fixture.Submit(new CompleteDowngradeOperation("g"));
        _fixture.Advance(10_001);
        Assert.Equal(ClassicState.Empty, Group.State);
    }

    [Fact]
    public void Repeated_join_changes_neither_timeouts_nor_the_session()
    {
        var (a, b) = _fixture.CreateTwoMemberGroup();
        _fixture.Advance(9_000);
        _fixture.Heartbeat("g", a, 2);
        Assert.Equal(2, _fixture.Join(Request("g", b, sessionMs: 60_000, rebalanceMs: 1)).Result.GenerationId);
        Assert.Equal((10_000, 30_000), (Group.Find(b)!.SessionTimeoutMs, Group.Find(b)!.RebalanceTimeoutMs));
        _fixture.Advance(1_001);
        Assert.Equal(a, Group.Members.Single().Id);
    }

    [Fact]
    public void Restart_keeps_the_client_id_and_host()
    {
        CreateStaticMember();
        var id = Submit(Request("g", instance: "i")).Reply.Result.MemberId;
        var member = _fixture.Describe("g").Members.Single();
        Assert.Equal((id, "cl", "/127.0.0.1"), (member.MemberId, member.ClientId, member.ClientHost));
    }

    [Fact]
    public void Member_does_not_expire_while_its_restart_is_uncommitted()
    {
        var (_, reply) = StartUncommittedRestart();
        _fixture.Advance(15_000);
        _fixture.Commit();
        Assert.Equal(ErrorCode.None, reply.Result.ErrorCode);
        _fixture.Advance(10_001);
        Assert.Equal(ClassicState.Empty, Group.State);
    }

    [Fact]
    public void Failed_restart_does_not_restore_a_member_that_left()
    {
        var idle = _fixture.Loop.Timers.Count;
        var (restart, _) = StartUncommittedRestart();
        _fixture.Submit(
            new LeaveGroupOperation(
                new() { GroupId = "g", Members = [new() { GroupInstanceId = "i" }] },
                new GroupCaller("cl", "/127.0.0.1", 5),
                _ => { }
            )
        );
        Fail(restart);
        Assert.Equal((0, idle), (Group.MemberCount, _fixture.Loop.Timers.Count));
    }

    [Fact]
    public void Failed_restart_does_not_undo_a_later_restart()
    {
        var (restart, _) = StartUncommittedRestart();
        var later = _fixture.Join(Request("g", instance: "i"));
        Fail(restart);
        _fixture.Commit();
        Assert.Equal(ErrorCode.None, _fixture.Heartbeat("g", later.Result.MemberId, 1, "i"));
    }

    [Fact]
    public void Failed_restart_leaves_the_members_a_common_protocol()
    {
        var (restart, _) = StartUncommittedRestart();
        var newcomer = _fixture.Join(Request("g", protocols: ("rr", [])), version: 3);
        Fail(restart);
        _fixture.Join(Request("g", instance: "i", protocols: ("rr", [])));
        Assert.Equal("rr", newcomer.Result.ProtocolName);
    }

    // After an error, the client would join without an ID again, and could find the group full or fence a later process.
    [Fact]
    public void Restart_that_an_upgrade_overtakes_succeeds()
    {
        CreateStaticMember();
        _fixture.AutoCommit = false;
        var restart = _fixture.Join(Request("g", instance: "i"));
        _fixture.Submit(
            new ConsumerHeartbeatOperation(
                new()
                {
                    GroupId = "g",
                    MemberId = "m",
                    RebalanceTimeoutMs = 5_000,
                    TopicPartitions = [],
                    SubscribedTopicNames = ["t"],
                },
                new GroupCaller("cl", "/127.0.0.1", 1),
                _ => { }
            )
        );
        _fixture.Commit();
        Assert.Equal(("consumer", ErrorCode.None), (_fixture.List().Single().GroupType, restart.Result.ErrorCode));
        Assert.Equal(ErrorCode.None, _fixture.Sync(Assign("g", restart.Result.MemberId, restart.Result.GenerationId)).Result.ErrorCode);
    }

    [Fact]
    public void Restart_that_a_rebalance_overtakes_gets_the_new_generation()
    {
        var (_, reply) = StartUncommittedRestart();
        var leader = _fixture.Join(Request("g"), version: 3);
        _fixture.Advance(30_001);
        _fixture.Commit();
        Assert.Equal((2, leader.Result.MemberId, false), (reply.Result.GenerationId, reply.Result.Leader, reply.Result.SkipAssignment));
    }

    [Fact]
    public void Reserved_id_leaves_no_timer_when_a_group_without_a_record_is_replaced()
    {
        _fixture.CommitOffset("g", "t", 0, 1);
        _fixture.Join(Request("g"));
        _fixture.JoinConsumerGroup("g", "m", "t");
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        Assert.Equal(0, _fixture.Loop.Timers.Count);
    }

    [Fact]
    public void Member_that_a_record_lists_twice_counts_once()
    {
        CreateStaticMember();
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        var members = ((GroupMetadataRecord)_fixture.Log.Records[^1]).Value!.Members;
        members.Add(members[0]);
        _fixture.Load();
        _fixture.Advance(10_001);
        Assert.Equal(3, _fixture.CreateStableGroup("g").Generation);
    }

    [Theory, InlineData(null), InlineData("absent")]
    public void Group_whose_recorded_leader_is_not_a_member_accepts_a_restart(string? leader)
    {
        CreateStaticMember();
        _fixture.Unload(ErrorCode.NotLeaderOrFollower);
        ((GroupMetadataRecord)_fixture.Log.Records[^1]).Value!.Leader = leader;
        _fixture.Load();
        var response = _fixture.Join(Request("g", instance: "i")).Result;
        Assert.Equal((ErrorCode.None, response.MemberId), (response.ErrorCode, response.Leader));
    }

    [Fact]
    public void Restarted_leader_gets_no_newcomer_that_lacks_the_protocol_of_the_generation()
    {
        var (_, reply) = StartUncommittedRestart();
        _fixture.Join(Request("g", protocols: ("rr", [])), version: 3);
        _fixture.Commit();
        Assert.Equal([reply.Result.MemberId], reply.Result.Members.Select(member => member.MemberId));
    }

    private void CreateStaticMember() => _fixture.CreateStableGroup("g", Request("g", instance: "i"));

    private void Fail(JoinGroupOperation operation) => _fixture.Run(() => operation.Finish(ErrorCode.NotEnoughReplicas));

    private (JoinGroupOperation Operation, Awaited<JoinGroupResponse> Reply) StartUncommittedRestart()
    {
        CreateStaticMember();
        _fixture.AutoCommit = false;
        return Submit(Request("g", instance: "i", protocols: [("range", []), ("rr", [])]));
    }

    private (JoinGroupOperation Operation, Awaited<JoinGroupResponse> Reply) Submit(JoinGroupRequest request)
    {
        var reply = new Awaited<JoinGroupResponse>();
        var operation = new JoinGroupOperation(request, new GroupCaller("other", "/127.0.0.2", 9), reply.Set);
        _fixture.Submit(operation);
        return (operation, reply);
    }
}

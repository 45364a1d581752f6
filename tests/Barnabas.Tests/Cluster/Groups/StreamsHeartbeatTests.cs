using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Groups.Streams;
using Barnabas.Messages;
using static Barnabas.Tests.Cluster.Groups.StreamsFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Tests the errors, epochs and soft state of streams heartbeats, in a group of at most two members.</summary>
public sealed class StreamsHeartbeatTests
{
    private readonly GroupFixture _fixture = new(
        new GroupConfig
        {
            Streams = new StreamsGroupConfig
            {
                InitialRebalanceDelayMs = 0,
                AssignmentIntervalMs = 0,
                MaxGroupSize = 2,
            },
        }
    )
    {
        Image = ConsumerFixture.Topics(("t", 1), ("repartition", 1), ("changelog", 1)),
    };

    private StreamsGroup Group => (StreamsGroup)_fixture.Coordinator.Find("g")!;

    [Fact]
    public void Identity_is_checked_before_capacity_and_capacity_before_the_topology()
    {
        Send(CreateJoin("a", instance: "i"));
        Send(CreateJoin("b"));
        Assert.Equal("UnreleasedInstanceId", Send(CreateJoin("c", instance: "i")));
        Assert.Equal("GroupMaxSizeReached", Send(CreateJoin("c"), request => request.Topology!.Epoch = 1));
        Assert.Equal("FencedMemberEpoch", Send(CreateHeartbeat("a", 9, "7_0")));
    }

    [Fact]
    public void Static_member_returns_to_a_full_group()
    {
        Send(CreateJoin("a", "p", "i"));
        Send(CreateJoin("b"));
        Send(CreateHeartbeat("a", -2, instance: "i"));
        Assert.Equal("-22 -21 -19 19 21 22", _fixture.RecordsOf(() => Assert.Equal("3 [0_0]", Send(CreateJoin("c", "p", "i")))));
    }

    [Theory]
    [InlineData("a")]
    [InlineData("b")]
    public void Returning_static_member_does_not_inherit_task_offsets(string newId)
    {
        Send(CreateJoin("a", "p", "i"), AddSoftState);
        Send(CreateHeartbeat("a", -2, instance: "i"));
        Send(CreateJoin(newId, "q", "i"));
        Assert.Empty(Assert.Single(_fixture.DescribeStreamsGroup().Members).TaskOffsets);
    }

    [Fact]
    public void Invalid_or_absent_stored_topology_is_reported_before_the_tasks()
    {
        Send(CreateJoin("a"));
        Replay(MembershipRecordType.StreamsTopology, new StreamsGroupTopologyValue { Subtopologies = [new() { SubtopologyId = "0" }] });
        Assert.Equal("StreamsInvalidTopology", Send(CreateHeartbeat("a", 2, "7_0")));
        Replay(MembershipRecordType.StreamsTopology, null);
        Assert.Equal("FencedMemberEpoch", Send(CreateHeartbeat("a", 2, "7_0")));
        Assert.Equal("23", _fixture.RecordsOf(() => Send(CreateJoin("a"))));
    }

    [Fact]
    public void Topology_epoch_of_a_member_and_the_validated_epoch_each_raise_the_group_epoch()
    {
        Send(CreateJoin("a"), request => request.Topology!.Epoch = 1);
        Assert.Equal("3 [0_0 1_0] StaleTopology", Send(CreateJoin("a")));
        Group.Metadata.ValidatedTopologyEpoch = -1;
        Assert.Equal("4 StaleTopology", Send(CreateHeartbeat("a", 3)));
    }

    [Fact]
    public void Rack_and_tags_do_not_move_tasks()
    {
        Send(CreateJoin("a"));
        Send(CreateJoin("b"));
        var request = CreateHeartbeat("b", 3);
        (request.RackId, request.ClientTags) = ("r", [new() { Key = "zone", Value = "z" }]);
        Assert.Equal("19 17 20 22", _fixture.RecordsOf(() => Send(request)));
    }

    [Fact]
    public void Long_status_detail_is_truncated()
    {
        var request = CreateJoin(new string('a', short.MaxValue));
        request.ShutdownApplication = true;
        Assert.Equal(8_000, Assert.Single(_fixture.StreamsHeartbeat(request).Response.Status!).StatusDetail.Length);
    }

    [Fact]
    public void Offsets_count_for_the_target_of_the_same_heartbeat()
    {
        Send(CreateJoin("a"));
        Send(CreateJoin("b"), AddSoftState);
        Assert.Equal(new TaskId("0", 0), Assert.Single(Group.GetTarget("b")!.Value).Id);
    }

    [Fact]
    public void Join_that_creates_the_group_keeps_its_soft_state()
    {
        Send(CreateJoin("a"), AddSoftState);
        Assert.Equal("2 ShutdownApplication", Send(CreateHeartbeat("a", 2)));
        Assert.Single(Group.Offsets["a"].Offsets);
    }

    [Fact]
    public void Rejected_heartbeat_leaves_no_soft_state()
    {
        Send(CreateJoin("a"));
        Assert.Equal("InvalidRequest", Send(CreateHeartbeat("a", 2, "0_-1"), AddSoftState));
        Assert.Equal((null, 0, 0), (Group.ShutdownRequester, Group.EndpointEpoch, Group.Offsets["a"].Offsets.Count));
    }

    [Fact]
    public void Failed_join_leaves_no_offsets_or_shutdown_request_in_an_empty_group()
    {
        Send(CreateJoin("a"));
        Send(CreateHeartbeat("a", -1));
        _fixture.Log.Fails = new(ErrorCode.NotEnoughReplicas, -1);
        Assert.Equal("CoordinatorNotAvailable", Send(CreateJoin("b"), AddSoftState));
        Assert.Empty(Group.Offsets);
        Assert.Null(Group.ShutdownRequester);
    }

    private static void AddSoftState(StreamsGroupHeartbeatRequest request) =>
        (request.TaskOffsets, request.ShutdownApplication, request.UserEndpoint) = (
            [new() { SubtopologyId = "0", Offset = 5 }],
            true,
            new() { Host = "a", Port = 1 }
        );

    private void Replay(MembershipRecordType type, IMessage? value) =>
        StreamsGroup.Replay(_fixture.Coordinator, new MembershipRecord(type, "g", null, value));

    private string Send(StreamsGroupHeartbeatRequest request, Action<StreamsGroupHeartbeatRequest>? change = null)
    {
        change?.Invoke(request);
        return _fixture.StreamsHeartbeat(request).Summarize();
    }
}

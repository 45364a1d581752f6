using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using static Barnabas.Shared.ShareSessionClient;

namespace Barnabas.Conformance.Shares;

/// <summary>Sends a fixed sequence of requests to the coordinator of share groups. Owned by its test.</summary>
internal sealed class ShareGroupScript(int port, WireClient connection, Transcript transcript)
{
    private const string Group = "workers",
        Topic = "jobs";

    /// <summary>Runs the steps for a new broker.</summary>
    public void RunFirstPart()
    {
        transcript.Topics[Topic] = CreateTopic(connection, Topic, 2);
        transcript.Topics["extra"] = CreateTopic(connection, "extra");
        Produce(connection, Topic, ["0", "1", "2", "3", "4", "5"]);
        Configure(connection, Group, ("share.auto.offset.reset", "earliest"));
        connection.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { CoordinatorKeys = [Group] }, 6);
        Polling.Until(() => Describe(Group).Groups[0].ErrorCode == ErrorCode.GroupIdNotFound, "the group coordinator");
        InvalidHeartbeats();
        Membership();
        OtherProtocols();
        Offsets();
        Deletion();
        Settle("a", Record("join of the member that stays", Heartbeat("a", 0, [Topic])), 1);
    }

    /// <summary>Continues on the data directory of <see cref="RunFirstPart"/>.</summary>
    public void RunSecondPart()
    {
        Polling.Until(() => Describe(Group).Groups[0].ErrorCode == ErrorCode.None, "the group coordinator");
        var epoch = Record("moved share group", Describe(Group)).Groups[0].Members[0].MemberEpoch;
        Record("its member continues without a new assignment", Heartbeat("a", epoch));
        Record("its member leaves", Heartbeat("a", -1));
    }

    private void InvalidHeartbeats()
    {
        Record("join without a group ID", Heartbeat("a", 0, [Topic], group: ""));
        Record("join without a member ID", Heartbeat("", 0, [Topic]));
        Record("join without a subscription", Heartbeat("a", 0));
        Record("join with an empty subscription", Heartbeat("a", 0, []));
        Record("epoch -2", Heartbeat("a", -2));
        Record("heartbeat for an unknown group", Heartbeat("a", 1));
        Record("leaving an unknown group", Heartbeat("a", -1));
        Record("describing unknown groups", Describe(Group, ""));
    }

    private void Membership()
    {
        var epoch = Settle("a", Record("first join", Heartbeat("a", 0, [Topic, "absent"])), 1);
        Record("unchanged assignment", Heartbeat("a", epoch));
        Record("repeated subscription", Heartbeat("a", epoch, [Topic, "absent"]));
        Record("previous epoch", Heartbeat("a", epoch - 1));
        Record("future epoch", Heartbeat("a", epoch + 1));
        Record("unknown member", Heartbeat("b", epoch));
        Record("unknown member leaves", Heartbeat("b", -1));
        Record("one member", Describe(Group));

        // The subscriptions do not overlap, because equally good assignments may differ.
        Settle("b", Record("second member", Heartbeat("b", 0, ["extra"])), 1);
        Record("two members", Describe(Group));
        epoch = Record("the first member catches up", Heartbeat("a", epoch)).MemberEpoch;
        Record("epoch that is too old", Heartbeat("a", 1));
        Record("second member leaves", Heartbeat("b", -1));
        Record("smaller subscription", Heartbeat("a", epoch, [Topic]));
        epoch = Record("rejoin", Heartbeat("a", 0, [Topic])).MemberEpoch;
        var rack = new ShareGroupHeartbeatRequest
        {
            GroupId = Group,
            MemberId = "a",
            MemberEpoch = epoch,
            RackId = "r",
        };
        Record("rack", connection.Call<ShareGroupHeartbeatResponse>(rack, 1));
        Record("repeated topic", Heartbeat("a", epoch, [Topic, Topic]));
        Record("the rack stays", Describe(Group));
    }

    private void OtherProtocols()
    {
        var list = new ListGroupsRequest { TypesFilter = ["share"] };
        transcript.Record("list", connection.Call<ListGroupsResponse>(list, 5), 5);
        var join = new ConsumerGroupHeartbeatRequest
        {
            GroupId = Group,
            MemberId = "c",
            RebalanceTimeoutMs = 1000,
            SubscribedTopicNames = [Topic],
            TopicPartitions = [],
        };
        Record("consumer joins a share group", connection.Call<ConsumerGroupHeartbeatResponse>(join, 1));
        transcript.Record(
            "classic description",
            connection.Call<DescribeGroupsResponse>(new DescribeGroupsRequest { Groups = [Group] }, 6),
            6
        );
        var commit = new OffsetCommitRequest
        {
            GroupId = Group,
            GenerationIdOrMemberEpoch = -1,
            Topics = [new() { Name = Topic, Partitions = [new()] }],
        };
        transcript.Record("commit to a share group", connection.Call<OffsetCommitResponse>(commit, 9), 9);
        var fetch = new OffsetFetchRequest
        {
            Groups =
            [
                new()
                {
                    GroupId = Group,
                    MemberEpoch = -1,
                    Topics = null,
                },
            ],
        };
        transcript.Record("committed offsets of a share group", connection.Call<OffsetFetchResponse>(fetch, 9), 9);
        join.GroupId = "consumers";
        Polling.Until(() => connection.Call<ConsumerGroupHeartbeatResponse>(join, 1).ErrorCode == ErrorCode.None, "the consumer group");
        Record("share consumer joins a consumer group", Heartbeat("a", 0, [Topic], group: "consumers"));
        Record("describing a consumer group", Describe("consumers"));
        Record("altering a consumer group", Alter("consumers", (Topic, 0, 1)), 0);
        Record("deleting offsets of a consumer group", DeleteOffsets("consumers", Topic), 0);
    }

    private void Offsets()
    {
        Record("offsets before the first fetch", DescribeOffsets(Group, null));
        using (var member = new ShareSessionClient(port, Group, "a", transcript.Topics[Topic]))
        {
            member.Fetch();
            Assert.Equal(ErrorCode.None, member.Acknowledge(0, 1, Accept));
            Assert.Equal(ErrorCode.None, member.Acknowledge(3, 3, Accept));
            Record("offsets and lag", DescribeOffsets(Group, null));
            Record("offsets without lag", DescribeOffsets(Group, null, version: 0), 0);
            Assert.Equal(
                ErrorCode.None,
                member.Acknowledge(request => request.ShareSessionEpoch = -1, (2, 2, [Accept]), (4, 5, [Accept])).ErrorCode
            );
        }

        Record("offsets of an unknown topic", DescribeOffsets(Group, [("absent", 0)]));
        Record("offsets of an unknown group", DescribeOffsets("nobody", null));
        Record("a partition of an unknown group", DescribeOffsets("nobody", [(Topic, 0)]));
        Record("offsets without a group ID", DescribeOffsets("", null));
        Record("altering a group with members", Alter(Group, (Topic, 0, 1)), 0);
        Record("deleting offsets of a group with members", DeleteOffsets(Group, Topic), 0);
        Record("deleting a group with members", Delete(Group), 2);
        Record("last member leaves", Heartbeat("a", -1));
        Record("empty group", Describe(Group));
        Record("altering", Alter(Group, (Topic, 0, 2)), 0);
        Record("altered offsets", DescribeOffsets(Group, [(Topic, 0)]));
        Record("altering unknown partitions", Alter(Group, (Topic, 7, 2), ("absent", 0, 2)), 0);
        Record("altering nothing", Alter(Group), 0);
        Record("altering without a group ID", Alter("", (Topic, 0, 1)), 0);
        Record("altering creates a group", Alter("created", (Topic, 0, 4)), 0);
        Record("offsets of the created group", DescribeOffsets("created", null));
    }

    private void Deletion()
    {
        Record("deleting offsets", DeleteOffsets(Group, "extra", "absent"), 0);
        Record("deleting them again", DeleteOffsets(Group, "extra"), 0);
        Record("remaining offsets", DescribeOffsets(Group, null));
        Record("deleting offsets of an unknown group", DeleteOffsets("nobody", Topic), 0);
        Record("deleting offsets without a group ID", DeleteOffsets("", Topic), 0);
        Record("deleting the group", Delete(Group), 2);
        Record("deleted group", Describe(Group));
        Record("offsets of the deleted group", DescribeOffsets(Group, [(Topic, 0)]));
    }

    // Records the heartbeat that assigns the topics, which follows the initialization of their state, and returns its epoch.
    private int Settle(string member, ShareGroupHeartbeatResponse joined, int topics) =>
        Record(
            $"assignment of {member}",
            Polling.Retry(() => Heartbeat(member, joined.MemberEpoch), response => response.Assignment?.TopicPartitions.Count != topics)
        ).MemberEpoch;

    private ShareGroupHeartbeatResponse Heartbeat(string member, int epoch, List<string>? topics = null, string group = Group) =>
        connection.Call<ShareGroupHeartbeatResponse>(
            new ShareGroupHeartbeatRequest
            {
                GroupId = group,
                MemberId = member,
                MemberEpoch = epoch,
                SubscribedTopicNames = topics,
            },
            1
        );

    private ShareGroupDescribeResponse Describe(params List<string> groups) =>
        connection.Call<ShareGroupDescribeResponse>(
            new ShareGroupDescribeRequest { GroupIds = groups, IncludeAuthorizedOperations = true },
            1
        );

    private DescribeShareGroupOffsetsResponse DescribeOffsets(string group, (string Topic, int Index)[]? partitions, short version = 1)
    {
        var request = new DescribeShareGroupOffsetsRequest
        {
            Groups = [new() { GroupId = group, Topics = partitions is null ? null : [] }],
        };
        foreach (var (topic, index) in partitions ?? [])
        {
            request.Groups[0].Topics!.Add(new() { TopicName = topic, Partitions = [index] });
        }

        return connection.Call<DescribeShareGroupOffsetsResponse>(request, version);
    }

    private AlterShareGroupOffsetsResponse Alter(string group, params (string Topic, int Index, long Offset)[] offsets)
    {
        var request = new AlterShareGroupOffsetsRequest { GroupId = group };
        foreach (var (topic, index, offset) in offsets)
        {
            request.Topics.Add(new() { TopicName = topic, Partitions = [new() { PartitionIndex = index, StartOffset = offset }] });
        }

        return connection.Call<AlterShareGroupOffsetsResponse>(request, 0);
    }

    private DeleteShareGroupOffsetsResponse DeleteOffsets(string group, params string[] topics)
    {
        var request = new DeleteShareGroupOffsetsRequest { GroupId = group };
        Array.ForEach(topics, topic => request.Topics.Add(new() { TopicName = topic }));
        return connection.Call<DeleteShareGroupOffsetsResponse>(request, 0);
    }

    private DeleteGroupsResponse Delete(string group) =>
        connection.Call<DeleteGroupsResponse>(new DeleteGroupsRequest { GroupsNames = [group] }, 2);

    private T Record<T>(string step, T response, short version = 1)
        where T : IMessage => transcript.Record(step, response, version);
}

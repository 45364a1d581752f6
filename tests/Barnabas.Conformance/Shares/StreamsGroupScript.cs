using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Conformance.Transactions;
using Barnabas.Messages;
using Barnabas.Shared;
using static Barnabas.Shared.ShareSessionClient;

namespace Barnabas.Conformance.Shares;

using Change = Action<StreamsGroupHeartbeatRequest>;
using Subtopology = StreamsGroupHeartbeatRequest.Subtopology;

/// <summary>
/// Sends a fixed sequence of requests to the coordinator of streams groups. The topology repartitions one topic in subtopology 0, and has
/// state in subtopology 1. Owned by its test.
/// </summary>
internal sealed class StreamsGroupScript(int port, WireClient connection, Transcript transcript)
{
    private const string Source = "words";

    private string _group = "app";

    /// <summary>Runs the steps for a new broker.</summary>
    public void RunFirstPart()
    {
        transcript.Topics[Source] = CreateTopic(connection, Source);
        transcript.Topics["wide"] = CreateTopic(connection, "wide", 2);
        InvalidHeartbeats();
        TopologiesThatAreNotReady();
        Assignment();
        CommitsOfAConsumerGroup();
        StaticMember();
        ChangedFields("dynamic-fields", null);
        ChangedFields("static-fields", "i");
        Statuses();
        ReturnToClassic();
        _group = "staying";
        Join("join of the member that stays", "a");
    }

    /// <summary>Continues on the data directory of <see cref="RunFirstPart"/>.</summary>
    public void RunSecondPart()
    {
        _group = "staying";
        Polling.Until(() => Describe().Groups[0].ErrorCode == ErrorCode.None, "the group coordinator");
        var epoch = transcript.Record("moved streams group", DescribeMembers(), 1).Groups[0].Members[0].MemberEpoch;
        Beat("its member continues without a new assignment", "a", epoch);
        Join("the same topology joins", "b");
    }

    private static Subtopology First(StreamsGroupHeartbeatRequest request) => request.Topology!.Subtopologies[0];

    private static Subtopology Second(StreamsGroupHeartbeatRequest request) => request.Topology!.Subtopologies[1];

    private static Change Owning(params string[] subtopologies) =>
        request =>
        {
            (request.ActiveTasks, request.StandbyTasks, request.WarmupTasks) = ([], [], []);
            Array.ForEach(subtopologies, id => request.ActiveTasks.Add(new() { SubtopologyId = id, Partitions = [0] }));
        };

    private void InvalidHeartbeats()
    {
        Join("join without a group ID", "a", request => request.GroupId = "");
        Join("join without a member ID", "");
        Join("empty instance ID", "a", request => request.InstanceId = "");
        Join("no rebalance timeout", "a", request => request.RebalanceTimeoutMs = -1);
        Join("no topology", "a", request => request.Topology = null);
        Join("join with tasks", "a", Owning("0"));
        Join("join without task lists", "a", request => request.StandbyTasks = null);
        Join("pattern as the source", "a", request => First(request).SourceTopicRegex = ["w.*"]);
        Join("internal topic as the source", "a", request => First(request).SourceTopics = ["__consumer_offsets"]);
        Join("invalid topic name", "a", request => First(request).SourceTopics = ["a b"]);
        Join("changelog with a partition count", "a", request => Second(request).StateChangelogTopics[0].Partitions = 1);
        Join("subtopology without a source", "a", request => First(request).SourceTopics = []);
        Join("repartition topic without a writer", "a", request => First(request).RepartitionSinkTopics = []);
        Beat("heartbeat for an unknown group", "a", 1);
        Beat("leaving an unknown group", "a", -1);
        Beat("static leave without an instance ID", "a", -2);
        Beat("epoch -3", "a", -3);
        transcript.Record("unknown group", Describe(), 1);
        var description = new StreamsGroupTopologyDescriptionUpdateRequest { GroupId = _group, MemberId = "a" };
        transcript.Record("topology description", connection.Call<StreamsGroupTopologyDescriptionUpdateResponse>(description, 0), 0);
    }

    private void TopologiesThatAreNotReady()
    {
        (string, Change)[] cases =
        [
            ("missing-source", request => First(request).SourceTopics = ["absent"]),
            ("not-copartitioned", request =>
                (First(request).SourceTopics, First(request).CopartitionGroups) = ([Source, "wide"], [new() { SourceTopics = [0, 1] }])
            ),
            ("wrong-changelog", request => Second(request).StateChangelogTopics[0].Name = "wide"),
        ];
        foreach (var (group, change) in cases)
        {
            _group = group;
            Join(group, "a", change);
            transcript.Record(group, Describe(), 1);
        }

        _group = "delayed";
        Configure(connection, _group, ("streams.initial.rebalance.delay.ms", "3600000"));
        Join("initial delay", "a", request => First(request).SourceTopics = ["absent"]);
        transcript.Record("delayed group", Describe(), 1);
    }

    private void Assignment()
    {
        _group = "app";
        var epoch = Join("missing internal topics", "a", request => request.UserEndpoint = new() { Host = "a", Port = 1 }).MemberEpoch;

        // A heartbeat between the creation of the two topics would add an epoch.
        Polling.Until(() => GetOffset(connection, "repartition") == 0 && GetOffset(connection, "changelog") == 0, "the internal topics");
        var configs = new DescribeConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 2,
                    ResourceName = "changelog",
                    ConfigurationKeys = ["cleanup.policy"],
                },
            ],
        };
        transcript.Record("configuration of the changelog", connection.Call<DescribeConfigsResponse>(configs, 4), 4);
        epoch = Beat("first assignment", "a", epoch).MemberEpoch;
        Beat("tasks are reported", "a", epoch, Owning("0", "1") + (request => request.EndpointInformationEpoch = 99));
        Beat("task outside the topology", "a", epoch, Owning("7"));
        Beat("partial task lists", "a", epoch, request => request.ActiveTasks = []);
        Beat("topology in a later heartbeat", "a", epoch, request => request.Topology = new());
        Beat("future epoch", "a", epoch + 1);
        Beat("unknown member", "b", epoch);
        Join("another topology", "b", request => First(request).SourceTopics = ["wide"]);
        Join("another topology with a higher epoch", "b", request =>
            (request.Topology!.Epoch, First(request).SourceTopics) = (1, ["wide"])
        );
        Beat("task offsets", "a", epoch, request =>
            (request.TaskOffsets, request.TaskEndOffsets) = (
                [new() { SubtopologyId = "1", Offset = 5 }],
                [new() { SubtopologyId = "1", Offset = 9 }]
            )
        );
        transcript.Record("stable group", Describe(), 1);
        transcript.Record("stable group, version 0", Describe(0), 0);
        Rebalance(epoch);
    }

    private void Rebalance(int epoch)
    {
        Configure(connection, _group, ("streams.num.standby.replicas", "1"));
        var next = Join("second member", "b").MemberEpoch;
        var kept = Beat("revocation", "a", epoch).ActiveTasks![0].SubtopologyId;
        Beat("the task is not released yet", "b", next);
        transcript.Record("reconciling group", Describe(), 1);
        Beat("the task is reported as revoked", "a", epoch, Owning(kept));
        Beat("the task has moved", "b", next);
        Beat("fenced epoch", "a", epoch, Owning("0", "1"));
        Commits("a", epoch, next, (Source, 0), ("repartition", 0));
        Beat("shutdown request", "a", next, request => request.ShutdownApplication = true);
        Beat("shutdown status, version 0", "b", next, version: 0);
        Beat("second member leaves", "b", -1);
        Beat("first member leaves", "a", -1);
        transcript.Record("empty group", Describe(), 1);
    }

    private void CommitsOfAConsumerGroup()
    {
        _group = "epochs";
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = _group,
            MemberId = "a",
            RebalanceTimeoutMs = 3_600_000,
            SubscribedTopicNames = [Source],
            TopicPartitions = [],
        };
        var first = request.MemberEpoch = connection.Call<ConsumerGroupHeartbeatResponse>(request, 1).MemberEpoch;
        request.SubscribedTopicNames = [Source, "wide"];
        Commits("a", first, connection.Call<ConsumerGroupHeartbeatResponse>(request, 1).MemberEpoch, (Source, 0), ("wide", 0));
    }

    // The member has had one of the two partitions since the old epoch.
    private void Commits(string member, int oldEpoch, int currentEpoch, params (string Topic, int Index)[] both)
    {
        using var other = new WireClient(port);
        var producer = new TransactionProducer(other).Begin(_group);
        foreach (var epoch in (int[])[oldEpoch, currentEpoch, currentEpoch + 1, -1])
        {
            foreach (var partitions in (IEnumerable<(string, int)[]>)[both[..1], both[1..], both])
            {
                var plain = new OffsetCommitRequest
                {
                    GroupId = _group,
                    MemberId = member,
                    GenerationIdOrMemberEpoch = epoch,
                };
                var transactional = new TxnOffsetCommitRequest
                {
                    TransactionalId = _group,
                    ProducerId = producer.ProducerId,
                    ProducerEpoch = producer.ProducerEpoch,
                    GroupId = _group,
                    MemberId = member,
                    GenerationIdOrMemberEpoch = epoch,
                };
                foreach (var (topic, index) in partitions)
                {
                    plain.Topics.Add(new() { Name = topic, Partitions = [new() { PartitionIndex = index }] });
                    transactional.Topics.Add(new() { Name = topic, Partitions = [new() { PartitionIndex = index }] });
                }

                var step = $"{_group}: commit of {string.Join(", ", partitions)} with epoch {epoch}";
                transcript.Record(step, connection.Call<OffsetCommitResponse>(plain, 9), 9);
                transcript.Record($"{step} in a transaction", connection.Call<TxnOffsetCommitResponse>(transactional, 5), 5);
            }
        }

        Assert.Equal(ErrorCode.None, new TransactionProducer(other).End(_group, producer, commit: true).ErrorCode);
    }

    private void StaticMember()
    {
        _group = "static";
        Change instance = request => (request.InstanceId, request.ProcessId) = ("i", "p");
        var epoch = Join("static member", "a", instance).MemberEpoch;
        Join("instance ID in use", "b", instance);
        Beat("another member with the instance ID", "b", epoch, instance);
        Beat("static leave", "a", -2, instance);
        transcript.Record("absent static member", DescribeMembers(), 1);
        Join("static member returns", "b", instance);
        Beat("the replaced member is fenced", "a", epoch, instance);
    }

    private void ChangedFields(string group, string? instanceId)
    {
        _group = group;
        Change instance = request => request.InstanceId = instanceId;
        var epoch = Join($"{group}: join", "a", instance).MemberEpoch;
        (string, Change)[] cases =
        [
            ("rebalance timeout", request => request.RebalanceTimeoutMs = 3_000_000),
            ("rack", request => request.RackId = "r"),
            ("tags", request => request.ClientTags = []),
            ("endpoint", request => request.UserEndpoint = new() { Host = "a", Port = 2 }),
            ("process", request => request.ProcessId = "q"),
            ("offsets", request => request.TaskOffsets = [new() { SubtopologyId = "1", Offset = 5 }]),
            ("end offsets", request => request.TaskEndOffsets = [new() { SubtopologyId = "1", Offset = 9 }]),
        ];
        foreach (var (field, change) in cases)
        {
            epoch = Beat($"{group}: {field}", "a", epoch, instance + change).MemberEpoch;
        }

        transcript.Record(group, DescribeMembers(), 1);
        Beat($"{group}: partition out of range", "a", epoch, instance + Owning("0") + (each => each.ActiveTasks![0].Partitions = [1]));
        Join($"{group}: rejoin without an endpoint", "a", instance);
    }

    private void Statuses()
    {
        _group = "statuses";
        Configure(connection, _group, ("streams.assignment.interval.ms", "3600000"));
        var epoch = Join("topology epoch 1", "a", request => request.Topology!.Epoch = 1).MemberEpoch;
        Join("stale topology within the assignment interval", "b", request => First(request).SourceTopics = ["wide"]);
        Beat("the target is unchanged", "a", epoch);
        Join("same topology with a higher epoch", "c", request => request.Topology!.Epoch = 2);
        transcript.Record("group that awaits its assignment", DescribeMembers(), 1);
    }

    private void ReturnToClassic()
    {
        var join = new JoinGroupRequest
        {
            GroupId = "static",
            SessionTimeoutMs = 30_000,
            RebalanceTimeoutMs = 30_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "stream" }],
        };
        transcript.Steps.Add(("classic member joins a running group", $"{connection.Call<JoinGroupResponse>(join, 9).ErrorCode}"));
        _group = join.GroupId = "app";
        transcript.Steps.Add(("classic member joins an empty group", $"{connection.Call<JoinGroupResponse>(join, 9).ErrorCode}"));
        Polling.Until(() => Describe().Groups[0].ErrorCode == ErrorCode.GroupIdNotFound, "the group to be classic");
        var fetch = new OffsetFetchRequest
        {
            Groups =
            [
                new()
                {
                    GroupId = _group,
                    MemberEpoch = -1,
                    Topics = null,
                },
            ],
        };
        transcript.Record("it has kept its offsets", connection.Call<OffsetFetchResponse>(fetch, 9), 9);
    }

    private StreamsGroupHeartbeatResponse Join(string step, string member, Change? change = null) => Beat(step, member, 0, request =>
        {
            Owning()(request);
            (request.ProcessId, request.RebalanceTimeoutMs, request.ClientTags) = (
                member,
                3_600_000,
                [new() { Key = "zone", Value = member }]
            );
            request.Topology = new()
            {
                Subtopologies =
                [
                    new()
                    {
                        SubtopologyId = "0",
                        SourceTopics = [Source],
                        RepartitionSinkTopics = ["repartition"],
                    },
                    new()
                    {
                        SubtopologyId = "1",
                        RepartitionSourceTopics = [new() { Name = "repartition" }],
                        StateChangelogTopics =
                        [
                            new() { Name = "changelog", TopicConfigs = [new() { Key = "cleanup.policy", Value = "compact" }] },
                        ],
                    },
                ],
            };
            change?.Invoke(request);
        });

    private StreamsGroupHeartbeatResponse Beat(string step, string member, int epoch, Change? change = null, short version = 1)
    {
        var request = new StreamsGroupHeartbeatRequest
        {
            GroupId = _group,
            MemberId = member,
            MemberEpoch = epoch,
        };
        change?.Invoke(request);
        return transcript.Record(step, connection.Call<StreamsGroupHeartbeatResponse>(request, version), version);
    }

    // Kafka reports 0 partitions for the internal topics until the next heartbeat, while Barnabas derives their counts.
    private StreamsGroupDescribeResponse DescribeMembers()
    {
        var response = Describe();
        response.Groups[0].Topology = null;
        return response;
    }

    private StreamsGroupDescribeResponse Describe(short version = 1) =>
        connection.Call<StreamsGroupDescribeResponse>(
            new StreamsGroupDescribeRequest { GroupIds = [_group], IncludeAuthorizedOperations = true },
            version
        );
}

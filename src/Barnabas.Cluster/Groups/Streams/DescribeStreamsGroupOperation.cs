using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using Described = StreamsGroupDescribeResponse;
using DescribedGroup = StreamsGroupDescribeResponse.DescribedGroup;

/// <summary>Describes one streams group. Created on any thread, then owned by the coordinator's loop.</summary>
public sealed class DescribeStreamsGroupOperation(string groupId, Action<DescribedGroup> reply) : GroupRequest<DescribedGroup>(reply)
{
    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config) => groupId.Length == 0 ? ErrorCode.InvalidGroupId : ErrorCode.None;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        if (stateMachine.Find(groupId) is not StreamsGroup group)
        {
            var error = GroupError.NotFound(stateMachine, groupId, StreamsGroup.TypeName);
            Response = new DescribedGroup
            {
                GroupId = groupId,
                ErrorCode = error.Error,
                ErrorMessage = error.Message,
            };
            return;
        }

        Response = new DescribedGroup
        {
            GroupId = groupId,
            GroupState = group.StateName,
            GroupEpoch = group.Epoch,
            AssignmentEpoch = group.TargetEpoch,
            AssignorName = StreamsGroupConfig.AssignorName,
            Topology = group.Topology is null ? null : Describe(group, group.Topology, stateMachine.Image),
            Members = [.. group.Members.Select(member => Describe(group, member))],
        };
    }

    /// <inheritdoc/>
    protected override DescribedGroup CreateErrorResponse(ErrorCode error) => new() { GroupId = groupId, ErrorCode = error };

    // The internal topics of a ready topology are described with their derived partition counts.
    private static Described.Topology Describe(StreamsGroup group, StreamsTopology topology, MetadataImage image)
    {
        var isReady = group.GetPlan(image).IsReady;
        return new Described.Topology
        {
            Epoch = topology.Epoch,
            Subtopologies =
            [
                .. topology.Subtopologies.Select(each => new Described.Subtopology
                {
                    SubtopologyId = each.SubtopologyId,
                    SourceTopics = [.. each.SourceTopics.Order(StringComparer.Ordinal)],
                    RepartitionSinkTopics = [.. each.RepartitionSinkTopics.Order(StringComparer.Ordinal)],
                    StateChangelogTopics = DescribeTopics(each.StateChangelogTopics),
                    RepartitionSourceTopics = DescribeTopics(each.RepartitionSourceTopics),
                }),
            ],
        };

        List<Described.TopicInfo> DescribeTopics(List<StreamsGroupTopologyValue.TopicInfo> topics) =>
            [
                .. topics
                    .OrderBy(topic => topic.Name, StringComparer.Ordinal)
                    .Select(topic => new Described.TopicInfo
                    {
                        Name = topic.Name,
                        Partitions = isReady ? image.Topics.Find(topic.Name)!.Partitions.Length : topic.Partitions,
                        ReplicationFactor = topic.ReplicationFactor,
                        TopicConfigs = topic.TopicConfigs.ConvertAll(config => new Described.KeyValue
                        {
                            Key = config.Key,
                            Value = config.Value,
                        }),
                    }),
            ];
    }

    private static Described.Member Describe(StreamsGroup group, StreamsMember member) =>
        new()
        {
            MemberId = member.Id,
            MemberEpoch = member.Epoch,
            InstanceId = member.InstanceId,
            RackId = member.RackId,
            ClientId = member.ClientId,
            ClientHost = member.ClientHost,
            TopologyEpoch = member.TopologyEpoch,
            ProcessId = member.ProcessId,
            UserEndpoint = member.Endpoint is var (host, port) ? new Described.Endpoint { Host = host, Port = port } : null,
            ClientTags = [.. member.Tags.Select(tag => new Described.KeyValue { Key = tag.Key, Value = tag.Value })],
            TaskOffsets = Describe(group.Offsets.GetValueOrDefault(member.Id)?.Offsets ?? []),
            TaskEndOffsets = Describe(group.Offsets.GetValueOrDefault(member.Id)?.EndOffsets ?? []),
            Assignment = Describe(member.Tasks),
            TargetAssignment = Describe(group.GetTarget(member.Id) ?? []),
        };

    private static List<Described.TaskOffset> Describe(List<StreamsGroupHeartbeatRequest.TaskOffset> offsets) =>
        [
            .. offsets
                .OrderBy(each => new TaskId(each.SubtopologyId, each.Partition))
                .Select(each => new Described.TaskOffset
                {
                    SubtopologyId = each.SubtopologyId,
                    Partition = each.Partition,
                    Offset = each.Offset,
                }),
        ];

    private static Described.Assignment Describe(IEnumerable<StreamsTask> tasks)
    {
        return new Described.Assignment
        {
            ActiveTasks = Get(TaskRole.Active),
            StandbyTasks = Get(TaskRole.Standby),
            WarmupTasks = Get(TaskRole.Warmup),
        };

        List<Described.TaskIds> Get(TaskRole role) =>
            tasks.BySubtopology(role, (id, partitions) => new Described.TaskIds { SubtopologyId = id, Partitions = partitions });
    }
}

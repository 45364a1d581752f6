using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

/// <summary>Validates a StreamsGroupHeartbeat request and its topology without the coordinator's state. Stateless.</summary>
public static class TopologyChecks
{
    /// <summary>The maximum number of subtopologies. Deriving the partition counts can take quadratic time.</summary>
    private const int MaxSubtopologies = 2_000;

    /// <summary>Returns the distinct names of all topics in a request's topology.</summary>
    public static List<string> GetTopics(StreamsGroupHeartbeatRequest request) =>
    [
        .. (request.Topology?.Subtopologies ?? []).SelectMany(each => each.SourceTopics.Concat(each.RepartitionSinkTopics)
            .Concat(each.RepartitionSourceTopics.Concat(each.StateChangelogTopics).Select(topic => topic.Name))).Distinct(),
    ];

    /// <summary>Returns the first error of a request, in Kafka's order, or null.</summary>
    internal static GroupError? Validate(StreamsGroupHeartbeatRequest request)
    {
        var hasRegex = request.Topology?.Subtopologies.Exists(each => each.SourceTopicRegex.Count > 0) == true;
        return ValidateNames(GetTopics(request))
            ?? (hasRegex ? GroupError.Invalid("Regular expressions for source topics are not supported yet.") : null)
            ?? MemberIdChecks.Validate(request.GroupId, request.MemberId, request.InstanceId, request.RackId)
            ?? (request.MemberEpoch == 0 ? ValidateJoin(request) : ValidateLaterHeartbeat(request));
    }

    /// <summary>Returns a message if the topology contradicts itself; otherwise null.</summary>
    internal static string? ValidateStructure(StreamsTopology topology)
    {
        if (topology.Subtopologies.Length > MaxSubtopologies)
        {
            return $"The topology has {topology.Subtopologies.Length} subtopologies, but a group may have at most {MaxSubtopologies}.";
        }

        string? previousId = null;
        foreach (var each in topology.Subtopologies)
        {
            var problem = each.SubtopologyId == previousId ? $"Subtopology {each.SubtopologyId} occurs more than once."
                : !StreamsTopology.GetInputs(each).Any() ? $"No source topics found for subtopology {each.SubtopologyId}"
                : each.RepartitionSourceTopics.Find(topic => topic.Partitions < 0) is { } negative
                    ? $"Repartition topic {negative.Name} has the negative partition count {negative.Partitions}."
                : each.CopartitionGroups.Exists(group => HasInvalidIndex(group.SourceTopics, each.SourceTopics.Count)
                    || HasInvalidIndex(group.RepartitionSourceTopics, each.RepartitionSourceTopics.Count))
                    ? $"A copartition group of subtopology {each.SubtopologyId} refers to a topic that the subtopology does not read."
                : null;
            if (problem is not null)
            {
                return problem;
            }

            previousId = each.SubtopologyId;
        }

        return null;
    }

    private static bool HasInvalidIndex(List<short> indexes, int count) => indexes.Exists(index => index < 0 || index >= count);

    private static GroupError InvalidTopology(string message) => new(ErrorCode.StreamsInvalidTopology, message);

    private static GroupError? ValidateNames(List<string> topics) =>
        topics.FindAll(TopicNames.IsInternal) is [_, ..] prohibited
            ? InvalidTopology($"Use of Kafka internal topics {string.Join(',', prohibited)} in a Kafka Streams topology is prohibited.")
        : topics.FindAll(name => TopicNames.Validate(name) is not null) is [_, ..] invalid
            ? InvalidTopology($"Topic names {string.Join(',', invalid)} are not valid topic names.")
        : null;

    private static GroupError? ValidateJoin(StreamsGroupHeartbeatRequest request) => request switch
    {
        { RebalanceTimeoutMs: -1 } => GroupError.Invalid("RebalanceTimeoutMs must be provided in first request."),
        { ActiveTasks: not [] } => GroupError.Invalid("ActiveTasks must be empty when (re-)joining."),
        { StandbyTasks: not [] } => GroupError.Invalid("StandbyTasks must be empty when (re-)joining."),
        { WarmupTasks: not [] } => GroupError.Invalid("WarmupTasks must be empty when (re-)joining."),
        { Topology: null } => GroupError.Invalid("Topology must be non-null when (re-)joining."),
        _ => request.Topology.Subtopologies.SelectMany(each => each.StateChangelogTopics).FirstOrDefault(topic => topic.Partitions != 0)
            is { } changelog
            ? InvalidTopology(
                $"Changelog topic {changelog.Name} must have an undefined partition count, but it is set to {changelog.Partitions}.")
            : null,
    };

    private static GroupError? ValidateLaterHeartbeat(StreamsGroupHeartbeatRequest request) => request switch
    {
        { MemberEpoch: GroupMember.StaticLeaveEpoch, InstanceId: null } => GroupError.Invalid("InstanceId can't be null."),
        { MemberEpoch: < GroupMember.StaticLeaveEpoch } =>
            GroupError.Invalid($"MemberEpoch is {request.MemberEpoch}, but must be greater than or equal to -2."),
        not ({ ActiveTasks: null, StandbyTasks: null, WarmupTasks: null } or { ActiveTasks: { }, StandbyTasks: { }, WarmupTasks: { } }) =>
            GroupError.Invalid("If one task-type is non-null, all must be non-null."),
        { Topology: not null } => GroupError.Invalid("Topology can only be provided when (re-)joining."),
        _ => null,
    };
}

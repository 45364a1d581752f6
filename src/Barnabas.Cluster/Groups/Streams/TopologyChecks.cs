using Barnabas.Base;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

/// <summary>Validates a StreamsGroupHeartbeat request and its topology without the coordinator's state. Stateless.</summary>
public static class TopologyChecks
{
    /// <summary>The maximum number of subtopologies, which bounds the work on the coordinator's loop.</summary>
    private const int MaxSubtopologies = 2_000;

    /// <summary>Returns the distinct names of all topics in a request's topology.</summary>
    public static List<string> GetTopics(StreamsGroupHeartbeatRequest request) =>
        [
            .. (request.Topology?.Subtopologies ?? [])
                .SelectMany(each =>
                    each.SourceTopics.Concat(each.RepartitionSinkTopics)
                        .Concat(each.RepartitionSourceTopics.Concat(each.StateChangelogTopics).Select(topic => topic.Name))
                )
                .Distinct(),
        ];

    /// <summary>Returns the first error of a request, in Kafka's order, or null.</summary>
    internal static GroupError? Validate(StreamsGroupHeartbeatRequest request)
    {
        var hasRegex = request.Topology?.Subtopologies.Exists(each => each.SourceTopicRegex.Count > 0) == true;
        return ValidateNames(GetTopics(request))
            ?? (hasRegex ? GroupError.Invalid("Streams groups do not support patterns as source topics.") : null)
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
            if (each.SubtopologyId == previousId)
            {
                return $"Subtopology {each.SubtopologyId} occurs more than once.";
            }

            if (!StreamsTopology.GetInputs(each).Any())
            {
                return $"Subtopology {each.SubtopologyId} reads no topic.";
            }

            if (each.RepartitionSourceTopics.Find(topic => topic.Partitions < 0) is { } negative)
            {
                return $"Repartition topic {negative.Name} has the negative partition count {negative.Partitions}.";
            }

            var hasInvalidGroup = each.CopartitionGroups.Exists(group =>
                HasInvalidIndex(group.SourceTopics, each.SourceTopics.Count)
                || HasInvalidIndex(group.RepartitionSourceTopics, each.RepartitionSourceTopics.Count)
            );
            if (hasInvalidGroup)
            {
                return $"A copartition group of subtopology {each.SubtopologyId} refers to a topic that the subtopology does not read.";
            }

            previousId = each.SubtopologyId;
        }

        return null;
    }

    private static bool HasInvalidIndex(List<short> indexes, int count) => indexes.Exists(index => index < 0 || index >= count);

    private static GroupError InvalidTopology(string message) => new(ErrorCode.StreamsInvalidTopology, message);

    private static GroupError? ValidateNames(List<string> topics) =>
        topics.FindAll(TopicNames.IsInternal) is [_, ..] prohibited
            ? InvalidTopology($"A topology must not use the broker's internal topics: {StreamsStatus.Summarize(prohibited)}.")
        : topics.FindAll(name => TopicNames.Validate(name) is not null) is [_, ..] invalid
            ? InvalidTopology($"The topology has invalid topic names: {StreamsStatus.Summarize(invalid)}.")
        : null;

    private static GroupError? ValidateJoin(StreamsGroupHeartbeatRequest request) =>
        request switch
        {
            { RebalanceTimeoutMs: -1 } => GroupError.Invalid("A joining member must send its rebalance timeout."),
            not { ActiveTasks: [], StandbyTasks: [], WarmupTasks: [] } => GroupError.Invalid(
                "A joining member must send empty task lists."
            ),
            { Topology: null } => GroupError.Invalid("A joining member must send its topology."),
            _ => request.Topology.Subtopologies.SelectMany(each => each.StateChangelogTopics).FirstOrDefault(topic => topic.Partitions != 0)
                is { } changelog
                ? InvalidTopology(
                    $"The topology sets a partition count for the changelog {changelog.Name}, but the coordinator derives it."
                )
                : null,
        };

    private static GroupError? ValidateLaterHeartbeat(StreamsGroupHeartbeatRequest request) =>
        request switch
        {
            { MemberEpoch: GroupMember.StaticLeaveEpoch, InstanceId: null } => GroupError.Invalid(
                "Only a static member may leave with epoch -2."
            ),
            { MemberEpoch: < GroupMember.StaticLeaveEpoch } => GroupError.Invalid("The member epoch must be -2 or higher."),
            not (
                { ActiveTasks: null, StandbyTasks: null, WarmupTasks: null }
                or { ActiveTasks: { }, StandbyTasks: { }, WarmupTasks: { } }
            ) => GroupError.Invalid("A heartbeat must have all three task lists or none."),
            { Topology: not null } => GroupError.Invalid("Only a joining member may send a topology."),
            _ => null,
        };
}

using System.Collections.Immutable;
using Barnabas.Cluster.Groups.Assignors;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>Computes a consumer group's target assignment. Stateless.</summary>
internal static class ConsumerTargetAssignment
{
    /// <summary>Returns each member's sorted partitions, in member order.</summary>
    public static ImmutableArray<TopicIdPartition>[] Compute(
        GroupDraft<ConsumerMember, TopicIdPartition> draft,
        GroupTopics topics,
        ConsumerAssignor assignor,
        MetadataImage image
    ) => TargetAssignment.Compute(assignor, Describe(draft.Members, draft.GetPreviousTarget, topics), image);

    private static List<AssignedMember> Describe(
        List<ConsumerMember> members,
        Func<string, ImmutableArray<TopicIdPartition>?> getTarget,
        GroupTopics topics
    )
    {
        var described = new List<AssignedMember>(members.Count);
        ConsumerMember? last = null;
        foreach (var member in members)
        {
            var ids =
                last is not null && last.Topics.SequenceEqual(member.Topics) && last.Pattern == member.Pattern
                    ? described[^1].Topics
                    : topics.GetTopicIds(member);
            described.Add(new AssignedMember(member.Id, member.InstanceId, member.RackId, ids, getTarget(member.Id) ?? []));
            last = member;
        }

        return described;
    }
}

using System.Collections.Immutable;
using Barnabas.Cluster.Groups.Assignors;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>Computes a consumer group's target assignment and writes its records. Stateless.</summary>
internal static class ConsumerTargetAssignment
{
    /// <summary>Adds a record for each member whose target changes and one for the assignment epoch. Returns one member's target.</summary>
    /// <param name="group">The group as replayed.</param>
    /// <param name="epoch">The group epoch of the new assignment.</param>
    /// <param name="members">The members after this decision, ordered by ID.</param>
    /// <param name="getTarget">Returns a member's previous target.</param>
    /// <param name="topics">The subscribed topics.</param>
    /// <param name="assignor">The assignor.</param>
    /// <param name="memberId">The member whose target is returned.</param>
    /// <param name="turn">Receives the records.</param>
    public static ImmutableArray<TopicIdPartition> Compute(
        ConsumerGroup group, int epoch, IReadOnlyList<ConsumerMember> members, Func<string, ImmutableArray<TopicIdPartition>?> getTarget,
        GroupTopics topics, ConsumerAssignor assignor, string memberId, in GroupContext turn)
    {
        var assigned = TargetAssignment.Compute(assignor, Describe(members, getTarget, topics), turn.Coordinator.Image);
        var memberTarget = ImmutableArray<TopicIdPartition>.Empty;
        for (var i = 0; i < members.Count; i++)
        {
            memberTarget = members[i].Id == memberId ? assigned[i] : memberTarget;
            if (getTarget(members[i].Id) is not { } before || !before.SequenceEqual(assigned[i]))
            {
                turn.Decision.Add(MemberRecords.CreateTargetRecord(group.Id, members[i].Id, assigned[i]));
            }
        }

        turn.Decision.Add(new ConsumerTargetEpochRecord(group.Id, new ConsumerGroupTargetAssignmentMetadataValue
        {
            AssignmentEpoch = epoch, AssignmentTimestamp = turn.NowMs,
        }));
        return memberTarget;
    }

    private static List<AssignedMember> Describe(
        IReadOnlyList<ConsumerMember> members, Func<string, ImmutableArray<TopicIdPartition>?> getTarget, GroupTopics topics)
    {
        var described = new List<AssignedMember>(members.Count);
        ConsumerMember? last = null;
        foreach (var member in members)
        {
            var ids = last is not null && last.Topics.SequenceEqual(member.Topics) && last.Pattern == member.Pattern
                ? described[^1].Topics
                : topics.GetTopicIds(member);
            described.Add(new AssignedMember(member.Id, member.InstanceId, member.RackId, ids, getTarget(member.Id) ?? []));
            last = member;
        }

        return described;
    }
}

using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Migration;
using Barnabas.Cluster.Groups.Records;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>Produces the records that remove members from a consumer group. Stateless.</summary>
internal static class MemberRemoval
{
    /// <summary>Removes members permanently, which frees their partitions immediately and bumps the group epoch.</summary>
    public static void Remove(ConsumerGroup group, IReadOnlyList<ConsumerMember> members, in GroupContext turn)
    {
        var remaining = group.Members.Where(member => !members.Contains(member)).ToList();
        if (Downgrade.IsDue(remaining, turn.Coordinator.Config.Consumer))
        {
            Downgrade.Convert(group, remaining, turn);
            return;
        }

        foreach (var member in members)
        {
            AddTombstones(group.Id, member.Id, turn);
        }

        foreach (var pattern in group.Patterns.Keys)
        {
            if (!remaining.Exists(member => member.Pattern == pattern))
            {
                turn.Decision.Add(new ConsumerPatternRecord(group.Id, pattern, null));
            }
        }

        GroupEpoch.Bump(group, GroupTopics.Resolve(group, remaining, turn.Coordinator.Image), turn);
    }

    /// <summary>Marks a static member as temporarily absent. It keeps its partitions until its session expires.</summary>
    public static void LeaveTemporarily(ConsumerGroup group, ConsumerMember member, in GroupContext turn) =>
        turn.Decision.Add(
            MemberRecords.CreateAssignmentRecord(
                group.Id,
                member with
                {
                    Epoch = GroupMember.StaticLeaveEpoch,
                    Assigned = [.. member.Assigned.Select(held => held with { Epoch = 0 })],
                    Revoking = [],
                }
            )
        );

    /// <summary>Replaces a returning static member's old ID with a new ID that keeps the same assignment.</summary>
    public static ConsumerMember Replace(ConsumerGroup group, ConsumerMember member, string newId, in GroupContext turn)
    {
        var returned = member with
        {
            Id = newId,
            Epoch = 0,
            PreviousEpoch = 0,
            Progress = MemberProgress.Stable,
            Assigned = [.. member.Assigned.Select(held => held with { Epoch = 0 })],
        };

        // The tombstones would stop the session of a member that returns with the same ID.
        if (newId != member.Id)
        {
            AddTombstones(group.Id, member.Id, turn);
        }

        turn.Decision.Add(MemberRecords.CreateMetadataRecord(group.Id, returned));
        turn.Decision.Add(MemberRecords.CreateTargetRecord(group.Id, newId, group.GetTarget(member.Id) ?? []));
        turn.Decision.Add(MemberRecords.CreateAssignmentRecord(group.Id, returned));
        return returned;
    }

    private static void AddTombstones(string groupId, string memberId, in GroupContext turn)
    {
        turn.Decision.Add(new ConsumerCurrentRecord(groupId, memberId, null));
        turn.Decision.Add(new ConsumerTargetRecord(groupId, memberId, null));
        turn.Decision.Add(new ConsumerMemberRecord(groupId, memberId, null));
    }
}

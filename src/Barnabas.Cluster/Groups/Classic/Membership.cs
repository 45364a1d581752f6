using Barnabas.Base;
namespace Barnabas.Cluster.Groups.Classic;

/// <summary>Admits, replaces and removes the members of a classic group.</summary>
internal static class Membership
{
    /// <summary>Whether the group's size limit admits the member. Members that are already counted are always admitted.</summary>
    public static bool HasCapacity(ClassicGroup group, string memberId, int maxMembers) => group.State switch
    {
        ClassicState.Empty => true,
        ClassicState.PreparingRebalance => group.Find(memberId)?.AwaitingJoin is not null || group.AwaitingJoinCount < maxMembers,
        _ => group.Find(memberId) is not null || group.Members.Count < maxMembers,
    };

    /// <summary>Removes a member, fails its parked requests, and rebalances the group.</summary>
    public static void Remove(ClassicGroup group, ClassicMember member, in GroupContext turn)
    {
        RemoveWithoutRebalance(group, member);
        RebalanceAfterLeave(group, turn);
    }

    /// <summary>Removes a member without a rebalance, for callers that remove several.</summary>
    public static void RemoveWithoutRebalance(ClassicGroup group, ClassicMember member)
    {
        if (member.AwaitingJoin is { } join)
        {
            // If the client is still alive, it rejoins as a new member.
            group.SetAwaitingJoin(member, null);
            join.Respond(join.CreateRejection(ErrorCode.UnknownMemberId, ""));
        }

        if (member.AwaitingSync is { } sync)
        {
            member.AwaitingSync = null;
            sync.Respond(sync.CreateRejection(ErrorCode.UnknownMemberId));
        }

        group.Remove(member);
    }

    /// <summary>Fails all parked requests when the group stops being a classic group. The clients retry against the new group.</summary>
    public static void Dissolve(ClassicGroup group)
    {
        foreach (var member in group.Members)
        {
            member.Session?.Cancel();
            if (member.AwaitingJoin is { } join)
            {
                group.SetAwaitingJoin(member, null);
                join.Respond(join.CreateRejection(ErrorCode.RebalanceInProgress, member.Id));
            }

            if (member.AwaitingSync is { } sync)
            {
                member.AwaitingSync = null;
                sync.Respond(sync.CreateRejection(ErrorCode.RebalanceInProgress));
            }
        }
    }

    /// <summary>Rebalances the group after members have left.</summary>
    public static void RebalanceAfterLeave(ClassicGroup group, in GroupContext turn)
    {
        if (group.State != ClassicState.Empty)
        {
            Rebalance.PrepareOrComplete(group, turn);
        }
    }

    /// <summary>Gives a returning static member its new ID, and fences requests that use the old ID.</summary>
    public static void Replace(ClassicGroup group, ClassicMember member, string newId)
    {
        if (member.AwaitingJoin is { } join)
        {
            group.SetAwaitingJoin(member, null);
            join.Respond(join.CreateRejection(ErrorCode.FencedInstanceId, member.Id));
        }

        if (member.AwaitingSync is { } sync)
        {
            member.AwaitingSync = null;
            sync.Respond(sync.CreateRejection(ErrorCode.FencedInstanceId));
        }

        group.Rename(member, newId);
    }
}

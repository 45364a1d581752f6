using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
namespace Barnabas.Cluster.Groups.Classic;

/// <summary>Removes a member whose session has timed out.</summary>
internal sealed class ExpireMemberOperation(ClassicGroup group, ClassicMember member) : InternalGroupOperation
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        // A member with a parked request counts as alive. A new member is the exception: its timer is the timeout of its first join, and
        // its client may have disconnected.
        var waits = !member.IsNew && (member.AwaitingJoin is not null || member.AwaitingSync is not null);
        if (group.Find(member.Id) == member && !waits)
        {
            Membership.Remove(group, member, new GroupContext(stateMachine, decision, nowMs));
        }
    }
}

/// <summary>Removes a pending member that was given an ID but did not rejoin with it.</summary>
internal sealed class ExpirePendingMemberOperation(ClassicGroup group, string memberId) : InternalGroupOperation
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        if (MemberSessions.StopExpecting(group, memberId))
        {
            Rebalance.CompleteIfAllJoined(group, new GroupContext(stateMachine, decision, nowMs));
        }
    }
}

/// <summary>Ends the join phase when its timeout elapses.</summary>
internal sealed class JoinTimeoutOperation(ClassicGroup group) : InternalGroupOperation
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs) =>
        Rebalance.OnJoinTimeout(group, new GroupContext(stateMachine, decision, nowMs));
}

/// <summary>Removes the members that did not send SyncGroup in time.</summary>
internal sealed class ExpireSyncOperation(ClassicGroup group, int generation) : InternalGroupOperation
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        if (group.Generation != generation || group.PendingSync.Count == 0
            || group.State is ClassicState.Empty or ClassicState.PreparingRebalance)
        {
            return;
        }

        foreach (var memberId in group.PendingSync.ToList())
        {
            Membership.RemoveWithoutRebalance(group, group.Find(memberId)!);
        }

        Rebalance.Prepare(group, new GroupContext(stateMachine, decision, nowMs));
    }
}

/// <summary>Starts a rebalance, because the generation has no assignment or too many members.</summary>
internal sealed class StartRebalanceOperation(ClassicGroup group, int generation) : InternalGroupOperation
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        if (group.Generation == generation && group.State is ClassicState.CompletingRebalance or ClassicState.Stable)
        {
            Rebalance.Prepare(group, new GroupContext(stateMachine, decision, nowMs));
        }
    }
}

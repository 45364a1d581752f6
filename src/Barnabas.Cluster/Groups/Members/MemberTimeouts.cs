using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Members;

/// <summary>Removes a member whose session has timed out. Owned by the coordinator's loop.</summary>
internal sealed class ExpireSessionOperation(string groupId, string memberId) : InternalGroupOperation
{
    // Retry soon, because other members wait for this member's partitions.
    private const int RetryMs = 1_000;

    private GroupCoordinator? _coordinator;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        _coordinator = stateMachine;
        if (stateMachine.Find(groupId) is HeartbeatGroup group && group.FindMember(memberId) is not null)
        {
            group.RemoveMember(memberId, new GroupContext(stateMachine, decision, nowMs));
        }
        else
        {
            stateMachine.Sessions.Remove(groupId, memberId);
        }
    }

    /// <inheritdoc/>
    protected override void OnCompleted(ErrorCode error)
    {
        // The write failed, so the member is still in the group.
        if (error != ErrorCode.None && _coordinator is { IsActive: true } coordinator)
        {
            coordinator.Sessions.Renew(groupId, memberId, RetryMs);
        }
    }
}

/// <summary>Removes a member that did not complete a revocation within its rebalance timeout. Owned by the coordinator's loop.</summary>
internal sealed class ExpireRevocationOperation(string groupId, string memberId, int memberEpoch) : InternalGroupOperation
{
    private const int RetryMs = 1_000;

    private GroupCoordinator? _coordinator;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        _coordinator = stateMachine;
        if (
            stateMachine.Find(groupId) is HeartbeatGroup group
            && group.FindMember(memberId) is { Progress: MemberProgress.Unrevoked } member
            && member.Epoch == memberEpoch
        )
        {
            group.RemoveMember(memberId, new GroupContext(stateMachine, decision, nowMs));
        }
    }

    /// <inheritdoc/>
    protected override void OnCompleted(ErrorCode error)
    {
        if (error != ErrorCode.None && _coordinator is { IsActive: true } coordinator)
        {
            coordinator.Sessions.ExpectRevocation(groupId, memberId, memberEpoch, RetryMs);
        }
    }
}

using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>Removes a consumer group member whose session has timed out. Owned by the coordinator's loop.</summary>
internal sealed class ExpireConsumerOperation(string groupId, string memberId) : InternalGroupOperation
{
    // Retry soon, because other members wait for this member's partitions.
    private const int RetryMs = 1_000;

    private GroupCoordinator? _coordinator;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        _coordinator = stateMachine;
        if (stateMachine.Find(groupId) is ConsumerGroup group && group.Find(memberId) is { } member)
        {
            MemberRemoval.Remove(group, [member], new GroupContext(stateMachine, decision, nowMs));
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

/// <summary>Removes a member that did not revoke its partitions within its rebalance timeout. Owned by the coordinator's loop.</summary>
internal sealed class ExpireRevocationOperation(string groupId, string memberId, int memberEpoch) : InternalGroupOperation
{
    private const int RetryMs = 1_000;

    private GroupCoordinator? _coordinator;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        _coordinator = stateMachine;
        if (stateMachine.Find(groupId) is ConsumerGroup group && group.Find(memberId) is { } member && member.Epoch == memberEpoch
            && member.Progress == MemberProgress.Unrevoked)
        {
            MemberRemoval.Remove(group, [member], new GroupContext(stateMachine, decision, nowMs));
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

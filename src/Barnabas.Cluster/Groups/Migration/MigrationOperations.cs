using Barnabas.Base;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Migration;

/// <summary>Starts the sessions of a downgraded group's members, and a rebalance.</summary>
internal sealed class CompleteDowngradeOperation(string groupId) : InternalGroupOperation
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        if (stateMachine.FindClassic(groupId) is not { IsConverted: true } group)
        {
            return;
        }

        // A request may have started the rebalance already, but the other members still need sessions.
        group.StartSessions(stateMachine);
        JoinRound.Require(group, stateMachine);
    }
}

/// <summary>Removes a classic-protocol member that did not rejoin within its rebalance timeout. Owned by the coordinator's loop.</summary>
internal sealed class ExpireRejoinOperation(string groupId, string memberId, int memberEpoch) : InternalGroupOperation
{
    private const int RetryMs = 1_000;

    private GroupCoordinator? _coordinator;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        _coordinator = stateMachine;
        stateMachine.Sessions.StopExpectingJoin(groupId, memberId);
        if (
            stateMachine.Find(groupId) is ConsumerGroup group
            && group.Find(memberId) is { Classic: not null } member
            && member.Epoch == memberEpoch
            && ClassicProtocolCodec.MustJoin(group, member)
        )
        {
            MemberRemoval.Remove(group, [member], new GroupContext(stateMachine, decision, nowMs));
        }
    }

    /// <inheritdoc/>
    protected override void OnCompleted(ErrorCode error)
    {
        if (error != ErrorCode.None && _coordinator is { IsActive: true } coordinator)
        {
            coordinator.Sessions.ExpectJoin(groupId, memberId, memberEpoch, RetryMs);
        }
    }
}

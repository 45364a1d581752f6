using Barnabas.Base;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Migration;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// Renews a member's session and reports whether it must rejoin. Created on any thread, then owned by the coordinator's loop.
/// </summary>
public sealed class HeartbeatOperation(HeartbeatRequest request, Action<HeartbeatResponse> reply) : GroupRequest<HeartbeatResponse>(reply)
{
    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config) => request.GroupId.Length == 0 ? ErrorCode.InvalidGroupId : ErrorCode.None;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        decision.DependsOn(-1);
        Response = new HeartbeatResponse { ErrorCode = HandleHeartbeat(stateMachine) };
    }

    /// <inheritdoc/>
    protected override HeartbeatResponse CreateErrorResponse(ErrorCode error) =>
        new()
        {
            // A coordinator that is still loading has not expired the member, so there is no reason to rejoin.
            ErrorCode = error == ErrorCode.CoordinatorLoadInProgress ? ErrorCode.None : error,
        };

    private ErrorCode HandleHeartbeat(GroupCoordinator coordinator)
    {
        if (coordinator.Find(request.GroupId) is ConsumerGroup consumer)
        {
            return ClassicMembers.Heartbeat(consumer, request, coordinator);
        }

        if (coordinator.FindClassic(request.GroupId) is not { } group)
        {
            return ErrorCode.UnknownMemberId;
        }

        if (group.Validate(request.MemberId, request.GroupInstanceId) is var error and not ErrorCode.None)
        {
            return error;
        }

        if (request.GenerationId != group.Generation)
        {
            return ErrorCode.IllegalGeneration;
        }

        group.GetSession(group.Find(request.MemberId)!, coordinator).Renew();
        return group.State == ClassicState.PreparingRebalance ? ErrorCode.RebalanceInProgress : ErrorCode.None;
    }
}

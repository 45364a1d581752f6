using Barnabas.Base;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Migration;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>
/// Handles ConsumerGroupHeartbeat, with which a member joins, reports its partitions, leaves, and receives its assignment. Created on any
/// thread, then owned by the coordinator's loop.
/// </summary>
public sealed class ConsumerHeartbeatOperation(
    ConsumerGroupHeartbeatRequest request, GroupCaller caller, Action<ConsumerGroupHeartbeatResponse> reply)
    : GroupRequest<ConsumerGroupHeartbeatResponse>(reply)
{
    private GroupError? _error;

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config)
    {
        _error = HeartbeatChecks.Validate(request, caller.Version, config.Consumer);
        return _error?.Error ?? ErrorCode.None;
    }

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        var turn = new GroupContext(stateMachine, decision, nowMs);
        Response = request.MemberEpoch < 0 ? Leave(turn) : HandleHeartbeat(turn);
    }

    /// <inheritdoc/>
    protected override ConsumerGroupHeartbeatResponse CreateErrorResponse(ErrorCode error) =>
        CreateRejection(_error?.Error == error ? _error : new GroupError(error, null));

    private static ConsumerGroupHeartbeatResponse CreateRejection(GroupError error)
    {
        var encodable = error.Encodable;
        return new ConsumerGroupHeartbeatResponse { ErrorCode = encodable.Error, ErrorMessage = encodable.Message };
    }

    private ConsumerGroupHeartbeatResponse HandleHeartbeat(in GroupContext turn)
    {
        if (FindOrCreate(turn) is not { } group)
        {
            return CreateRejection(GroupError.NotFound(turn.Coordinator, request.GroupId, ConsumerGroup.TypeName, "Consumer group"));
        }

        var memberId = request.MemberId.Length == 0 ? turn.Coordinator.NewUuid().ToString() : request.MemberId;
        if (group.CheckCapacity(memberId, turn.Coordinator.Config) is { } full)
        {
            return CreateRejection(full);
        }

        var found = new MemberIdentity(memberId, request.InstanceId, request.MemberEpoch).Find(group, OwnsOnlyAssigned);
        if (found.Error is { } error)
        {
            turn.Decision.Truncate(0);
            return CreateRejection(error);
        }

        found = found with
        {
            Member = found.ReplacedId is null
                ? found.Member ?? new ConsumerMember(memberId)
                : MemberRemoval.Replace(group, found.Member!, memberId, turn),
        };
        var heartbeat = new MemberHeartbeat(group, found, request, caller);
        if (heartbeat.Decide(turn) is { } heartbeatError)
        {
            turn.Decision.Truncate(0);
            return CreateRejection(heartbeatError);
        }

        return heartbeat.CreateResponse(turn.Coordinator);
    }

    private ConsumerGroupHeartbeatResponse Leave(in GroupContext turn)
    {
        if (turn.Coordinator.Find(request.GroupId) is not ConsumerGroup group)
        {
            return CreateRejection(GroupError.NotFound(turn.Coordinator, request.GroupId, ConsumerGroup.TypeName));
        }

        var found = new MemberIdentity(request.MemberId, request.InstanceId, request.MemberEpoch).FindExisting(group);
        if (found.Member is not { } member)
        {
            return CreateRejection(found.Error!);
        }

        if (request.MemberEpoch == GroupMember.StaticLeaveEpoch)
        {
            MemberRemoval.LeaveTemporarily(group, member, turn);
        }
        else
        {
            MemberRemoval.Remove(group, [member], turn);
        }

        return new ConsumerGroupHeartbeatResponse { MemberId = member.Id, MemberEpoch = request.MemberEpoch };
    }

    // A joining member creates the group, replacing an empty classic group.
    private ConsumerGroup? FindOrCreate(in GroupContext turn)
    {
        switch (turn.Coordinator.Find(request.GroupId))
        {
            case ConsumerGroup group:
                return group;
            case null when request.MemberEpoch == 0:
                return new ConsumerGroup(request.GroupId);
            case ClassicGroup { State: ClassicState.Empty } classic when request.MemberEpoch == 0:
                if (classic.Recorded is not null)
                {
                    turn.Decision.Add(new GroupMetadataRecord(request.GroupId, null));
                }

                return new ConsumerGroup(request.GroupId);
            case ClassicGroup live when request.MemberEpoch == 0 && Upgrade.IsPossible(live, turn.Coordinator.Config.Consumer):
                return Upgrade.Convert(live, turn);
            default:
                return null;
        }
    }

    private bool OwnsOnlyAssigned(ConsumerMember member) =>
        request.TopicPartitions is { } owned && PartitionLists.IsSubset(PartitionLists.From(owned), member.Assigned);
}

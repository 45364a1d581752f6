using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Consumer.Patterns;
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
    ConsumerGroupHeartbeatRequest request,
    GroupCaller caller,
    Action<ConsumerGroupHeartbeatResponse> reply
) : GroupRequest<ConsumerGroupHeartbeatResponse>(reply)
{
    private GroupError? _error;

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config)
    {
        _error = HeartbeatChecks.Validate(request, caller.Version, config.Consumer);
        return _error?.Error ?? ErrorCode.None;
    }

    /// <inheritdoc/>
    public override StateDemand GetDemand(GroupCoordinator stateMachine)
    {
        var group = stateMachine.Find(request.GroupId);
        var knownBytes = (group as HeartbeatGroup)?.MeasureMember(request.MemberId, request.InstanceId);
        if (request.MemberEpoch < 0 || (request.MemberEpoch > 0 && knownBytes is null))
        {
            return default;
        }

        var requestedBytes =
            GroupSizes.MeasureMember(request.MemberId, request.InstanceId, caller.ClientId, request.RackId)
            + GroupSizes.MeasureNames(request.SubscribedTopicNames)
            + StateSize.Measure(request.SubscribedTopicRegex);
        return GroupSizes.GetDemand(request.GroupId, group, knownBytes, requestedBytes);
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
        var found = new MemberIdentity(memberId, request.InstanceId, request.MemberEpoch).Find(group, OwnsOnlyAssigned);
        var member = found.Member ?? new ConsumerMember(memberId);
        var error = group.CheckCapacity(memberId, request.InstanceId, turn.Coordinator.Config)
            ?? found.Error
            ?? (request.SubscribedTopicRegex is { } regex ? PatternUse.Validate(group, member, member with { Pattern = regex }) : null);
        if (error is not null)
        {
            turn.Decision.Truncate(0);
            return CreateRejection(error);
        }

        // The members of an upgraded group get their sessions only now, because a rejection cancels the upgrade.
        if (turn.Coordinator.Find(group.Id) != group)
        {
            group.OnLoaded(turn.Coordinator);
        }

        found = found with { Member = found.ReplacedId is null ? member : MemberRemoval.Replace(group, member, memberId, turn) };
        return CreateResponse(member, new ConsumerHeartbeat(group, request, caller, turn.Coordinator.Image).Apply(found, null, turn));
    }

    private ConsumerGroupHeartbeatResponse CreateResponse(ConsumerMember before, GroupDraft<ConsumerMember, TopicIdPartition> draft)
    {
        // A client sends all fields after an error or a timeout, when it may have missed an assignment.
        var hasAllFields =
            request
            is { RebalanceTimeoutMs: not MemberFields.UnchangedTimeout, TopicPartitions: not null }
                and not { SubscribedTopicNames: null, SubscribedTopicRegex: null };
        var isKnown = request.MemberEpoch != 0 && !hasAllFields && PartitionLists.SamePartitions(before.Assigned, draft.Sender.Assigned);
        return new ConsumerGroupHeartbeatResponse
        {
            MemberId = draft.Sender.Id,
            MemberEpoch = draft.Sender.Epoch,
            HeartbeatIntervalMs = draft.Settings.HeartbeatIntervalMs,
            Assignment = isKnown
                ? null
                : new()
                {
                    TopicPartitions = PartitionLists.ByTopic(
                        draft.Sender.Assigned,
                        held => held.Partition,
                        (id, list) => new ConsumerGroupHeartbeatResponse.TopicPartitions { TopicId = id, Partitions = list }
                    ),
                },
        };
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

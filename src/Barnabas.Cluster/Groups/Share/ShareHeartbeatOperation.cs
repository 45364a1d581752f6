using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>
/// Handles ShareGroupHeartbeat, with which a member joins, leaves, and receives its assignment. A partition is assigned only after its
/// state is initialized, which a heartbeat also starts. Created on any thread, then owned by the coordinator's loop.
/// </summary>
public sealed class ShareHeartbeatOperation(
    ShareGroupHeartbeatRequest request,
    GroupCaller caller,
    Action<ShareGroupHeartbeatResponse> reply
) : GroupRequest<ShareGroupHeartbeatResponse>(reply)
{
    private GroupError? _error;
    private ShareStateChange? _initialization;

    private MemberIdentity Identity => new(request.MemberId, null, request.MemberEpoch);

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config)
    {
        _error = MemberIdChecks.Validate(request.GroupId, request.MemberId, null, request.RackId)
            ?? request switch
            {
                { MemberEpoch: 0, SubscribedTopicNames: null or [] } => GroupError.Invalid(
                    "A joining member must subscribe to at least one topic."
                ),
                { MemberEpoch: < GroupMember.LeaveEpoch } => GroupError.Invalid("The member epoch must be -1 or higher."),
                _ => null,
            };
        return _error?.Error ?? ErrorCode.None;
    }

    /// <inheritdoc/>
    public override StateDemand GetDemand(GroupCoordinator stateMachine)
    {
        var group = stateMachine.Find(request.GroupId);
        var knownBytes = (group as HeartbeatGroup)?.MeasureMember(request.MemberId, instanceId: null);
        if (request.MemberEpoch < 0 || (request.MemberEpoch > 0 && knownBytes is null))
        {
            return default;
        }

        var requestedBytes =
            GroupSizes.MeasureMember(request.MemberId, instanceId: null, caller.ClientId, request.RackId)
            + GroupSizes.MeasureNames(request.SubscribedTopicNames);
        return GroupSizes.GetDemand(request.GroupId, group, knownBytes, requestedBytes);
    }

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        var turn = new GroupContext(stateMachine, decision, nowMs);
        var isLeaving = request.MemberEpoch == GroupMember.LeaveEpoch;
        Response = stateMachine.Find(request.GroupId) switch
        {
            ShareGroup group => isLeaving ? Leave(group, turn) : HandleHeartbeat(group, turn),
            null when request.MemberEpoch == 0 => HandleHeartbeat(new ShareGroup(request.GroupId), turn),
            _ => CreateRejection(GroupError.NotFound(stateMachine, request.GroupId, ShareGroup.TypeName)),
        };
    }

    /// <inheritdoc/>
    protected override ShareGroupHeartbeatResponse CreateErrorResponse(ErrorCode error) =>
        CreateRejection(_error?.Error == error ? _error : new GroupError(error, null));

    /// <summary>Sends the initialization. If it fails, a later heartbeat repeats it.</summary>
    protected override void OnCommitted() => _initialization?.Send(static _ => { });

    /// <inheritdoc/>
    protected override void OnWriteFailed(ErrorCode error) => _initialization?.Cancel();

    private static ShareGroupHeartbeatResponse CreateRejection(GroupError error) =>
        new() { ErrorCode = error.Encodable.Error, ErrorMessage = error.Encodable.Message };

    private ShareGroupHeartbeatResponse Leave(ShareGroup group, in GroupContext turn)
    {
        if (Identity.FindExisting(group).Error is { } error)
        {
            return CreateRejection(error);
        }

        group.RemoveMember(request.MemberId, turn);
        return new ShareGroupHeartbeatResponse { MemberId = request.MemberId, MemberEpoch = request.MemberEpoch };
    }

    private ShareGroupHeartbeatResponse HandleHeartbeat(ShareGroup group, in GroupContext turn)
    {
        var found = Identity.Find(group, static _ => true);
        if ((group.CheckCapacity(request.MemberId, instanceId: null, turn.Coordinator.Config) ?? found.Error) is { } error)
        {
            return CreateRejection(error);
        }

        // A partition stays assignable while its offset is being set, and a retry of that request would erase this member's progress.
        if (
            group.IsEmpty
            && turn.Coordinator.ShareState.IsBusy(group.Id)
            && group.Partitions.Initializing.Intersect(group.Partitions.Initialized).Any()
        )
        {
            return CreateRejection(new GroupError(ErrorCode.CoordinatorLoadInProgress, "A change to the group's offsets is in progress."));
        }

        var before = found.Member ?? new ShareMember(request.MemberId);
        var sender = before.WithClient(caller, instanceId: null, request.RackId) with
        {
            Topics = request.SubscribedTopicNames is { } names ? MemberRecords.SortNames(names) : before.Topics,
        };
        var draft = new GroupDraft<ShareMember, TopicIdPartition>(group, sender, found.Member, replacedId: null, turn);
        _initialization = new ShareHeartbeat(group, draft, turn.Coordinator.Image).Apply(!sender.Topics.SequenceEqual(before.Topics), turn);
        return new ShareGroupHeartbeatResponse
        {
            MemberId = sender.Id,
            MemberEpoch = draft.Sender.Epoch,
            HeartbeatIntervalMs = draft.Settings.HeartbeatIntervalMs,
            Assignment =
                request.SubscribedTopicNames is null && draft.Sender.Assigned.SequenceEqual(before.Assigned)
                    ? null
                    : new()
                    {
                        TopicPartitions = PartitionLists.ByTopic(draft.Sender.Assigned, (id, list) =>
                            new ShareGroupHeartbeatResponse.TopicPartitions { TopicId = id, Partitions = list }
                        ),
                    },
        };
    }
}

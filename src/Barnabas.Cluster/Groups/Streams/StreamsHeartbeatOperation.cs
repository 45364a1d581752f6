using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

/// <summary>The result of a StreamsGroupHeartbeat. Immutable, except that the handler may extend the response.</summary>
/// <param name="Response">The response.</param>
/// <param name="MissingTopics">The internal topics that the broker must create with the member's permissions.</param>
public sealed record StreamsHeartbeatResult(
    StreamsGroupHeartbeatResponse Response,
    IReadOnlyList<CreateTopicsRequest.CreatableTopic> MissingTopics
);

/// <summary>
/// Handles StreamsGroupHeartbeat, with which a member joins, reports its tasks, leaves, and receives its assignment. Created on any thread,
/// then owned by the coordinator's loop.
/// </summary>
public sealed class StreamsHeartbeatOperation(
    StreamsGroupHeartbeatRequest request,
    GroupCaller caller,
    Action<StreamsHeartbeatResult> reply
) : GroupRequest<StreamsHeartbeatResult>(reply)
{
    private GroupError? _error;
    private StreamsHeartbeat? _accepted;

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config) => (_error = TopologyChecks.Validate(request))?.Error ?? ErrorCode.None;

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
            + StateSize.Measure(request.ProcessId)
            + StateSize.Measure(request.UserEndpoint?.Host)
            + (request.ClientTags?.Sum(tag => StreamsMember.MeasurePair(tag.Key, tag.Value)) ?? 0)
            + ReportedOffsets.Measure(request.TaskOffsets)
            + ReportedOffsets.Measure(request.TaskEndOffsets);
        var demand = GroupSizes.GetDemand(request.GroupId, group, knownBytes, requestedBytes);
        return request.Topology is { } topology && group is not StreamsGroup { Topology: not null }
            ? demand with
            {
                Size = demand.Size.Plus(new StateSize(StreamsTopology.From(topology).SizeBytes)),
            }
            : demand;
    }

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        var turn = new GroupContext(stateMachine, decision, nowMs);
        if (FindOrCreate(turn) is not { } group)
        {
            Response = CreateRejection(GroupError.NotFound(stateMachine, request.GroupId, StreamsGroup.TypeName));
        }
        else if (request.MemberEpoch < 0)
        {
            Response = Leave(group, turn);
        }
        else
        {
            Response = HandleHeartbeat(group, turn);
        }

        if (Response.Response.ErrorCode != ErrorCode.None)
        {
            decision.Truncate(0);
        }
    }

    /// <inheritdoc/>
    protected override StreamsHeartbeatResult CreateErrorResponse(ErrorCode error) =>
        CreateRejection(_error?.Error == error ? _error : new GroupError(error, null));

    /// <inheritdoc/>
    protected override void OnCommitted() => _accepted?.OnWriteEnded();

    /// <inheritdoc/>
    protected override void OnWriteFailed(ErrorCode error) => _accepted?.OnWriteEnded();

    private static StreamsHeartbeatResult CreateRejection(GroupError error) =>
        new(new StreamsGroupHeartbeatResponse { ErrorCode = error.Encodable.Error, ErrorMessage = error.Encodable.Message }, []);

    // A joining member creates the group, replacing an empty classic group. The committed offsets stay.
    private StreamsGroup? FindOrCreate(in GroupContext turn)
    {
        switch (turn.Coordinator.Find(request.GroupId))
        {
            case StreamsGroup group:
                return group;
            case null when request.MemberEpoch == 0:
                return new StreamsGroup(request.GroupId);
            case ClassicGroup { State: ClassicState.Empty } classic when request.MemberEpoch == 0:
                classic.AddTombstones(turn.Decision);
                return new StreamsGroup(request.GroupId);
            default:
                return null;
        }
    }

    private StreamsHeartbeatResult HandleHeartbeat(StreamsGroup group, in GroupContext turn)
    {
        var image = turn.Coordinator.Image;
        var (admission, error) = StreamsAdmission.Validate(group, request, turn.Coordinator.Config, image);
        if (admission is null)
        {
            return CreateRejection(error!);
        }

        _accepted = new StreamsHeartbeat(turn.Coordinator, group, request, caller, admission, image);
        return new StreamsHeartbeatResult(_accepted.Apply(turn), admission.Plan.TopicsToCreate);
    }

    private StreamsHeartbeatResult Leave(StreamsGroup group, in GroupContext turn)
    {
        var found = new MemberIdentity(request.MemberId, request.InstanceId, request.MemberEpoch).FindExisting(group);
        if (found.Member is not { } member)
        {
            return CreateRejection(found.Error!);
        }

        if (request.ShutdownApplication)
        {
            group.ShutdownRequester ??= member.Id;
        }

        if (request.MemberEpoch == GroupMember.StaticLeaveEpoch)
        {
            // The member keeps its tasks until its session expires. Its successor starts at epoch 0, so the tasks' epochs do too.
            var absent = member with
            {
                Epoch = GroupMember.StaticLeaveEpoch,
                Assigned = [.. member.Tasks.Select(task => new HeldTask(task))],
                Revoking = [],
            };
            turn.Decision.Add(absent.CreateAssignmentRecord(group.Id));
        }
        else
        {
            group.RemoveMember(member.Id, turn);
        }

        return new StreamsHeartbeatResult(
            new StreamsGroupHeartbeatResponse { MemberId = member.Id, MemberEpoch = request.MemberEpoch },
            []
        );
    }
}

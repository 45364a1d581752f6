using Barnabas.Base;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Migration;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// Handles SyncGroup. The leader supplies all assignments, and the other members wait until they are committed. Created on any thread, then
/// owned by the coordinator's loop.
/// </summary>
public sealed class SyncGroupOperation(SyncGroupRequest request, GroupCaller caller, Action<SyncGroupResponse> reply)
    : GroupRequest<SyncGroupResponse>(reply)
{
    private const short FirstVersionWithProtocol = 5;

    private GroupCoordinator? _coordinator;
    private ClassicGroup? _group;
    private Dictionary<string, byte[]>? _assignments;

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config)
    {
        if (caller.Version >= FirstVersionWithProtocol && (request.ProtocolType is null || request.ProtocolName is null))
        {
            return ErrorCode.InconsistentGroupProtocol;
        }

        return request.GroupId.Length == 0 ? ErrorCode.InvalidGroupId : ErrorCode.None;
    }

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        decision.DependsOn(-1);
        _coordinator = stateMachine;
        if (stateMachine.Find(request.GroupId) is ConsumerGroup consumer)
        {
            Response = ClassicMembers.Sync(consumer, request, stateMachine);
            return;
        }

        _group = stateMachine.FindClassic(request.GroupId);
        if (Validate(_group, stateMachine.Config) is var error and not ErrorCode.None)
        {
            Response = CreateRejection(error);
            return;
        }

        var member = _group!.Find(request.MemberId)!;
        if (_group.PendingSync.Remove(member.Id) && _group.PendingSync.Count == 0)
        {
            _group.SyncTimer?.Cancel();
        }

        if (_group.State == ClassicState.Stable)
        {
            Response = CreateAssignedResponse(_group, member);
            return;
        }

        var before = member.AwaitingSync;
        member.AwaitingSync = this;

        // The client has stopped waiting for the previous request.
        before?.Respond(before.CreateRejection(ErrorCode.RebalanceInProgress));
        if (_group.LeaderId == member.Id)
        {
            // The leader gets its response with the other members, after the commit.
            _assignments = GetRequestedAssignments();
            decision.Add(RecordedGroup.CreateRecord(_group, other => _assignments.GetValueOrDefault(other.Id) ?? []));
        }
        else
        {
            decision.Defer();
        }
    }

    internal SyncGroupResponse CreateRejection(ErrorCode error) => new() { ErrorCode = error };

    internal SyncGroupResponse CreateAssignedResponse(ClassicGroup group, ClassicMember member) => new()
    {
        ProtocolType = group.ProtocolType,
        ProtocolName = group.ProtocolName,
        Assignment = member.Assignment,
    };

    /// <inheritdoc/>
    protected override SyncGroupResponse CreateErrorResponse(ErrorCode error) => CreateRejection(error);

    /// <inheritdoc/>
    protected override SyncGroupResponse? CreateResponseAfterCommit()
    {
        // The generation is still current, because anything that ends it before the commit also completes this operation.
        var group = _group!;
        Check.That(group.State == ClassicState.CompletingRebalance && group.Generation == request.GenerationId);
        var leader = group.Find(request.MemberId)!;
        leader.AwaitingSync = null;
        MemberSessions.Renew(_coordinator!, group, leader);
        group.MoveTo(ClassicState.Stable, _coordinator!.Loop.NowWallMs);
        Assignments.Distribute(group, _coordinator, _assignments!);
        return CreateAssignedResponse(group, leader);
    }

    /// <inheritdoc/>
    protected override void OnWriteFailed(ErrorCode error)
    {
        if (_group?.Find(request.MemberId) is not { } member || member.AwaitingSync != this)
        {
            return;
        }

        member.AwaitingSync = null;
        if (_assignments is not null && _coordinator!.IsActive)
        {
            Assignments.Withdraw(_group, _coordinator, CoordinatorErrors.FromLogError(error));
            _coordinator.Submit(new StartRebalanceOperation(_group, request.GenerationId));
        }
    }

    private ErrorCode Validate(ClassicGroup? group, GroupConfig config)
    {
        if (group is null)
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

        if (group.IsConverted)
        {
            // The member last joined before the downgrade, possibly with a protocol that the group no longer uses, so it must rejoin.
            return ErrorCode.RebalanceInProgress;
        }

        if ((request.ProtocolType is { } type && type != group.ProtocolType)
            || (request.ProtocolName is { } name && name != group.ProtocolName))
        {
            return ErrorCode.InconsistentGroupProtocol;
        }

        return group.State == ClassicState.PreparingRebalance ? ErrorCode.RebalanceInProgress : ErrorCode.None;
    }

    private Dictionary<string, byte[]> GetRequestedAssignments()
    {
        var assignments = new Dictionary<string, byte[]>(request.Assignments.Count);
        foreach (var requested in request.Assignments)
        {
            assignments[requested.MemberId] = requested.Assignment;
        }

        return assignments;
    }
}

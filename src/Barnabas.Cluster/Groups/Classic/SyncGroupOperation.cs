using Barnabas.Base;
using Barnabas.Cluster.Budgets;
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

    private Proposal? _proposal;

    /// <summary>COORDINATOR_NOT_AVAILABLE, which all clients retry in a SyncGroup response.</summary>
    public override ErrorCode OverBudgetError => ErrorCode.CoordinatorNotAvailable;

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
    public override StateDemand GetDemand(GroupCoordinator stateMachine)
    {
        if (request.Assignments.Count == 0 || stateMachine.FindClassic(request.GroupId) is not { } group)
        {
            return default;
        }

        // Only the record has all previous assignments, because members leave, and an interrupted rebalance clears theirs.
        var growth = StateSize.GetGrowth(
            group.Recorded?.Members.Sum(member => member.Assignment.LongLength) ?? 0,
            request.Assignments.Sum(each => each.Assignment.LongLength),
            (long)group.MemberCount * StateSize.GuaranteedBytes
        );
        return new StateDemand(new StateSize(0, growth));
    }

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        decision.DependsOn(-1);
        if (stateMachine.Find(request.GroupId) is ConsumerGroup consumer)
        {
            Response = ClassicMembers.Sync(consumer, request, stateMachine);
            return;
        }

        var group = stateMachine.FindClassic(request.GroupId);
        if (Validate(group) is var error and not ErrorCode.None)
        {
            Response = CreateRejection(error);
            return;
        }

        var member = group!.Find(request.MemberId)!;
        if (group.Round is not SyncRound { State: ClassicState.CompletingRebalance } round)
        {
            (group.Round as SyncRound)?.StopExpecting(member);
            Response = CreateAssignedResponse(group, member);
            return;
        }

        round.Hold(member, this);
        if (member.Id == group.LeaderId)
        {
            _proposal = new Proposal(group, round, member, GetRequestedAssignments());
            decision.Add(RecordedGroup.CreateRecord(group, _proposal.GetAssignment));
        }
        else
        {
            decision.Defer();
        }
    }

    internal SyncGroupResponse CreateRejection(ErrorCode error) => new() { ErrorCode = error };

    internal SyncGroupResponse CreateAssignedResponse(ClassicGroup group, ClassicMember member) =>
        new()
        {
            ProtocolType = group.ProtocolType,
            ProtocolName = group.ProtocolName,
            Assignment = member.Assignment,
        };

    /// <inheritdoc/>
    protected override SyncGroupResponse CreateErrorResponse(ErrorCode error) => CreateRejection(error);

    /// <summary>
    /// Distributes the leader's assignment. A request that was superseded, or whose round has ended, already has its response, so the
    /// outcome of its write reaches neither this method nor <see cref="OnWriteFailed"/>.
    /// </summary>
    protected override SyncGroupResponse CreateResponseAfterCommit()
    {
        _proposal!.Round.Distribute(_proposal.GetAssignment);
        return CreateAssignedResponse(_proposal.Group, _proposal.Leader);
    }

    /// <inheritdoc/>
    protected override void OnWriteFailed(ErrorCode error) => _proposal?.Round.OnWriteFailed(error);

    private ErrorCode Validate(ClassicGroup? group)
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

        if (
            (request.ProtocolType is { } type && type != group.ProtocolType)
            || (request.ProtocolName is { } name && name != group.ProtocolName)
        )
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

    /// <summary>A leader's assignment that is not committed yet.</summary>
    private sealed record Proposal(ClassicGroup Group, SyncRound Round, ClassicMember Leader, Dictionary<string, byte[]> Assignments)
    {
        public byte[] GetAssignment(ClassicMember member) => Assignments.GetValueOrDefault(member.Id, []);
    }
}

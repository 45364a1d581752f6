using Barnabas.Base;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// Collects the SyncGroup requests of one generation. It continues after the assignment is committed, because every member must still
/// request its part. Owned by the coordinator's loop.
/// </summary>
internal sealed class SyncRound(ClassicGroup group, GroupCoordinator coordinator) : Round(group, coordinator)
{
    private readonly Dictionary<ClassicMember, SyncGroupOperation> _requests = [];
    private readonly HashSet<ClassicMember> _expected = [.. group.Members];
    private bool _isAssigned;

    /// <inheritdoc/>
    public override ClassicState State => _isAssigned ? ClassicState.Stable : ClassicState.CompletingRebalance;

    public static void Start(ClassicGroup group, in GroupContext turn)
    {
        var round = new SyncRound(group, turn.Coordinator);
        round.Deadline.Set(round.GetTimeoutMs());
        group.SetRound(round, turn.NowMs);
    }

    /// <summary>Exempts the member from the deadline.</summary>
    public void StopExpecting(ClassicMember member)
    {
        if (_expected.Remove(member) && _expected.Count == 0)
        {
            Deadline.Cancel();
        }
    }

    /// <summary>Keeps the request open until the assignment is committed, in place of any earlier request of the member.</summary>
    public void Hold(ClassicMember member, SyncGroupOperation request)
    {
        Dismiss(member, ErrorCode.RebalanceInProgress);
        _requests.Add(member, request);
    }

    /// <summary>Distributes the committed assignment, which makes the group stable.</summary>
    public void Distribute(Func<ClassicMember, byte[]> getAssignment)
    {
        _isAssigned = true;
        Group.StateTimestampMs = Coordinator.Loop.NowWallMs;
        foreach (var member in Group.Members)
        {
            member.Assignment = getAssignment(member);
            if (_requests.Remove(member, out var request))
            {
                Group.GetSession(member, Coordinator).Renew();
                request.Respond(request.CreateAssignedResponse(Group, member));
            }
        }
    }

    /// <summary>Starts a rebalance because the assignment could not be written.</summary>
    public void OnWriteFailed(ErrorCode error)
    {
        // Unloading never leads here, because it aborts the round before it fails the parked requests.
        Abandon(error);
        JoinRound.Require(Group, Coordinator);
    }

    /// <summary>Ends the round of a group whose members must rejoin.</summary>
    public void Abandon(ErrorCode error)
    {
        if (!_isAssigned)
        {
            foreach (var member in Group.Members)
            {
                member.Assignment = [];
            }
        }

        foreach (var member in _requests.Keys)
        {
            Group.GetSession(member, Coordinator).Renew();
        }

        Abort(error);
    }

    /// <inheritdoc/>
    public override bool HasRequest(ClassicMember member) => _requests.ContainsKey(member);

    /// <inheritdoc/>
    public override void Dismiss(ClassicMember member, ErrorCode error)
    {
        StopExpecting(member);
        if (_requests.Remove(member, out var request))
        {
            request.Respond(request.CreateRejection(error));
        }
    }

    /// <inheritdoc/>
    public override void Abort(ErrorCode error)
    {
        Deadline.Cancel();
        foreach (var request in _requests.Values)
        {
            request.Respond(request.CreateRejection(CoordinatorErrors.FromLogError(error)));
        }

        _requests.Clear();
    }

    /// <inheritdoc/>
    protected override void OnDeadline(in GroupContext turn)
    {
        Group.Members.Where(_expected.Contains).ToList().ForEach(Group.Remove);
        Group.Rebalance(turn);
    }
}

using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>Collects the JoinGroup requests that form the next generation. Owned by the coordinator's loop.</summary>
internal class JoinRound(ClassicGroup group, GroupCoordinator coordinator) : Round(group, coordinator)
{
    private readonly Dictionary<ClassicMember, JoinGroupOperation> _requests = [];

    /// <inheritdoc/>
    public override ClassicState State => ClassicState.PreparingRebalance;

    public int RequestCount => _requests.Count;

    /// <summary>Whether there is no reason to wait for the deadline.</summary>
    protected virtual bool IsComplete => _requests.Count == Group.MemberCount && Group.Reserved.IsEmpty;

    /// <summary>Returns the group's join round, and starts one if there is none. It writes nothing, so it needs no decision.</summary>
    public static JoinRound Require(ClassicGroup group, GroupCoordinator coordinator)
    {
        if (group.Round is JoinRound current)
        {
            return current;
        }

        (group.Round as SyncRound)?.Abandon(ErrorCode.RebalanceInProgress);
        var round = new JoinRound(group, coordinator);
        round.Deadline.Set(round.GetTimeoutMs());
        group.SetRound(round, coordinator.Loop.NowWallMs);
        return round;
    }

    /// <summary>Keeps the request open until the round ends, in place of any earlier request of the member.</summary>
    public void Hold(ClassicMember member, JoinGroupOperation request)
    {
        Dismiss(member, ErrorCode.RebalanceInProgress);
        _requests.Add(member, request);
    }

    public void EndIfComplete(in GroupContext turn)
    {
        if (IsComplete)
        {
            End(turn);
        }
    }

    /// <inheritdoc/>
    public override bool HasRequest(ClassicMember member) => _requests.ContainsKey(member);

    /// <inheritdoc/>
    public override void Dismiss(ClassicMember member, ErrorCode error)
    {
        if (_requests.Remove(member, out var request))
        {
            request.Respond(request.CreateRejection(error, error == ErrorCode.UnknownMemberId ? "" : member.Id));
        }
    }

    /// <inheritdoc/>
    public override void Abort(ErrorCode error)
    {
        Deadline.Cancel();
        foreach (var (member, request) in _requests)
        {
            // An upgraded group knows the ID that a newcomer was given here, but the next coordinator does not.
            if (Coordinator.IsActive)
            {
                request.Respond(request.CreateRejection(error, member.Id));
            }
            else
            {
                request.Finish(error);
            }
        }

        _requests.Clear();
    }

    /// <inheritdoc/>
    protected override void OnDeadline(in GroupContext turn)
    {
        Group.Members.Where(member => member.InstanceId is null && !HasRequest(member)).ToList().ForEach(Group.Remove);
        if (_requests.Count > 0 || Group.IsEmpty)
        {
            End(turn);
        }
        else
        {
            // No member could lead a generation. The minimum keeps a timeout of zero from occupying the loop.
            Deadline.Set(Math.Max(1, GetTimeoutMs()));
        }
    }

    private void End(in GroupContext turn)
    {
        Deadline.Cancel();
        if (Group.IsEmpty)
        {
            Group.StartGeneration(leader: null);
            Group.SetRound(null, turn.NowMs);
            turn.Decision.Add(RecordedGroup.CreateRecord(Group, member => member.Assignment));
            return;
        }

        var candidates = Group.Members.Where(HasRequest).ToList();
        Group.StartGeneration(candidates.Find(member => member.Id == Group.LeaderId) ?? candidates[0]);
        SyncRound.Start(Group, turn);
        Group.StartSessions(Coordinator);
        foreach (var member in candidates)
        {
            _requests[member].Respond(JoinResponses.Create(Group, member));
        }
    }
}

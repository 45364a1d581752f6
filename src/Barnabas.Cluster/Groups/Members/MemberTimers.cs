using Barnabas.Base.Loops;
using Barnabas.Cluster.Groups.Migration;

namespace Barnabas.Cluster.Groups.Members;

/// <summary>
/// The session, revocation and rejoin timers of the members of consumer, share and streams groups. Soft state: a new coordinator gives
/// every member a full session. Owned by the coordinator's loop.
/// </summary>
internal sealed class MemberTimers(GroupCoordinator coordinator)
{
    private readonly Dictionary<(string GroupId, string MemberId), Timers> _timers = [];

    /// <summary>Restarts the member's session timeout.</summary>
    public void Renew(string groupId, string memberId, int timeoutMs)
    {
        var timers = GetTimers(groupId, memberId);
        timers.Session ??= new LoopTimer(coordinator.Loop, () => coordinator.Submit(new ExpireSessionOperation(groupId, memberId)));
        timers.Session.Set(timeoutMs);
    }

    /// <summary>Starts the timeout for revoking partitions in this member epoch.</summary>
    public void ExpectRevocation(string groupId, string memberId, int memberEpoch, int timeoutMs)
    {
        var timers = GetTimers(groupId, memberId);
        timers.Revocation?.Cancel();
        timers.Revocation = new LoopTimer(coordinator.Loop, () =>
            coordinator.Submit(new ExpireRevocationOperation(groupId, memberId, memberEpoch))
        );
        timers.Revocation.Set(timeoutMs);
    }

    /// <summary>Starts a classic-protocol member's rejoin timeout, unless it is already running.</summary>
    public void ExpectJoin(string groupId, string memberId, int memberEpoch, int timeoutMs)
    {
        var timers = GetTimers(groupId, memberId);
        if (timers.Join is null)
        {
            timers.Join = new LoopTimer(coordinator.Loop, () =>
                coordinator.Submit(new ExpireRejoinOperation(groupId, memberId, memberEpoch))
            );
            timers.Join.Set(timeoutMs);
        }
    }

    /// <summary>Cancels the rejoin timeout.</summary>
    public void StopExpectingJoin(string groupId, string memberId)
    {
        if (_timers.TryGetValue((groupId, memberId), out var timers))
        {
            timers.Join?.Cancel();
            timers.Join = null;
        }
    }

    /// <summary>Starts the revocation timeout if the member must revoke something, and cancels it otherwise.</summary>
    public void TrackRevocation(string groupId, GroupMember member)
    {
        if (member.Progress == MemberProgress.Unrevoked)
        {
            ExpectRevocation(groupId, member.Id, member.Epoch, member.RebalanceTimeoutMs);
        }
        else if (_timers.TryGetValue((groupId, member.Id), out var timers))
        {
            timers.Revocation?.Cancel();
        }
    }

    /// <summary>Cancels all timers of a removed member.</summary>
    public void Remove(string groupId, string memberId)
    {
        if (_timers.Remove((groupId, memberId), out var timers))
        {
            timers.Session?.Cancel();
            timers.Revocation?.Cancel();
            timers.Join?.Cancel();
        }
    }

    /// <summary>Cancels all timers.</summary>
    public void StopAll()
    {
        foreach (var timers in _timers.Values)
        {
            timers.Session?.Cancel();
            timers.Revocation?.Cancel();
            timers.Join?.Cancel();
        }

        _timers.Clear();
    }

    private Timers GetTimers(string groupId, string memberId)
    {
        if (!_timers.TryGetValue((groupId, memberId), out var timers))
        {
            _timers[(groupId, memberId)] = timers = new Timers();
        }

        return timers;
    }

    private sealed class Timers
    {
        public LoopTimer? Session { get; set; }

        public LoopTimer? Revocation { get; set; }

        public LoopTimer? Join { get; set; }
    }
}

using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>Manages the session timers of classic group members.</summary>
internal static class MemberSessions
{
    /// <summary>Restarts the member's session timeout.</summary>
    public static void Renew(GroupCoordinator coordinator, ClassicGroup group, ClassicMember member) =>
        Start(coordinator, group, member, member.SessionTimeoutMs);

    /// <summary>Expires the member after <paramref name="timeoutMs"/>.</summary>
    public static void Start(GroupCoordinator coordinator, ClassicGroup group, ClassicMember member, int timeoutMs)
    {
        member.Session ??= new LoopTimer(coordinator.Loop, () => coordinator.Submit(new ExpireMemberOperation(group, member)));
        member.Session.Set(timeoutMs);
    }

    /// <summary>Registers a pending member ID that must rejoin within its session timeout.</summary>
    public static void Expect(GroupCoordinator coordinator, ClassicGroup group, string memberId, int timeoutMs)
    {
        var timer = new LoopTimer(coordinator.Loop, () => coordinator.Submit(new ExpirePendingMemberOperation(group, memberId)));
        group.PendingMembers[memberId] = timer;
        timer.Set(timeoutMs);
    }

    /// <summary>Removes a pending member that has rejoined or left. Returns whether it was pending.</summary>
    public static bool StopExpecting(ClassicGroup group, string memberId)
    {
        if (!group.PendingMembers.Remove(memberId, out var timer))
        {
            return false;
        }

        timer.Cancel();
        return true;
    }
}

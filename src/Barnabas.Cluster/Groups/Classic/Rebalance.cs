using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// Moves a classic group to its next generation: all members join, the leader receives the member list, and all members sync to receive
/// their assignments.
/// </summary>
internal static class Rebalance
{
    /// <summary>Starts a rebalance, or completes the current join phase if all members have joined.</summary>
    public static void PrepareOrComplete(ClassicGroup group, in GroupContext turn)
    {
        if (group.State == ClassicState.PreparingRebalance)
        {
            CompleteIfAllJoined(group, turn);
        }
        else
        {
            Prepare(group, turn);
        }
    }

    /// <summary>Starts a rebalance. Parked SyncGroup requests fail, and other members find out with their next heartbeat.</summary>
    public static void Prepare(ClassicGroup group, in GroupContext turn)
    {
        Check.That(group.State != ClassicState.PreparingRebalance);
        if (group.State == ClassicState.CompletingRebalance)
        {
            Assignments.Withdraw(group, turn.Coordinator, ErrorCode.RebalanceInProgress);
        }

        group.SyncTimer?.Cancel();
        var isInitial = group.State == ClassicState.Empty;
        group.MoveTo(ClassicState.PreparingRebalance, turn.NowMs);
        group.JoinTimer ??= CreateJoinTimer(group, turn.Coordinator);
        if (isInitial)
        {
            // The group was empty. Wait for more members to join.
            var delayMs = turn.Coordinator.Config.InitialRebalanceDelayMs;
            group.RemainingInitialDelayMs = Math.Max(group.RebalanceTimeoutMs - delayMs, 0);
            group.JoinTimer.Set(delayMs);
        }
        else if (group.HasAllJoined)
        {
            Complete(group, turn);
        }
        else
        {
            group.JoinTimer.Set(group.RebalanceTimeoutMs);
        }
    }

    /// <summary>Completes the join phase if all members have joined. The initial delay always runs to its end.</summary>
    public static void CompleteIfAllJoined(ClassicGroup group, in GroupContext turn)
    {
        if (group.State == ClassicState.PreparingRebalance && group.PreviousState != ClassicState.Empty && group.HasAllJoined)
        {
            Complete(group, turn);
        }
    }

    /// <summary>Handles the end of the join timeout.</summary>
    public static void OnJoinTimeout(ClassicGroup group, in GroupContext turn)
    {
        if (group.State != ClassicState.PreparingRebalance)
        {
            return;
        }

        if (group.PreviousState == ClassicState.Empty && group.NewMemberAdded && group.RemainingInitialDelayMs > 0)
        {
            // Members joined during the delay. Extend it, up to the rebalance timeout.
            group.NewMemberAdded = false;
            var configuredMs = turn.Coordinator.Config.InitialRebalanceDelayMs;
            var delayMs = Math.Min(configuredMs, group.RemainingInitialDelayMs);
            group.RemainingInitialDelayMs = Math.Max(group.RemainingInitialDelayMs - configuredMs, 0);
            group.JoinTimer!.Set(delayMs);
            return;
        }

        Complete(group, turn);
    }

    private static void Complete(ClassicGroup group, in GroupContext turn)
    {
        group.JoinTimer?.Cancel();
        RemoveAbsent(group);
        if (!group.ElectJoinedLeader() && !group.IsEmpty)
        {
            // Only static members remain, and none has joined. They stay until their sessions expire.
            group.JoinTimer!.Set(group.RebalanceTimeoutMs);
            return;
        }

        group.NewMemberAdded = false;
        group.BeginGeneration(turn.NowMs);
        if (group.IsEmpty)
        {
            turn.Decision.Add(RecordedGroup.CreateRecord(group, _ => []));
            return;
        }

        foreach (var member in group.Members)
        {
            CompleteJoin(group, member, turn.Coordinator);
        }

        var generation = group.Generation;
        var coordinator = turn.Coordinator;
        group.SyncTimer = new LoopTimer(coordinator.Loop, () => coordinator.Submit(new ExpireSyncOperation(group, generation)));
        group.SyncTimer.Set(group.RebalanceTimeoutMs);
    }

    // Removes the members that did not join in time, except static members, which may be restarting.
    private static void RemoveAbsent(ClassicGroup group)
    {
        foreach (var member in group.Members.Where(member => member.AwaitingJoin is null && member.InstanceId is null).ToList())
        {
            group.Remove(member);
        }
    }

    private static void CompleteJoin(ClassicGroup group, ClassicMember member, GroupCoordinator coordinator)
    {
        group.PendingSync.Add(member.Id);
        MemberSessions.Renew(coordinator, group, member);
        if (member.AwaitingJoin is { } operation)
        {
            group.SetAwaitingJoin(member, null);
            member.IsNew = false;
            operation.Respond(operation.CreateJoinedResponse(group, member));
        }
    }

    private static LoopTimer CreateJoinTimer(ClassicGroup group, GroupCoordinator coordinator) =>
        new(coordinator.Loop, () => coordinator.Submit(new JoinTimeoutOperation(group)));
}

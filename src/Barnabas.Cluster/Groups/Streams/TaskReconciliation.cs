using System.Collections.Immutable;
using Barnabas.Cluster.Groups.Members;

namespace Barnabas.Cluster.Groups.Streams;

/// <summary>
/// Moves a member toward its target assignment: it revokes tasks, advances to the target epoch, and then receives the tasks that others
/// have released. A task whose role changes stays with the member throughout, so that the member keeps its state. Immutable.
/// </summary>
/// <param name="TargetEpoch">The epoch of the target assignment.</param>
/// <param name="Target">The member's target tasks, sorted.</param>
/// <param name="Owned">The sorted tasks that the member reports as owned, or null if it did not report them.</param>
/// <param name="IsFree">Returns whether the other members allow the member to receive a task.</param>
internal sealed record TaskReconciliation(
    int TargetEpoch,
    ImmutableArray<StreamsTask> Target,
    ImmutableArray<StreamsTask>? Owned,
    Func<StreamsTask, bool> IsFree
)
{
    /// <summary>Returns the member after this heartbeat.</summary>
    public StreamsMember Next(StreamsMember member)
    {
        if (member.IsReconciled(TargetEpoch) || !HasRevoked(member.Revoking))
        {
            return member;
        }

        var (kept, revoking) = Partition(member.Assigned);
        if (!HasRevoked(revoking))
        {
            // A second revocation in a row gets its own epoch, so that the member's report of it cannot be confused with the first.
            var epoch = member.Progress == MemberProgress.Unrevoked ? member.Epoch + 1 : member.Epoch;
            return Move(member, epoch, MemberProgress.Unrevoked, kept.Values, revoking);
        }

        var isWaiting = false;
        foreach (var task in Target.Where(task => !kept.TryGetValue(task.Id, out var held) || held.Task != task))
        {
            if (IsFree(task))
            {
                kept[task.Id] = new HeldTask(task, task.Role == TaskRole.Active ? TargetEpoch : 0);
            }
            else
            {
                isWaiting = true;
            }
        }

        return Move(member, TargetEpoch, isWaiting ? MemberProgress.Unreleased : MemberProgress.Stable, kept.Values, []);
    }

    private static StreamsMember Move(
        StreamsMember member,
        int epoch,
        MemberProgress progress,
        IEnumerable<HeldTask> assigned,
        ImmutableArray<HeldTask> revoking
    ) =>
        member with
        {
            PreviousEpoch = member.Epoch,
            Epoch = epoch,
            Progress = progress,
            Assigned = [.. assigned.Order()],
            Revoking = revoking,
        };

    private (Dictionary<TaskId, HeldTask> Kept, ImmutableArray<HeldTask> Revoking) Partition(ImmutableArray<HeldTask> assigned)
    {
        var kept = new Dictionary<TaskId, HeldTask>();
        var revoking = ImmutableArray.CreateBuilder<HeldTask>();
        foreach (var held in assigned)
        {
            var role = FindTargetRole(held.Task.Id);
            if (role is null || (held.Task.Role == TaskRole.Active && role != TaskRole.Active))
            {
                revoking.Add(held);
            }

            // A replica that is to become active stays a replica until the active task is free.
            if (role is { } next)
            {
                kept[held.Task.Id] = next == TaskRole.Active ? held : new HeldTask(held.Task with { Role = next });
            }
        }

        return (kept, revoking.ToImmutable());
    }

    private TaskRole? FindTargetRole(TaskId task)
    {
        var index = Target.BinarySearch(new StreamsTask(task, TaskRole.Active));
        index = index < 0 ? ~index : index;
        return index < Target.Length && Target[index].Id == task ? Target[index].Role : null;
    }

    // Tasks count as revoked only when the member reports its owned tasks and they are not among them.
    private bool HasRevoked(ImmutableArray<HeldTask> revoking) =>
        revoking.IsEmpty || (Owned is { } owned && !revoking.Any(held => owned.ContainsTask(held.Task)));
}

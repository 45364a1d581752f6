namespace Barnabas.Histories.Model;

/// <summary>
/// A member that has left its group commits without an epoch, as an administrator does. If that request times out, it can arrive later, and
/// a coordinator accepts it once the group is empty. Stateless.
/// </summary>
internal static class DelayedCommits
{
    /// <summary>Returns the commits that were sent without an epoch and have timed out.</summary>
    public static IEnumerable<Entry> List(History history) =>
        from commit in history.Entries
        where commit is { Op: Operation.CommitOffsets, Result: Outcome.Unknown } && commit.Error.Contains("TimeoutException")
        where
            history
                .ByClient[commit.Who]
                .Any(sent => sent.Op == Operation.NonMemberCommit && commit.From <= sent.From && sent.From <= commit.To)
        select commit;

    /// <summary>Returns false if the history proves that a group had a member throughout a period.</summary>
    public static bool MayHaveBeenEmpty(History history, string groupId, long start, long end)
    {
        // An isolated coordinator still answers heartbeats, so only an acknowledged commit proves that a membership has lasted.
        var memberships =
            from commit in history.Entries
            where commit is { Op: Operation.CommitOffsets, Result: Outcome.Ok } && commit.Group == groupId
            let change = history
                .ByClient[commit.Who]
                .Where(entry => entry.From <= commit.To && MayJoinOrLeave(entry))
                .MaxBy(entry => entry.From)
            where change?.Epoch > 0
            orderby change.To
            select (From: change.To, To: commit.From);
        return memberships.Aggregate(start, (proven, next) => next.From <= proven ? Math.Max(proven, next.To) : proven) < end;

        static bool MayJoinOrLeave(Entry entry) => entry is { Op: Operation.NonMemberCommit } or { Op: Operation.Heartbeat, Reported: [] };
    }
}

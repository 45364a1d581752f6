namespace Barnabas.Histories.Model;

/// <summary>
/// A member that has left its group commits without an epoch, as an administrator does. If that request times out, it can arrive later, and
/// a coordinator accepts it once the group is empty. Immutable.
/// </summary>
internal sealed class DelayedCommits(History history, ILookup<string, OffsetObservation> observations)
{
    private readonly ILookup<string, Entry> _commits = history
        .Entries.Where(entry => entry is { Op: Operation.CommitOffsets, Result: not Outcome.Failed })
        .ToLookup(commit => commit.Group);

    /// <summary>Divides the observations of each offset at the moments when such commits have taken effect.</summary>
    public IEnumerable<IEnumerable<OffsetObservation>> Split()
    {
        var resets = (
            from commit in history.Entries.Where(IsDelayed)
            let time = FindEffectTime(commit)
            where time is not null
            from at in commit.Offsets
            select new OffsetObservation(OffsetObservation.Name(commit.Group, at.Key), at.Value, time.Value, time.Value - 1)
        ).ToLookup(reset => reset.Subject);
        return observations.SelectMany(subject =>
            subject.Concat(resets[subject.Key]).GroupBy(each => resets[subject.Key].Count(reset => IsAfter(each, reset)))
        );

        static bool IsAfter(OffsetObservation each, OffsetObservation reset) =>
            each.From >= reset.From || (each.To >= reset.From && each.Offset == reset.Offset && !each.IsCommit);
    }

    private bool IsDelayed(Entry commit) =>
        commit is { Op: Operation.CommitOffsets, Result: Outcome.Unknown }
        && commit.Error.Contains("TimeoutException", StringComparison.Ordinal)
        && history
            .ByClient[commit.Who]
            .Any(sent => sent.Op == Operation.NonMemberCommit && commit.From <= sent.From && sent.From <= commit.To);

    // Returns null unless the commit explains a decrease. It takes effect once, in all its partitions, and before it is first visible.
    private long? FindEffectTime(Entry commit)
    {
        var all = (
            from at in commit.Offsets
            from each in observations[OffsetObservation.Name(commit.Group, at.Key)]
            select (Written: at, Seen: each)
        ).ToList();
        var higher = all.Where(each => each.Seen.NewOwner is null && each.Seen.Offset > each.Written.Value)
            .Select(each => each.Seen)
            .ToList();
        var sightings =
            from each in all
            let read = each.Seen
            where !read.IsCommit && read.Offset == each.Written.Value && read.To > commit.From
            where
                higher.Exists(earlier => earlier.Subject == read.Subject && earlier.To < read.From)
                || (read.NewOwner is null && !HasOtherWriter(commit, each.Written, 0, read.To))
            select read;
        if (
            sightings.MinBy(read => read.To) is not { } first
            || higher.Where(each => each.To < first.From).MaxBy(each => each.From) is not { } replaced
        )
        {
            return null;
        }

        var (earliest, time) = (Math.Max(commit.From, replaced.From), FindLastEmptyTime(commit.Group, first.To));
        var survivors =
            from read in history.GetEntries(Operation.Committed)
            where read.Group == commit.Group && (read.From >= time || (read.From, read.To) == (first.From, first.To))
            from at in read.Offsets
            where
                commit.Offsets.GetValueOrDefault(at.Key, at.Value) != at.Value
                && !HasOtherWriter(commit, at, Math.Max(commit.From, replaced.To), read.To)
            select at;
        return earliest < time && !survivors.Any() ? time : null;
    }

    // Returns whether another commit of an offset may have taken effect within a period.
    private bool HasOtherWriter(Entry commit, KeyValuePair<string, long> offset, long start, long end) =>
        _commits[commit.Group]
            .Any(other =>
                !ReferenceEquals(other, commit)
                && (other.Result == Outcome.Unknown || other.To > start)
                && other.From < end
                && other.Offsets.Contains(offset)
            );

    // Returns the last moment up to a time at which the history does not prove that the group had a member.
    private long FindLastEmptyTime(string groupId, long end)
    {
        // An isolated coordinator responds to heartbeats, so only an acknowledged commit proves that a membership has lasted.
        var memberships =
            from commit in _commits[groupId]
            where commit.Result == Outcome.Ok
            let change = history
                .ByClient[commit.Who]
                .Where(entry => entry.From <= commit.To && MayJoinOrLeave(entry))
                .MaxBy(entry => entry.From)
            where change?.Epoch > 0
            orderby commit.From descending
            select (From: change.To, To: commit.From);
        return memberships.Aggregate(end, (time, next) => next.To >= time ? Math.Min(time, next.From) : time);

        static bool MayJoinOrLeave(Entry entry) => entry is { Op: Operation.NonMemberCommit } or { Op: Operation.Heartbeat, Reported: [] };
    }
}

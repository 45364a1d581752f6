using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>
/// Committed offsets and log end offsets never decrease, and a new owner starts at or after its group's committed offset. A read that
/// starts after a value was observed returns that value or a later one.
/// </summary>
public static class OffsetRegressions
{
    /// <summary>Finds offsets that decreased.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        var stale = GetStaleCommits(history);
        var committed = CommittedOffsets(history)
            .Where(observation => !stale.Contains((observation.Subject, observation.Offset)))
            .Concat(GetStarts(history))
            .ToLookup(observation => observation.Subject);
        return new DelayedCommits(history, committed)
            .Split()
            .Concat(LogEnds(history).ToLookup(observation => observation.Subject))
            .SelectMany(FindDecreases);
    }

    private static IEnumerable<OffsetObservation> CommittedOffsets(History history)
    {
        var earlier = GetCommitsOfEarlierMemberships(history);
        var nonTransactional =
            from entry in history.Entries
            where entry.Op is Operation.CommitOffsets or Operation.Committed && entry.Result == Outcome.Ok
            from at in entry.Offsets
            where entry.Op == Operation.Committed || !IsFromEarlierMembership(history, entry, at.Key)
            let provesNothing = entry.Op == Operation.Committed && earlier.Contains((entry.Group, at.Key, at.Value))
            select new OffsetObservation(
                OffsetObservation.Name(entry.Group, at.Key),
                at.Value,
                entry.From,
                provesNothing ? long.MaxValue : entry.To,
                IsCommit: entry.Op == Operation.CommitOffsets
            );
        var transactional =
            from transaction in history.Transactions.Values
            where transaction.Fate == Fate.Committed
            from entry in transaction.Offsets
            from at in entry.Offsets
            select new OffsetObservation(
                OffsetObservation.Name(entry.Group, at.Key),
                at.Value,
                entry.From,
                transaction.Commit!.To,
                IsCommit: true
            );
        return nonTransactional.Concat(transactional);
    }

    /// <summary>
    /// Whether a member committed after not polling for too long. Kafka's client has then left the group in the background, but still
    /// commits its old positions. Like Kafka's, the coordinator accepts that commit if the group is empty.
    /// </summary>
    public static bool IsAfterStall(History history, Entry commit)
    {
        var client = history.Clients[commit.Who];
        var polled = history
            .ByClient[commit.Who]
            .Where(line => line.Op == Operation.Poll && line.To <= commit.From)
            .Select(line => line.To);
        return client.Protocol == "consumer" && commit.From - polled.DefaultIfEmpty(client.To).Max() > client.PauseUs;
    }

    // Returns the offsets committed that way, so that reads of them are ignored too.
    private static HashSet<(string Subject, long Offset)> GetStaleCommits(History history) =>
        [
            .. from entry in history.Entries
            where
                entry.Op == Operation.CommitOffsets && entry.Result == Outcome.Ok && entry.Group.Length > 0 && IsAfterStall(history, entry)
            from at in entry.Offsets
            select (OffsetObservation.Name(entry.Group, at.Key), at.Value),
        ];

    // A read of such a commit is no more evidence of progress than the commit itself. It can still be a regression.
    private static HashSet<(string Group, string Partition, long Offset)> GetCommitsOfEarlierMemberships(History history) =>
        [
            .. from entry in history.GetEntries(Operation.CommitOffsets)
            from at in entry.Offsets
            where IsFromEarlierMembership(history, entry, at.Key)
            select (entry.Group, at.Key, at.Value),
        ];

    /// <summary>
    /// A stalled member may be removed, rejoin in the background, and then receive the callback for its earlier assignment (see
    /// <see cref="OwnershipFinder"/>). Like Kafka's, the coordinator accepts its commits, because it checks the epoch and not the owner.
    /// </summary>
    private static bool IsFromEarlierMembership(History history, Entry commit, string partition)
    {
        var client = history.Clients[commit.Who];
        var lines = history.ByClient[commit.Who];
        var assigned = lines.LastOrDefault(line =>
            line.Op == Operation.Assigned && line.From < commit.From && line.Partitions.Contains(partition)
        );
        var polled = assigned is null
            ? 0
            : lines
                .Where(line => line.Op == Operation.Poll && line.To <= assigned.From)
                .Select(line => line.To)
                .DefaultIfEmpty(client.To)
                .Max();
        return assigned is not null && client.Protocol == "consumer" && assigned.From - polled > client.PauseUs;
    }

    private static IEnumerable<OffsetObservation> LogEnds(History history)
    {
        var queried =
            from entry in history.GetEntries(Operation.Ends)
            from at in entry.Offsets
            select new OffsetObservation($"the {(entry.Committed ? "stable " : "")}end of {at.Key}", at.Value, entry.From, entry.To);
        var written =
            from send in history.Sends.Values
            where send.Result == Outcome.Ok
            select new OffsetObservation($"the end of {send.Partition}", send.Offset + 1, send.From, send.To);

        // An acknowledgement gives only a lower bound for the log end offset.
        return queried.Concat(written.Select(observation => observation with { From = long.MinValue }));
    }

    private static IEnumerable<Anomaly> FindDecreases(IEnumerable<OffsetObservation> observation)
    {
        var known = new Queue<OffsetObservation>(observation.Where(each => each.NewOwner is null).OrderBy(each => each.To));
        OffsetObservation? highest = null;
        foreach (var each in observation.OrderBy(each => each.From))
        {
            while (known.TryPeek(out var next) && next.To < each.From)
            {
                highest = highest is null || next.Offset > highest.Offset ? next : highest;
                known.Dequeue();
            }

            if (highest is not null && each.Offset < highest.Offset)
            {
                yield return new Anomaly(
                    nameof(OffsetRegressions),
                    (
                        each.NewOwner is null
                            ? $"{each.Subject} was {each.Offset} from {each.From} to {each.To}, but"
                            : $"{each.NewOwner} started at {each.Offset} after its assignment at {each.From}, but {each.Subject}"
                    ) + $" had been {highest.Offset} at {highest.To}"
                );
            }
        }
    }

    private static IEnumerable<OffsetObservation> GetStarts(History history) =>
        from start in Deliveries.GetFirstAfterAssignment(history)
        let name = OffsetObservation.Name(history.Clients[start.Who].Group, start.First.Partition)
        select new OffsetObservation(name, start.First.Offset, start.Assigned, start.Assigned, start.Who);
}

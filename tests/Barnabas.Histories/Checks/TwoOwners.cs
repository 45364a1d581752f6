using Barnabas.Histories.Model;

namespace Barnabas.Histories.Checks;

/// <summary>
/// A partition has one owner in a group. A removed member may still believe that it owns a partition, so overlapping beliefs alone are no
/// anomaly. These are: two members own the partition in the same epoch; the coordinator accepts a commit from the old owner after assigning
/// the new one; or the new owner gets the partition before a live old owner is asked to revoke it.
/// </summary>
public static class TwoOwners
{
    /// <summary>Finds partitions that had two owners.</summary>
    public static IEnumerable<Anomaly> Find(History history)
    {
        // A poll can pair an assignment with a later epoch, so heartbeats decide the epochs of the members that record them.
        var recorded = history.GetEntries(Operation.Heartbeat).Select(heartbeat => heartbeat.Who).ToHashSet();
        return FindConflicts(history, history.GrantedOwnerships, (earlier, later) => DescribeSameEpoch(history, earlier, later))
            .Concat(FindConflicts(history, history.Ownerships, DescribeConflict));

        string? DescribeConflict(Ownership earlier, Ownership later)
        {
            if (WasJustAssigned(history.Clients[earlier.Member], earlier, later))
            {
                return null;
            }

            var hasHeartbeats = recorded.Contains(earlier.Member) && recorded.Contains(later.Member);
            return (hasHeartbeats ? null : DescribeSameEpoch(history, earlier, later)) ?? DescribeSameTime(history, earlier, later);
        }
    }

    private static IEnumerable<Anomaly> FindConflicts(
        History history,
        IEnumerable<Ownership> ownerships,
        Func<Ownership, Ownership, string?> describe
    )
    {
        foreach (var holdings in ownerships.GroupBy(holding => (holding.Group, holding.Partition)))
        {
            var inOrder = holdings.OrderBy(holding => holding.From).ToList();
            for (var i = 0; i < inOrder.Count; i++)
            {
                foreach (var later in inOrder.Skip(i + 1).Where(later => later.Member != inOrder[i].Member))
                {
                    if (describe(inOrder[i], later) is { } conflict)
                    {
                        yield return new Anomaly(
                            nameof(TwoOwners),
                            $"{later.Partition} of {later.Group}: {later.Member} owned it from {later.From}, "
                                + $"but {inOrder[i].Member} {conflict}"
                        )
                        {
                            Excerpt = MembershipExcerpt.Create(history, inOrder[i], later),
                        };
                    }
                }
            }
        }
    }

    private static string? DescribeSameEpoch(History history, Ownership earlier, Ownership later)
    {
        // A static member that returns continues in its previous epoch.
        var instance = history.Clients[earlier.Member].Instance;
        var isSameMember = instance.Length > 0 && instance == history.Clients[later.Member].Instance;
        if (
            !isSameMember
            && earlier.FirstEpoch > Entry.NoEpoch
            && later.FirstEpoch > Entry.NoEpoch
            && earlier.FirstEpoch <= later.LastEpoch
            && later.FirstEpoch <= earlier.LastEpoch
        )
        {
            return $"owned it in epochs {earlier.FirstEpoch} to {earlier.LastEpoch}, overlapping {later.FirstEpoch} to {later.LastEpoch}";
        }

        return null;
    }

    private static string? DescribeSameTime(History history, Ownership earlier, Ownership later)
    {
        if (earlier.To <= later.From)
        {
            return null;
        }

        var lines = history.ByClient[earlier.Member];
        var commit = lines.FirstOrDefault(entry =>
            entry.Op == Operation.CommitOffsets
            && entry.Result == Outcome.Ok
            && entry.From > later.From
            && entry.From < earlier.To
            && entry.Offsets.ContainsKey(earlier.Partition)
            && !OffsetRegressions.IsAfterStall(history, entry)
        );
        if (commit is not null)
        {
            return $"committed an offset for it at {commit.From}";
        }

        // In the cooperative protocol a member computes the assignment, so a member that missed a generation may be asked to revoke late.
        var client = history.Clients[earlier.Member];
        return earlier.EndedBy == Operation.Revoked && client.Protocol != "cooperative" && IsLive(client, lines, earlier, later)
            ? $"was asked to revoke it only at {earlier.To}"
            : null;
    }

    /// <summary>
    /// A consumer-protocol member reports its partitions in heartbeats, and reports none until its callback has run. If the target
    /// assignment changes just then, the coordinator reassigns the partition immediately and revokes it slightly later, as Kafka's does.
    /// </summary>
    private static bool WasJustAssigned(Entry client, Ownership earlier, Ownership later) =>
        client.Protocol == "consumer"
        && earlier.EndedBy == Operation.Revoked
        && earlier.To > later.From
        && later.From - earlier.From < client.PauseUs;

    /// <summary>
    /// Whether the member polled often enough, from well before <paramref name="later"/> began until the revocation, that the coordinator
    /// cannot have removed it. No pause may exceed half of its session timeout or poll interval. The heartbeat thread can stall separately,
    /// which a failed poll reveals.
    /// </summary>
    private static bool IsLive(Entry client, IReadOnlyList<Entry> lines, Ownership earlier, Ownership later)
    {
        var at = Math.Max(client.From, later.From - (1000L * (client.SessionMs + client.PollIntervalMs)));
        var since = at;
        if (lines.Any(line => line.Op == Operation.Poll && IsRemoved(line.Error) && line.To > since && line.From < earlier.To))
        {
            return false;
        }

        var alive = lines
            .Where(line => line.Op == Operation.Poll)
            .SelectMany<Entry, long>(poll => [poll.From, poll.To])
            .Where(point => point > since && point < earlier.To)
            .Order()
            .Append(earlier.To);
        foreach (var point in alive)
        {
            if (point - at > client.PauseUs)
            {
                return false;
            }

            at = point;
        }

        return true;
    }

    private static bool IsRemoved(string error) =>
        error.Contains("UnknownMemberId", StringComparison.Ordinal) || error.Contains("FencedMemberEpoch", StringComparison.Ordinal);
}

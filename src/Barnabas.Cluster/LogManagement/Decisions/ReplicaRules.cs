namespace Barnabas.Cluster.LogManagement.Decisions;

/// <summary>A row of <see cref="ReplicaRules.All"/>. The manual shows <paramref name="Condition"/>.</summary>
internal sealed record ReplicaRule(
    ReplicaReason Reason,
    string Condition,
    Predicate<ReplicaFacts> Applies,
    ReplicaAction Action,
    ReplicaReport Report
);

/// <summary>
/// Decides whether a broker uses, creates or closes a replica. The registration asks before the logs are recovered, the opener asks
/// afterwards, and <c>log verify</c> predicts both. Stateless.
/// </summary>
public static class ReplicaRules
{
    /// <summary>The first rule that applies decides.</summary>
    internal static readonly ReplicaRule[] All =
    [
        new(
            ReplicaReason.NotAssigned,
            "The metadata does not assign this partition and topic ID to the broker",
            facts => facts.Membership == Membership.None,
            ReplicaAction.SetAside,
            ReplicaReport.None
        ),
        new(
            ReplicaReason.Removed,
            "An electable replica has no copy, but a checkpointed high watermark above 0 or a future log",
            facts => facts is { HasPeers: true, IsElectable: true, IsAbsent: true, Absence: Absence.Removed },
            ReplicaAction.Wait,
            ReplicaReport.Missing
        ),
        new(
            ReplicaReason.Restored,
            "The directories are a backup, a peer may have led since, and the replica cannot catch up and is not reported as outdated",
            facts => facts is { HasPeers: true, IsRestored: true, CanCatchUp: false, Placement: not Placement.ReportedOutdated },
            ReplicaAction.Wait,
            ReplicaReport.Outdated
        ),
        new(
            ReplicaReason.Ambiguous,
            "No copy is in the assigned directory, and another cannot be opened, or may be newer while the replica cannot catch up",
            facts =>
                facts
                    is { HasCopy: true, Copies: not Copies.Current, HasClosedCopy: true }
                        or { MayHaveNewerCopy: true, CanCatchUp: false },
            ReplicaAction.CloseAll,
            ReplicaReport.Lost
        ),
        new(
            ReplicaReason.LacksCommittedRecords,
            "An electable replica has lost the end of its log other than by a crash, and unclean elections are disabled",
            facts => facts is { HasPeers: true, IsElectable: true, HasCopy: true, HasUnreportedLoss: true, AllowsUncleanElection: false },
            ReplicaAction.Close,
            ReplicaReport.Lost
        ),
        new(
            ReplicaReason.CatchingUp,
            "The copy was reported as outdated, and is catching up with another broker",
            facts => facts is { HasCopy: true, Placement: Placement.ReportedOutdated, CatchUp: CatchUp.Following },
            ReplicaAction.Open,
            ReplicaReport.None
        ),
        new(
            ReplicaReason.StillOutdated,
            "The copy was reported as outdated, has not caught up, and either must be complete, or has a gap and is in the ELR",
            // A controller of Kafka admits an outdated replica to the ISR. Like one of an earlier release, it also leaves it in the ELR.
            facts =>
                facts is { HasCopy: true, Placement: Placement.ReportedOutdated, CatchUp: CatchUp.NotFollowing }
                && facts is { MayLackRecords: false } or { HasGap: true, Membership: Membership.ElrWithIsr or Membership.ElrWithoutIsr },
            ReplicaAction.Open,
            ReplicaReport.None
        ),
        new(ReplicaReason.Usable, "A copy exists", facts => facts.HasCopy, ReplicaAction.Open, ReplicaReport.Directory),
        new(
            ReplicaReason.Closed,
            "A directory with the partition's name cannot be opened",
            facts => facts.HasClosedCopy,
            ReplicaAction.StayOffline,
            ReplicaReport.Lost
        ),
        new(
            ReplicaReason.Requested,
            "An operator has requested a directory, and the replica may lack records",
            facts => facts is { HasRequestedDirectory: true, MayLackRecords: true },
            ReplicaAction.Create,
            ReplicaReport.Directory
        ),
        new(
            ReplicaReason.UnusableRemains,
            "Only the target of an interrupted move or several strays remain, and the replica must be complete",
            facts => facts is { HasUnusableRemains: true, MayLackRecords: false },
            ReplicaAction.StayOffline,
            ReplicaReport.Missing
        ),
        new(
            ReplicaReason.New,
            "The assigned directory is online, or none is assigned",
            facts => facts.IsOnline,
            ReplicaAction.Create,
            ReplicaReport.Directory
        ),
        new(
            ReplicaReason.DirectoryOffline,
            "A log directory is offline, and may have the log",
            facts => facts.HasOfflineDirectory,
            ReplicaAction.StayOffline,
            ReplicaReport.None
        ),
        new(
            ReplicaReason.Replaceable,
            "The replica may lack records, or it is the only one and was removed after it had failed",
            facts => facts is { MayLackRecords: true } or { HasPeers: false, Placement: Placement.ReportedLost },
            ReplicaAction.Create,
            ReplicaReport.Directory
        ),
        new(ReplicaReason.Missing, "Otherwise", _ => true, ReplicaAction.StayOffline, ReplicaReport.Missing),
    ];

    /// <summary>Returns what to do with a replica.</summary>
    public static ReplicaDecision Decide(ReplicaFacts facts)
    {
        var rule = All.First(rule => rule.Applies(facts));

        // The next startup uses the assignment of an offline replica to select its current copy.
        var report = rule.Report == ReplicaReport.Lost && !facts.IsOnline ? ReplicaReport.None : rule.Report;
        return new ReplicaDecision(rule.Reason, rule.Action, report, GetElrEffect(facts));
    }

    private static ElrEffect GetElrEffect(ReplicaFacts facts) =>
        facts switch
        {
            { HasPeers: false } or { IsEligible: false } => ElrEffect.None,
            { IsOnline: false } => ElrEffect.Leaves,

            // This replica is served although it may be outdated.
            { CanCatchUp: true } and ({ HasUnusableRemains: true } or { MayHaveNewerCopy: true }) => ElrEffect.AllLeave,
            { IsAbsent: false } or { Absence: Absence.NeverCreated } => ElrEffect.None,

            // A lost disk takes its checkpoints with it.
            { Absence: Absence.NoTrace } => ElrEffect.AllLeaveAfterOtherLoss,
            _ => ElrEffect.AllLeave,
        };
}

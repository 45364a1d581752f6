namespace Barnabas.Cluster.LogManagement.Decisions;

/// <summary>What the metadata says about the records of this broker's replica.</summary>
public enum Membership
{
    /// <summary>The partition has no replica on this broker.</summary>
    None,

    /// <summary>The replica is in the ISR.</summary>
    Isr,

    /// <summary>The replica is in the ELR, and the ISR has other replicas.</summary>
    ElrWithIsr,

    /// <summary>The replica is in the ELR, and the ISR is empty.</summary>
    ElrWithoutIsr,

    /// <summary>The replica is in neither set, and the ISR has other replicas.</summary>
    BehindIsr,

    /// <summary>The replica is in neither set, and the ISR is empty. It can still be elected as the last leader, or for its log.</summary>
    WithoutIsr,
}

/// <summary>The log directory that the metadata names for a replica.</summary>
public enum Placement
{
    /// <summary>The broker has not reported a directory.</summary>
    New,

    /// <summary>A usable directory of this broker.</summary>
    Online,

    /// <summary>A directory that has failed since the broker opened it.</summary>
    Failed,

    /// <summary>A directory that the broker could not open, or that was replaced or removed from <c>log.dirs</c>.</summary>
    Unknown,

    /// <summary>The broker has reported the replica as failed.</summary>
    ReportedLost,

    /// <summary>The broker has reported the replica as outdated.</summary>
    ReportedOutdated,

    /// <summary>The broker has reported the replica as missing.</summary>
    ReportedMissing,
}

/// <summary>The readable copies of a replica's log, which have its name and topic ID.</summary>
public enum Copies
{
    /// <summary>There is no copy.</summary>
    None,

    /// <summary>A copy is in the assigned directory, or is already in use.</summary>
    Current,

    /// <summary>The only copy is in another directory.</summary>
    Elsewhere,

    /// <summary>The only copy is in another directory, and has the marker of a move.</summary>
    MarkedElsewhere,

    /// <summary>Several other directories have a copy.</summary>
    Several,
}

/// <summary>Where the copy that the broker would use ends.</summary>
public enum LogEnd
{
    /// <summary>Nothing shows a loss, or the log has not been recovered yet.</summary>
    Plausible,

    /// <summary>The log ends before its checkpointed high watermark.</summary>
    BeforeCheckpoint,

    /// <summary>The last sealed segments were deleted or shortened, which no crash does.</summary>
    Lost,
}

/// <summary>How far a copy has followed a leader since the broker opened it.</summary>
public enum CatchUp
{
    /// <summary>The copy has not caught up, and is not open or has no other broker as its leader.</summary>
    NotFollowing,

    /// <summary>Another broker leads, and the copy has not caught up.</summary>
    Following,

    /// <summary>The copy has no gap, and has reached a leader's high watermark.</summary>
    Done,
}

/// <summary>What the log directories show about a log without a copy, until the broker prunes their checkpoints.</summary>
public enum Absence
{
    /// <summary>No checkpoint names the log. It was never created, unless its directory is lost too.</summary>
    NoTrace,

    /// <summary>The assigned directory still has the log of an earlier topic with this name.</summary>
    NeverCreated,

    /// <summary>A checkpoint names the log or is unreadable. A follower learns the high watermark late, so 0 proves nothing.</summary>
    PossiblyRemoved,

    /// <summary>The assigned directory has a high watermark above 0 for the log, or its future log.</summary>
    Removed,
}

/// <summary>Everything that decides what a broker does with one of its replicas. Immutable.</summary>
public readonly record struct ReplicaFacts
{
    public Membership Membership { get; init; }

    /// <summary>Whether other brokers have replicas of the partition.</summary>
    public bool HasPeers { get; init; }

    /// <summary>The topic's effective <c>unclean.leader.election.enable</c>.</summary>
    public bool AllowsUncleanElection { get; init; }

    public Placement Placement { get; init; }

    /// <summary>Whether any entry of <c>log.dirs</c> is offline, and could hide a copy.</summary>
    public bool HasOfflineDirectory { get; init; }

    public Copies Copies { get; init; }

    /// <summary>Whether a directory with the partition's name cannot be opened, or has been closed.</summary>
    public bool HasClosedCopy { get; init; }

    /// <summary>Whether the log directory of the copy was closed cleanly.</summary>
    public bool WasClean { get; init; }

    public LogEnd End { get; init; }

    /// <summary>Whether the copy lacks a range of records before its end.</summary>
    public bool HasGap { get; init; }

    public CatchUp CatchUp { get; init; }

    public Absence Absence { get; init; }

    /// <summary>Whether the assigned directory has the remains of a move or several strays, and no directory has a copy.</summary>
    public bool HasUnusableRemains { get; init; }

    /// <summary>Whether the directories are a backup, and another replica may have led since it was taken.</summary>
    public bool IsRestored { get; init; }

    /// <summary>Whether an operator has requested a directory for the replica before its creation.</summary>
    public bool HasRequestedDirectory { get; init; }

    /// <summary>Whether the ISR has only other replicas, which have every committed record.</summary>
    public bool CanCatchUp => Membership is Membership.BehindIsr or Membership.ElrWithIsr;

    /// <summary>Whether the controller relies on this replica for every committed record.</summary>
    public bool IsEligible => Membership is Membership.Isr or Membership.ElrWithIsr or Membership.ElrWithoutIsr;

    /// <summary>Whether the controller may elect the replica while it is online, although unclean elections are disabled.</summary>
    public bool IsElectable => Membership is not (Membership.None or Membership.BehindIsr);

    /// <summary>Whether the replica may be online without all committed records. If it is elected, its peers truncate theirs.</summary>
    public bool MayLackRecords => CanCatchUp || AllowsUncleanElection;

    /// <summary>Whether the controller considers the replica to be online.</summary>
    public bool IsOnline => Placement is Placement.New or Placement.Online;

    public bool HasCopy => Copies != Copies.None;

    /// <summary>Whether no directory has anything that could be the log.</summary>
    public bool IsAbsent => !HasCopy && !HasClosedCopy;

    /// <summary>
    /// Whether a newer copy could exist. An empty mount point is formatted like a new disk, so only the marker distinguishes it from a
    /// partition that was moved by hand.
    /// </summary>
    public bool MayHaveNewerCopy =>
        Copies switch
        {
            Copies.Elsewhere => !IsOnline && HasOfflineDirectory,
            Copies.MarkedElsewhere => !IsOnline,
            _ => Copies == Copies.Several,
        };

    /// <summary>
    /// Whether the copy has lost committed records without the controller's knowledge. The controller already distrusts a replica after a
    /// crash or a restore, but an earlier startup may have closed this one and crashed.
    /// </summary>
    public bool HasUnreportedLoss =>
        End != LogEnd.Plausible
        && (WasClean || End == LogEnd.Lost ? Placement != Placement.ReportedOutdated : Placement == Placement.ReportedLost);
}

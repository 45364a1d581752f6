namespace Barnabas.Cluster.LogManagement.Decisions;

/// <summary>What a broker does with the files of a replica.</summary>
public enum ReplicaAction
{
    /// <summary>Renames every copy to end in <c>-stray</c>.</summary>
    SetAside,

    /// <summary>Waits until the controller has stored the report, and decides again.</summary>
    Wait,

    /// <summary>Serves the copy. Any other copy becomes a stray.</summary>
    Open,

    /// <summary>Leaves the copy unchanged, and does not serve it. Any other copy becomes a stray.</summary>
    Close,

    /// <summary>Leaves every copy unchanged, and serves none.</summary>
    CloseAll,

    /// <summary>Creates an empty log, unless the assigned directory has a stray that can be restored.</summary>
    Create,

    /// <summary>Creates nothing.</summary>
    StayOffline,
}

/// <summary>What a broker reports to the controller as the directory of a replica.</summary>
public enum ReplicaReport
{
    None,

    /// <summary>The directory that has the log, so that the replica is online.</summary>
    Directory,

    Lost,

    Outdated,

    Missing,
}

/// <summary>What a replica requires of the registration of a broker that has shut down cleanly.</summary>
public enum ElrEffect
{
    /// <summary>The replica stays in its ELR, if it is in one.</summary>
    None,

    /// <summary>The replica leaves its ELR.</summary>
    Leaves,

    /// <summary>Like <see cref="AllLeave"/>, but only if the broker has also lost a log directory or another replica.</summary>
    AllLeaveAfterOtherLoss,

    /// <summary>All replicas of the broker leave their ELRs, because the controller cannot identify this one.</summary>
    AllLeave,
}

/// <summary>The rule that has decided. <see cref="ReplicaRules"/> states the conditions.</summary>
public enum ReplicaReason
{
    NotAssigned,
    Removed,
    Restored,
    Ambiguous,
    LacksCommittedRecords,
    CatchingUp,
    StillOutdated,
    Usable,
    Closed,
    Requested,
    UnusableRemains,
    New,
    DirectoryOffline,
    Replaceable,
    Missing,
}

/// <summary>The result of <see cref="ReplicaRules.Decide"/>. Immutable.</summary>
public readonly record struct ReplicaDecision(ReplicaReason Reason, ReplicaAction Action, ReplicaReport Report, ElrEffect Elr);

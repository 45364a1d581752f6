namespace Barnabas.Simulation.Replicas;

/// <summary>A replication bug that is planted in the simulation's own fetcher, controller model or clients.</summary>
internal enum ReplicationBug
{
    None,

    /// <summary>A new follower truncates to its high watermark instead of the point of divergence (KIP-101).</summary>
    TruncatesToHighWatermark,

    /// <summary>The follower's last epoch is not compared with the leader's log (KIP-279).</summary>
    DivergenceNotChecked,

    /// <summary>A follower applies a late fetch response from another epoch.</summary>
    LateResponseApplied,

    /// <summary>A follower joins the ISR while the leader advances the high watermark without it (KIP-497).</summary>
    IsrExpansionUntracked,

    /// <summary>The leader ignores <c>min.insync.replicas</c>.</summary>
    MinIsrIgnored,

    /// <summary>A new leader reports its high watermark as the latest offset before it has caught up (KIP-207).</summary>
    LatestOffsetTooEarly,

    /// <summary>A parked fetch is not woken when data arrives.</summary>
    LostWakeUp,

    /// <summary>An acks=all append is acknowledged before the high watermark has passed it.</summary>
    AcknowledgedByLeaderAlone,

    /// <summary>A leader reports an epoch's end offset one too high.</summary>
    EpochEndOffByOne,

    /// <summary>A log is truncated in the middle of a batch.</summary>
    TruncationMidBatch,

    /// <summary>A deposed leader serves clients that already know the new epoch (KIP-320).</summary>
    DeposedLeaderServes,

    /// <summary>A new leader is elected without raising the leader epoch.</summary>
    EpochNotRaised,

    /// <summary>A replica stays in the ISR after a power loss, although it has lost records (KIP-966).</summary>
    PowerLossKeepsIsr,

    /// <summary>A replica outside the ISR is elected when no ISR member is alive (KIP-966).</summary>
    OutOfSyncElected,

    /// <summary>A leader drops a follower from the ISR before the controller has agreed.</summary>
    IsrShrinkUnconfirmed,

    /// <summary>With flush on ack, a follower reports its log end offset, which in a new leader epoch may not be flushed.</summary>
    FollowerNotFlushed,

    /// <summary>The controller accepts an ISR change from an older epoch.</summary>
    StaleIsrChangeAccepted,
}

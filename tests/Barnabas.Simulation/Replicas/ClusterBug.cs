namespace Barnabas.Simulation.Replicas;

/// <summary>A bug of replication, planted in what the simulation does in the place of the network: the campaign has to find it.</summary>
internal enum ClusterBug
{
    None,

    /// <summary>A new follower cuts its log to its high watermark, and asks nobody where the logs part (KIP-101).</summary>
    TruncatesToHighWatermark,

    /// <summary>The follower's last epoch is not compared with the leader's (KIP-279).</summary>
    DivergenceNotChecked,

    /// <summary>A follower takes an answer from another epoch for one of its own.</summary>
    LateAnswerTaken,

    /// <summary>A follower joins those in sync while the leader goes on without it.</summary>
    JoinsUnseen,

    /// <summary>Fewer in sync than the topic asks for are enough.</summary>
    MinimumNotAsked,

    /// <summary>A new leader tells its high watermark for the latest offset, before it knows what was committed.</summary>
    LatestTooEarly,

    /// <summary>A fetch that waits is not woken.</summary>
    LostWakeUp,

    /// <summary>An append for acks=all is answered before the high watermark has passed it.</summary>
    AcknowledgedByLeaderAlone,

    /// <summary>A leader tells followers that an epoch ended one offset later than it did.</summary>
    EpochEndOneOff,

    /// <summary>A log is cut in the middle of a batch.</summary>
    CutInBatch,

    /// <summary>A node that leads no more, and has not heard of it, answers clients that know the new epoch (KIP-320).</summary>
    DeposedLeaderAnswers,

    /// <summary>Another replica leads in the same epoch.</summary>
    EpochNotRaised,

    /// <summary>Who comes back from a power cut is still in sync, and leads on, though its disk lacks what it had (KIP-966).</summary>
    PowerCutUnseen,

    /// <summary>Where none of those in sync lives, another one is elected (KIP-966).</summary>
    OutOfSyncElected,

    /// <summary>A leader goes on without a silent follower before the controller has agreed, which may still elect it.</summary>
    LeavesUnseen,

    /// <summary>Where acknowledgements wait for the disks, a follower says that it has what its disk has not.</summary>
    FollowerNotFlushed,

    /// <summary>The controller takes what a leader proposes from an older epoch.</summary>
    OldProposalTaken,
}

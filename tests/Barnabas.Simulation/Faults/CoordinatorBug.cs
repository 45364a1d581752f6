namespace Barnabas.Simulation.Faults;

/// <summary>A coordinator bug that is planted at a seam, with the effect that it would have in production code.</summary>
internal enum CoordinatorBug
{
    None,

    /// <summary>EndTxn is acknowledged and markers are written before the decision is committed.</summary>
    DecisionNotAwaited,

    /// <summary>An offset commit is acknowledged before its record is committed.</summary>
    CommitNotAwaited,

    /// <summary>The last partition of a transaction gets no marker.</summary>
    MarkerSkipped,

    /// <summary>A newly loaded coordinator does not complete prepared transactions.</summary>
    PreparedForgotten,

    /// <summary>Aborting a transaction does not raise the producer epoch.</summary>
    EpochNotRaised,

    /// <summary>A transaction keeps the deadline of its predecessor.</summary>
    DeadlineKept,

    /// <summary>EndTxn for a completed transaction succeeds regardless of the actual outcome.</summary>
    EndTxnOutcomeIgnored,

    /// <summary>The start time of a transaction is not written to the log.</summary>
    StartTimeNotLogged,

    /// <summary>A transactional offset is visible before the transaction commits.</summary>
    PendingOffsetVisible,

    /// <summary>A commit with an old generation or member epoch is accepted.</summary>
    StaleCommitAccepted,

    /// <summary>A partition is assigned before its previous owner has revoked it.</summary>
    AssignedBeforeRevoked,

    /// <summary>A newly loaded coordinator does not start the session timers of its members.</summary>
    SessionsNotStarted,

    /// <summary>Classic members lose their assignments when their group is upgraded to the consumer protocol.</summary>
    AssignmentLostInUpgrade,

    /// <summary>In a mixed group, a classic member's partitions are reassigned before it rejoins.</summary>
    ClassicMemberNotAwaited,

    /// <summary>A group that is downgraded to the classic protocol restarts its generations.</summary>
    GenerationResetInDowngrade,

    /// <summary>A producer keeps its ID after its epochs are exhausted.</summary>
    ProducerIdKept,
}

namespace Barnabas.Simulation.Checkers;

/// <summary>The properties that the simulator checks. Every failure names one, so tests do not depend on message text.</summary>
internal enum Invariant
{
    /// <summary>No <c>Check.That</c> in production code fails.</summary>
    InternalCheck,

    /// <summary>Production code throws no unexpected exception.</summary>
    NoException,

    /// <summary>No handler throws, and no node fails or reports corruption without an injected cause.</summary>
    NodeHealthy,

    /// <summary>After the faults stop, the cluster recovers and clients complete their requests within a time limit.</summary>
    Progress,

    /// <summary>A node can start from whatever a crash or a power loss leaves on its disk.</summary>
    Restartable,

    /// <summary>A client receives only the error codes that its situation allows.</summary>
    ExpectedErrors,

    /// <summary>Each request is handled at most once, and its response arrives in request order.</summary>
    ResponseOrder,

    /// <summary>Every offset of a published log view can be read from the segment files.</summary>
    ViewReadable,

    /// <summary>A log contains only whole batches, also after truncation.</summary>
    WholeBatches,

    /// <summary>Batches follow each other without a gap or an overlap, except for compaction.</summary>
    ContiguousOffsets,

    /// <summary>The log start offset, last stable offset, high watermark and log end offset are in ascending order.</summary>
    OffsetOrder,

    /// <summary>The high watermark, the log start offset and the latest offset reported to clients never decrease.</summary>
    OffsetsMonotonic,

    /// <summary>A batch never changes after it was published, except for compaction.</summary>
    RecordsUnchanged,

    /// <summary>Written records survive a process crash, and flushed records survive a power loss.</summary>
    LogDurable,

    /// <summary>The clean-shutdown file exists only if all logs were closed.</summary>
    CleanShutdownMarker,

    /// <summary>Published metadata survives every restart.</summary>
    MetadataDurable,

    /// <summary>An acknowledged record is stored at the offset that the producer received.</summary>
    AcknowledgedRecordsPresent,

    /// <summary>A record acknowledged with acks=all is below the high watermark and on enough replicas.</summary>
    AcknowledgedRecordsReplicated,

    /// <summary>An attempt that receives KAFKA_STORAGE_ERROR is not stored, unless its leader epoch ends.</summary>
    FailedBatchAbsent,

    /// <summary>A record is stored once if its producer is idempotent, and otherwise at most once per attempt.</summary>
    NoDuplicates,

    /// <summary>Producer sequences have no gaps, and the log's producer state matches its batches.</summary>
    ProducerState,

    /// <summary>A lookup by offset or timestamp finds the correct batch or record.</summary>
    OffsetLookup,

    /// <summary>A fetch returns the requested records in order, within its isolation level.</summary>
    FetchResult,

    /// <summary>A parked fetch is woken when enough data is available.</summary>
    FetchWakeUp,

    /// <summary>An idle partition of a fetch session or a share session has nothing to return, unless a report is pending.</summary>
    IdlePartitionReported,

    /// <summary>A followed partition that is not busy is in its fetcher's session at its true position, or is queued to be.</summary>
    FollowerPositionSent,

    /// <summary>The last stable offset matches the transactions in the log.</summary>
    LastStableOffset,

    /// <summary>Compaction keeps the latest record of each key, and never restores a deleted key.</summary>
    CompactionKeepsLatest,

    /// <summary>A tombstone stays for at least <c>delete.retention.ms</c>.</summary>
    TombstoneRetention,

    /// <summary>A log start offset advances only as far as a request, a mirror's source or the retention limits say.</summary>
    DeletionRequested,

    /// <summary>Like <see cref="DeletionRequested"/>, for records that a replica has only in tiered storage.</summary>
    RemoteRecordsRetained,

    /// <summary>At most one node leads a partition or the quorum in an epoch.</summary>
    SingleLeader,

    /// <summary>A new leader has every committed record.</summary>
    LeaderComplete,

    /// <summary>All replicas hold identical bytes below their high watermarks.</summary>
    ReplicasAgree,

    /// <summary>Leader, producer, group and member epochs never decrease.</summary>
    EpochsMonotonic,

    /// <summary>A coordinator's state equals the result of replaying its log.</summary>
    CoordinatorMatchesLog,

    /// <summary>At most one current member of a group owns a partition.</summary>
    SingleOwner,

    /// <summary>An offset commit from a former owner or an older generation is rejected.</summary>
    StaleCommitRejected,

    /// <summary>An offset commit is acknowledged only after its record is committed.</summary>
    AcknowledgedOffsetCommitted,

    /// <summary>A fetched offset was committed, and is not older than an acknowledged one.</summary>
    FetchedOffsetValid,

    /// <summary>Each producer ID and each producer epoch is assigned once.</summary>
    UniqueProducerEpochs,

    /// <summary>Requests of a fenced producer are rejected, and no producer is fenced without cause.</summary>
    Fencing,

    /// <summary>The records of a transactional ID follow the transaction state machine.</summary>
    TransactionStates,

    /// <summary>Responses and markers match a committed record of the transaction coordinator.</summary>
    DecisionCommitted,

    /// <summary>A retried EndTxn request gets the same result.</summary>
    IdempotentEndTxn,

    /// <summary>A completed transaction has a marker in each of its partitions.</summary>
    MarkersComplete,

    /// <summary>A transaction has one outcome in all of its partitions and offsets, and no record follows its marker.</summary>
    TransactionAtomic,

    /// <summary>No message advises the operator to start with an empty directory.</summary>
    SafeAdvice,

    /// <summary>
    /// No scheduled record is released before its due time, by a clock that ignores large forward jumps. No clock correction shortens a
    /// delay.
    /// </summary>
    NeverEarly,

    /// <summary>A scheduled record reaches its target exactly once and unchanged, unless it is cancelled or parked.</summary>
    ReleasedOnce,

    /// <summary>A schedule partition releases by due time, and then by original offset.</summary>
    ReleaseOrder,

    /// <summary>
    /// A leader releases, checks and copies only records that the preceding log leaves committed and not cancelled. It releases and checks
    /// none that an undecided action names.
    /// </summary>
    LogOrderDecides,

    /// <summary>A replay of a schedule partition gives the same state from every permitted log start and with any memory limit.</summary>
    ReplayMatchesModel,

    /// <summary>A record is sent to the target or the check topic only after its release is committed.</summary>
    ReleaseCommitted,

    /// <summary>Trimming never passes a live record, an open transaction or an open release of the committed log.</summary>
    ScheduledRecordsKept,

    /// <summary>
    /// A held record gets each check on time, and once unless the leader abandoned it, and is parked only after its last check.
    /// </summary>
    ChecksCounted,

    /// <summary>A record that is cancelled or purged before its due time is never released.</summary>
    CancelWins,

    /// <summary>A share group finishes every record, and only by an acknowledgement or at the delivery limit.</summary>
    EveryRecordFinished,

    /// <summary>
    /// A leader gives a record to one member of a share group at a time, and at most as often as the delivery limit allows.
    /// </summary>
    SingleHolder,

    /// <summary>A current leader never delivers a record whose acceptance or rejection was confirmed.</summary>
    NoDeliveryAfterAcknowledgement,

    /// <summary>Every record that a share group has archived without accepting it is in the dead-letter topic.</summary>
    DeadLetterWritten,

    /// <summary>
    /// A mirror topic has the source's committed batches, except for their leader epochs. It fails only if the source has deleted records
    /// that it lacks.
    /// </summary>
    MirrorIdentical,

    /// <summary>A planned promotion keeps every record, and the latest positions of groups and share groups.</summary>
    PromotionComplete,

    /// <summary>No replica of a promoted topic remembers a producer of the source.</summary>
    SourceProducersForgotten,

    /// <summary>No two schemas get one ID, and a broker that has caught up knows every acknowledged schema.</summary>
    SchemaIdKept,

    /// <summary>A handler receives no record before the earlier records of its key, or of its partition, have been handled.</summary>
    HandlerOrder,

    /// <summary>A slow or failing partition does not keep the handlers from the records of another partition.</summary>
    PartitionsIndependent,

    /// <summary>A consumer stays within its limits of buffered bytes and of concurrent handlers.</summary>
    ConsumerMemoryBounded,

    /// <summary>No committed offset is beyond a record that no handler has finished.</summary>
    CommitsOnlyHandled,

    /// <summary>After a host has begun to stop, its consumers start only records that precede one which has already started.</summary>
    StopsTogether,

    /// <summary>A shutdown or a rebalance that has enough time, and no failing record, cancels no handler and repeats no record.</summary>
    NoRepetition,
}

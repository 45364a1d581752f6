namespace Barnabas.Client.Administering;

/// <summary>The state of a transaction on its coordinator.</summary>
public enum TransactionState
{
    /// <summary>A state that this library does not recognize.</summary>
    Unknown,

    /// <summary>No transaction has started.</summary>
    Empty,

    /// <summary>The transaction is open.</summary>
    Ongoing,

    /// <summary>The coordinator is writing commit markers.</summary>
    PrepareCommit,

    /// <summary>The coordinator is writing abort markers.</summary>
    PrepareAbort,

    /// <summary>The transaction is committed in all partitions.</summary>
    CompleteCommit,

    /// <summary>The transaction is aborted in all partitions.</summary>
    CompleteAbort,

    /// <summary>The coordinator is fencing the producer, for example after a timeout.</summary>
    PrepareEpochFence,

    /// <summary>The transactional ID has expired.</summary>
    Dead,
}

/// <summary>An entry in the list of transactional IDs.</summary>
/// <param name="Id">The transactional ID.</param>
/// <param name="ProducerId">The producer ID.</param>
/// <param name="State">The state of the latest transaction.</param>
public sealed record TransactionSummary(string Id, long ProducerId, TransactionState State)
{
    /// <summary>Whether the transaction can block <c>read_committed</c> consumers.</summary>
    internal bool IsOpen => State is TransactionState.Ongoing or TransactionState.PrepareCommit or TransactionState.PrepareAbort;
}

/// <summary>The latest transaction of a transactional ID.</summary>
/// <param name="Id">The transactional ID.</param>
/// <param name="State">The state of the transaction.</param>
/// <param name="ProducerId">The producer ID.</param>
/// <param name="ProducerEpoch">The producer epoch. A higher epoch fences earlier producers.</param>
/// <param name="Timeout">The producer's <c>transaction.timeout.ms</c>.</param>
/// <param name="Started">The start time, or null if no transaction is open.</param>
/// <param name="Partitions">The partitions in the transaction.</param>
public sealed record TransactionInfo(
    string Id,
    TransactionState State,
    long ProducerId,
    int ProducerEpoch,
    TimeSpan Timeout,
    DateTimeOffset? Started,
    IReadOnlyList<TopicPartition> Partitions
);

/// <summary>The state of a producer in one partition.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="ProducerId">The producer ID.</param>
/// <param name="ProducerEpoch">The producer epoch. A higher epoch fences earlier producers.</param>
/// <param name="LastSequence">The sequence number of the last record, or -1.</param>
/// <param name="LastWritten">The timestamp of the last write, or null.</param>
/// <param name="CoordinatorEpoch">The epoch of the coordinator that wrote the last transaction marker, or -1.</param>
/// <param name="TransactionStart">The first offset of the open transaction, or null if none is open.</param>
public sealed record ProducerInfo(
    TopicPartition Partition,
    long ProducerId,
    int ProducerEpoch,
    int LastSequence,
    DateTimeOffset? LastWritten,
    int CoordinatorEpoch,
    long? TransactionStart
);

namespace Barnabas.Cluster.Transactions;

/// <summary>The replicated state of one transactional ID. Immutable.</summary>
public sealed record TransactionValue
{
    /// <summary>The highest epoch that is issued to a producer. The next epoch is used only for fencing.</summary>
    public const short MaxIssuedEpoch = short.MaxValue - 1;

    /// <summary>The current producer ID.</summary>
    public required long ProducerId { get; init; }

    /// <summary>
    /// The producer ID before the last transition, or -1. It identifies the retry of a request whose first attempt was assigned a new
    /// producer ID.
    /// </summary>
    public long PreviousProducerId { get; init; } = -1;

    /// <summary>If the epoch is exhausted, the producer ID that takes effect once the markers are written; otherwise -1.</summary>
    public long NextProducerId { get; init; } = -1;

    /// <summary>The producer epoch. Requests with an older epoch are fenced.</summary>
    public required short Epoch { get; init; }

    /// <summary>
    /// The epoch before the last bump that the producer requested, or -1. It identifies the retry of such a request. It is not stored in
    /// the log, so a new coordinator does not have it.
    /// </summary>
    public short LastEpoch { get; init; } = -1;

    /// <summary>The transaction timeout in milliseconds.</summary>
    public required int TimeoutMs { get; init; }

    public required TransactionState State { get; init; }

    /// <summary>The partitions of the transaction, which get a marker at its end.</summary>
    public PartitionList Partitions { get; init; } = PartitionList.Empty;

    /// <summary>The time of the last change, in wall-clock milliseconds.</summary>
    public required long LastUpdateMs { get; init; }

    /// <summary>The start time of the transaction in wall-clock milliseconds, or -1.</summary>
    public long StartMs { get; init; } = -1;

    /// <summary>
    /// The transaction version of the client that began or ended the transaction: 2 if every EndTxn bumps the epoch; otherwise 0.
    /// </summary>
    public short ClientVersion { get; init; }

    /// <summary>Whether no higher epoch can be issued.</summary>
    public bool IsEpochExhausted => Epoch >= MaxIssuedEpoch;
}

using Barnabas.Log;

namespace Barnabas.Cluster.Transactions;

/// <summary>The state transitions of a transactional ID, as pure functions. The calling operation validates them. Stateless.</summary>
internal static class Transitions
{
    /// <summary>The transaction.version from which every transaction bumps the producer epoch.</summary>
    public const short EpochPerTransaction = 2;

    /// <summary>Returns the state of a new transactional ID.</summary>
    public static TransactionValue Created(long producerId, int timeoutMs, long nowMs) =>
        new()
        {
            ProducerId = producerId,
            PreviousProducerId = producerId,
            Epoch = 0,
            TimeoutMs = timeoutMs,
            State = TransactionState.Empty,
            LastUpdateMs = nowMs,
        };

    /// <summary>Returns the state after InitProducerId, which bumps the epoch unless the request is a retry.</summary>
    public static TransactionValue Initialized(TransactionValue value, short epoch, short lastEpoch, int timeoutMs, long nowMs) =>
        value with
        {
            PreviousProducerId = value.ProducerId,
            NextProducerId = -1,
            Epoch = epoch,
            LastEpoch = lastEpoch,
            TimeoutMs = timeoutMs,
            State = TransactionState.Empty,
            Partitions = PartitionList.Empty,
            StartMs = -1,
            LastUpdateMs = nowMs,
        };

    /// <summary>Returns the state after InitProducerId with an exhausted epoch, which assigns a new producer ID.</summary>
    public static TransactionValue Rotated(TransactionValue value, long producerId, bool isKnown, int timeoutMs, long nowMs) =>
        Initialized(value, 0, isKnown ? value.Epoch : (short)-1, timeoutMs, nowMs) with
        {
            ProducerId = producerId,
        };

    /// <summary>Returns the state after adding partitions. The first partitions start the transaction.</summary>
    public static TransactionValue WithPartitions(
        TransactionValue value,
        IReadOnlyCollection<TopicPartition> partitions,
        short clientVersion,
        long nowMs
    ) =>
        value with
        {
            PreviousProducerId = value.ProducerId,
            State = TransactionState.Ongoing,
            Partitions = value.Partitions.With(partitions),
            StartMs = value.State == TransactionState.Ongoing ? value.StartMs : nowMs,
            ClientVersion = clientVersion,
            LastUpdateMs = nowMs,
        };

    /// <summary>Returns the PrepareCommit or PrepareAbort state.</summary>
    /// <param name="value">The current state.</param>
    /// <param name="isCommit">True to commit, false to abort.</param>
    /// <param name="clientVersion">From 2, the epoch is bumped, so that a delayed batch cannot enter the next transaction.</param>
    /// <param name="nextProducerId">The new producer ID if the epoch is exhausted; otherwise -1.</param>
    /// <param name="nowMs">The wall-clock time in milliseconds.</param>
    public static TransactionValue Prepared(TransactionValue value, bool isCommit, short clientVersion, long nextProducerId, long nowMs)
    {
        var bumpsEpoch = clientVersion >= EpochPerTransaction;
        return value with
        {
            PreviousProducerId = value.ProducerId,
            NextProducerId = nextProducerId,
            Epoch = bumpsEpoch ? BumpEpoch(value.Epoch) : value.Epoch,
            LastEpoch = bumpsEpoch ? value.Epoch : value.LastEpoch,
            State = isCommit ? TransactionState.PrepareCommit : TransactionState.PrepareAbort,

            // An empty transaction has no start time yet.
            StartMs = value.State == TransactionState.Ongoing ? value.StartMs : nowMs,
            ClientVersion = clientVersion,
            LastUpdateMs = nowMs,
        };
    }

    /// <summary>
    /// Returns the state in which the coordinator aborts a transaction after a timeout or a new InitProducerId. The epoch is bumped at
    /// every transaction version, which fences the old producer.
    /// </summary>
    public static TransactionValue Fenced(TransactionValue value, short transactionVersion, long nowMs)
    {
        if (transactionVersion >= EpochPerTransaction)
        {
            return Prepared(value, isCommit: false, EpochPerTransaction, -1, nowMs);
        }

        return Prepared(value, isCommit: false, 0, -1, nowMs) with
        {
            Epoch = BumpEpoch(value.Epoch),
            LastEpoch = -1,
        };
    }

    /// <summary>Returns the state after every partition has its marker.</summary>
    public static TransactionValue Completed(TransactionValue value, long nowMs)
    {
        var rotatesId = value.NextProducerId >= 0;
        return value with
        {
            PreviousProducerId = value.ProducerId,
            ProducerId = rotatesId ? value.NextProducerId : value.ProducerId,
            NextProducerId = -1,
            Epoch = rotatesId ? (short)0 : value.Epoch,
            State = value.State == TransactionState.PrepareCommit ? TransactionState.CompleteCommit : TransactionState.CompleteAbort,
            Partitions = PartitionList.Empty,
            LastUpdateMs = nowMs,
        };
    }

    // The maximum epoch is only for fencing, and is never issued to a producer.
    private static short BumpEpoch(short epoch) => epoch == short.MaxValue ? epoch : (short)(epoch + 1);
}

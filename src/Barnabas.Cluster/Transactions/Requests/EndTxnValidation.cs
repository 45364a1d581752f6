using Barnabas.Base;

namespace Barnabas.Cluster.Transactions.Requests;

/// <summary>The result of validating an EndTxn request. Immutable.</summary>
/// <param name="Error">The error, or None.</param>
/// <param name="IsRetry">Whether the transaction has already ended with the requested result.</param>
internal readonly record struct EndTxnValidation(ErrorCode Error, bool IsRetry = false)
{
    private static readonly EndTxnValidation Valid = new(ErrorCode.None);
    private static readonly EndTxnValidation Retry = new(ErrorCode.None, IsRetry: true);

    /// <summary>
    /// Validates under transaction version 2. An epoch one below the current epoch is a retry of the previous EndTxn. An empty transaction
    /// may be aborted.
    /// </summary>
    public static EndTxnValidation WithEpochs(TransactionValue value, long producerId, short epoch, bool isCommit)
    {
        if (value.State.IsPreparing())
        {
            return new(ErrorCode.ConcurrentTransactions);
        }

        // The epoch after the highest issued epoch is used only for fencing, and must never be returned for a retry.
        var isNext = value.Epoch == epoch + 1 && epoch < TransactionValue.MaxIssuedEpoch;
        var isRotated = value.PreviousProducerId == producerId && epoch == TransactionValue.MaxIssuedEpoch && value.Epoch == 0;

        // If the last EndTxn did not bump the epoch, an older epoch means that the producer was fenced.
        var isRetry = value.ClientVersion >= Transitions.EpochPerTransaction && (isNext || isRotated);
        if (value.ProducerId != producerId && !isRotated)
        {
            return new(ErrorCode.InvalidProducerIdMapping);
        }

        var isComplete = value.State is TransactionState.CompleteCommit or TransactionState.CompleteAbort;
        if (epoch != value.Epoch && !(isComplete && isRetry))
        {
            return new(ErrorCode.ProducerFenced);
        }

        return value.State switch
        {
            TransactionState.Ongoing => Valid,
            TransactionState.CompleteCommit when isCommit && isRetry => Retry,
            TransactionState.CompleteAbort when !isCommit && isRetry => Retry,
            _ when isRetry && isComplete => new(ErrorCode.InvalidTxnState),
            _ => isCommit ? new(ErrorCode.InvalidTxnState) : Valid,
        };
    }

    /// <summary>
    /// Validates before transaction version 2, where EndTxn does not change the epoch and a retry is indistinguishable from the next
    /// transaction's EndTxn.
    /// </summary>
    public static EndTxnValidation WithoutEpochs(TransactionValue value, long producerId, short epoch, bool isCommit)
    {
        if (value.ProducerId != producerId)
        {
            return new(ErrorCode.InvalidProducerIdMapping);
        }

        if (epoch != value.Epoch)
        {
            return new(ErrorCode.ProducerFenced);
        }

        return value.State switch
        {
            TransactionState.PrepareCommit or TransactionState.PrepareAbort => new(ErrorCode.ConcurrentTransactions),
            TransactionState.Ongoing => Valid,
            TransactionState.CompleteCommit when isCommit => Retry,
            TransactionState.CompleteAbort when !isCommit => Retry,
            _ => new(ErrorCode.InvalidTxnState),
        };
    }
}

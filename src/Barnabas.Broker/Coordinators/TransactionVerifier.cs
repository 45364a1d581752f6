using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Log;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// Verifies with the transaction coordinator that a producer may write to partitions. For newer clients, this also adds the partitions to
/// the transaction. Immutable; safe for any thread.
/// </summary>
/// <param name="submit">Sends an operation to the coordinator of a transactional ID.</param>
/// <param name="isEnabled">Returns the current value of <c>transaction.partition.verification.enable</c>.</param>
/// <param name="waitMs">How long to wait for the markers of the previous transaction.</param>
internal sealed class TransactionVerifier(Action<string, AddPartitionsOperation> submit, Func<bool> isEnabled, int waitMs)
{
    /// <summary>The first Produce versions that add partitions implicitly, and that support TRANSACTION_ABORTABLE.</summary>
    private const short FirstProduceWithImplicitAdd = 12,
        FirstProduceWithAbortable = 11;

    /// <summary>The first TxnOffsetCommit versions that add the partition implicitly, and that support TRANSACTION_ABORTABLE.</summary>
    private const short FirstCommitWithImplicitAdd = 5,
        FirstCommitWithAbortable = 4;

    /// <summary>
    /// Returns the verification that a Produce request of this version needs. Versions that add partitions implicitly always need it, even
    /// if verification is disabled.
    /// </summary>
    public TransactionCheck GetCheck(short produceVersion)
    {
        if (produceVersion >= FirstProduceWithImplicitAdd)
        {
            return TransactionCheck.RequiredFromZero;
        }

        return isEnabled() ? TransactionCheck.Required : TransactionCheck.None;
    }

    /// <summary>Whether a TxnOffsetCommit request of this version must be verified with the coordinator.</summary>
    public bool IsRequiredForOffsets(short commitVersion) => commitVersion >= FirstCommitWithImplicitAdd || isEnabled();

    /// <summary>Verifies the partitions of a Produce request. The callback runs on any thread.</summary>
    public void Verify(
        string transactionalId,
        TransactionVerificationQuery query,
        short version,
        Action<Func<TopicPartition, TransactionVerificationResult>> callback
    ) =>
        Verify(transactionalId, query, version >= FirstProduceWithImplicitAdd, added =>
            callback(partition => CreateResult(added.GetError(partition), version >= FirstProduceWithAbortable))
        );

    /// <summary>Verifies the offsets partition of a TxnOffsetCommit request. The callback runs on any thread.</summary>
    public void VerifyOffsets(string transactionalId, TransactionVerificationQuery query, short version, Action<ErrorCode> callback) =>
        Verify(transactionalId, query, version >= FirstCommitWithImplicitAdd, added =>
            callback(MapError(added.GetError(query.Partitions[0]), version >= FirstCommitWithAbortable))
        );

    private void Verify(string transactionalId, TransactionVerificationQuery query, bool addsPartitions, Action<AddedPartitions> callback)
    {
        var request = new AddPartitions(transactionalId, query.ProducerId, query.Epoch, query.Partitions)
        {
            ClientVersion = addsPartitions ? (short)2 : (short)0,
            VerifyOnly = !addsPartitions,
            WaitMs = waitMs,
        };
        submit(transactionalId, new AddPartitionsOperation(request, callback));
    }

    private static ErrorCode MapError(ErrorCode error, bool supportsAbortable) =>
        error switch
        {
            // Producers do not expect PRODUCER_FENCED in these responses.
            ErrorCode.ProducerFenced => ErrorCode.InvalidProducerEpoch,
            ErrorCode.TransactionAbortable when !supportsAbortable => ErrorCode.InvalidTxnState,
            _ => error,
        };

    private static TransactionVerificationResult CreateResult(ErrorCode error, bool supportsAbortable)
    {
        var code = MapError(error, supportsAbortable);
        return code switch
        {
            ErrorCode.InvalidTxnState => new TransactionVerificationResult(code, "The transaction lacks this partition. Add it first."),

            // Kafka returns NOT_ENOUGH_REPLICAS, because every client retries it without refreshing its metadata.
            ErrorCode.ConcurrentTransactions
            or ErrorCode.CoordinatorLoadInProgress
            or ErrorCode.CoordinatorNotAvailable
            or ErrorCode.NotCoordinator => new TransactionVerificationResult(
                ErrorCode.NotEnoughReplicas,
                $"The transaction coordinator did not confirm this partition ({code.ProtocolName()}). Retry the request."
            ),
            _ => new TransactionVerificationResult(code, null),
        };
    }

    /// <summary>A producer and the partitions that it writes to. Immutable.</summary>
    public sealed record TransactionVerificationQuery(long ProducerId, short Epoch, IReadOnlyList<TopicPartition> Partitions);

    /// <summary>The verification result for one partition of a Produce request. Immutable.</summary>
    public readonly record struct TransactionVerificationResult(ErrorCode Error, string? Message);
}

using Barnabas.Base;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Log;

namespace Barnabas.Broker.Handlers.Producing;

/// <summary>
/// Verifies with the transaction coordinator that a producer may write to partitions. For newer clients, this also adds the partitions to
/// the transaction. Immutable; safe for any thread.
/// </summary>
/// <param name="submit">Sends an operation to the coordinator of a transactional ID.</param>
/// <param name="isEnabled">Returns the current value of <c>transaction.partition.verification.enable</c>.</param>
/// <param name="waitMs">How long to wait for the markers of the previous transaction.</param>
internal sealed class TransactionVerifier(
    Action<string, AddPartitionsOperation> submit, Func<bool> isEnabled, int waitMs)
{
    /// <summary>The first Produce versions that add partitions implicitly, and that support TRANSACTION_ABORTABLE.</summary>
    private const short FirstProduceThatJoins = 12, FirstProduceWithAbortable = 11;

    /// <summary>The corresponding versions of TxnOffsetCommit.</summary>
    private const short FirstCommitThatJoins = 5, FirstCommitWithAbortable = 4;

    /// <summary>Whether this Produce version needs the coordinator. Adding partitions implicitly cannot be disabled.</summary>
    public bool Wants(short produceVersion) => produceVersion >= FirstProduceThatJoins || isEnabled();

    /// <summary>Whether this TxnOffsetCommit version needs the coordinator.</summary>
    public bool WantsForOffsets(short commitVersion) => commitVersion >= FirstCommitThatJoins || isEnabled();

    /// <summary>Verifies the partitions of a Produce request. The callback runs on any thread.</summary>
    public void Ask(string transactionalId, Asker asker, short version, Action<Func<TopicPartition, Verdict>> answer) =>
        Ask(transactionalId, asker, version >= FirstProduceThatJoins, added => answer(
            at => VerdictOf(added.Of(at), version >= FirstProduceWithAbortable)));

    /// <summary>Verifies the offsets partition of a TxnOffsetCommit request. The callback runs on any thread.</summary>
    public void AskForOffsets(string transactionalId, Asker asker, short version, Action<ErrorCode> answer) =>
        Ask(transactionalId, asker, version >= FirstCommitThatJoins, added => answer(
            CodeOf(added.Of(asker.Partitions[0]), version >= FirstCommitWithAbortable)));

    private void Ask(string transactionalId, Asker asker, bool joins, Action<AddedPartitions> answer)
    {
        var question = new AddPartitions(transactionalId, asker.ProducerId, asker.Epoch, asker.Partitions)
        {
            ClientVersion = joins ? (short)2 : (short)0,
            VerifyOnly = !joins,
            WaitMs = waitMs,
        };
        submit(transactionalId, new AddPartitionsOperation(question, answer));
    }

    private static ErrorCode CodeOf(ErrorCode error, bool knowsAbortable) => error switch
    {
        // Producers do not expect PRODUCER_FENCED in these responses.
        ErrorCode.ProducerFenced => ErrorCode.InvalidProducerEpoch,
        ErrorCode.TransactionAbortable when !knowsAbortable => ErrorCode.InvalidTxnState,
        _ => error,
    };

    private static Verdict VerdictOf(ErrorCode error, bool knowsAbortable)
    {
        var code = CodeOf(error, knowsAbortable);
        return code switch
        {
            ErrorCode.InvalidTxnState => new Verdict(code, "Partition was not added to the transaction"),

            // Kafka returns NOT_ENOUGH_REPLICAS, because every client retries it without refreshing its metadata.
            ErrorCode.ConcurrentTransactions or ErrorCode.CoordinatorLoadInProgress or ErrorCode.CoordinatorNotAvailable
                or ErrorCode.NotCoordinator => new Verdict(
                    ErrorCode.NotEnoughReplicas,
                    $"Unable to verify the partition has been added to the transaction. Underlying error: {code.ProtocolName()}"),
            _ => new Verdict(code, null),
        };
    }

    /// <summary>A producer and the partitions that it writes to. Immutable.</summary>
    public sealed record Asker(long ProducerId, short Epoch, IReadOnlyList<TopicPartition> Partitions);

    /// <summary>The verification result for one partition of a Produce request. Immutable.</summary>
    public readonly record struct Verdict(ErrorCode Error, string? Message);
}

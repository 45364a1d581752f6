using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;
using Barnabas.Log;

namespace Barnabas.Cluster.Transactions.Requests;

/// <summary>A request to add partitions to a transaction, or to verify that they are in it. Immutable.</summary>
public sealed record AddPartitions(string TransactionalId, long ProducerId, short Epoch, IReadOnlyCollection<TopicPartition> Partitions)
{
    /// <summary>2 for a client that bumps its epoch with every transaction; otherwise 0.</summary>
    public short ClientVersion { get; init; }

    /// <summary>Whether to only verify the partitions.</summary>
    public bool VerifyOnly { get; init; }

    /// <summary>
    /// The time to wait for the previous transaction's markers, in milliseconds. With 0, the request fails immediately with
    /// CONCURRENT_TRANSACTIONS and the client retries.
    /// </summary>
    public int WaitMs { get; init; }
}

/// <summary>The result of adding or verifying partitions. Immutable.</summary>
/// <param name="Error">The error for all partitions.</param>
/// <param name="Absent">For verification only: the partitions that are not in the transaction.</param>
public sealed record AddedPartitions(ErrorCode Error, IReadOnlyCollection<TopicPartition> Absent)
{
    /// <summary>Returns the error for one partition.</summary>
    public ErrorCode GetError(TopicPartition partition) =>
        Error == ErrorCode.None && Absent.Contains(partition) ? ErrorCode.TransactionAbortable : Error;
}

/// <summary>
/// Adds partitions to a transaction before records are written to them, so that each gets a marker. Created on any thread, then owned by
/// the coordinator's loop.
/// </summary>
public sealed class AddPartitionsOperation(AddPartitions request, Action<AddedPartitions> reply)
    : TransactionRequest<AddedPartitions>(reply)
{
    // A transaction of this size needs no admission, so that existing applications continue at any usage.
    private const int GuaranteedPartitions = 64;

    private LoopTimer? _wait;

    public AddPartitions Request => request;

    /// <inheritdoc/>
    public override ErrorCode Precheck(TransactionConfig config) =>
        request.TransactionalId.Length == 0 ? ErrorCode.InvalidRequest : ErrorCode.None;

    /// <inheritdoc/>
    public override StateDemand GetDemand(TransactionCoordinator stateMachine)
    {
        if (request.VerifyOnly || stateMachine.Find(request.TransactionalId)?.Value.Partitions is not { } partitions)
        {
            return default;
        }

        var absent = request.Partitions.Where(partition => !partitions.Contains(partition)).ToList();
        return partitions.Count + absent.Count <= GuaranteedPartitions
            ? default
            : new StateDemand(new StateSize(Transaction.Measure(absent)));
    }

    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, long nowMs)
    {
        _wait?.Cancel();
        var transaction = stateMachine.Find(request.TransactionalId);
        if (Validate(transaction?.Value) is var error and not ErrorCode.None)
        {
            if (error == ErrorCode.ConcurrentTransactions && request.WaitMs > 0 && _wait is null)
            {
                Wait(stateMachine, transaction!, decision);
                return;
            }

            Reject(error);
            return;
        }

        var value = transaction!.Value;
        var absent = request.Partitions.Where(partition => !value.Partitions.Contains(partition)).ToList();
        Response = new AddedPartitions(ErrorCode.None, request.VerifyOnly ? absent : []);
        if (request.VerifyOnly || (absent.Count == 0 && value.State == TransactionState.Ongoing))
        {
            return;
        }

        if (request.ClientVersion > 0 && stateMachine.Dependencies.TransactionVersion() == 0)
        {
            // At this transaction.version, the log cannot record the client's transaction version.
            Reject(ErrorCode.UnsupportedVersion);
            return;
        }

        var joined = Transitions.WithPartitions(value, request.Partitions, request.ClientVersion, nowMs);
        decision.Add(stateMachine.CreateRecord(request.TransactionalId, joined));
    }

    /// <inheritdoc/>
    protected override AddedPartitions CreateErrorResponse(ErrorCode error) => new(error, []);

    /// <summary>Fails a request that is waiting for the previous transaction's markers.</summary>
    internal void Fail(ErrorCode error)
    {
        _wait?.Cancel();
        Finish(error);
    }

    private ErrorCode Validate(TransactionValue? value)
    {
        if (value is null)
        {
            return ErrorCode.InvalidProducerIdMapping;
        }

        // Check this first: the producer may already use the ID and epoch that take effect once the markers are written.
        if (value.State.IsPreparing() && !request.VerifyOnly)
        {
            return ErrorCode.ConcurrentTransactions;
        }

        if (value.ProducerId != request.ProducerId)
        {
            return ErrorCode.InvalidProducerIdMapping;
        }

        if (value.Epoch != request.Epoch)
        {
            return ErrorCode.ProducerFenced;
        }

        return value.State.IsPreparing() ? ErrorCode.ConcurrentTransactions : ErrorCode.None;
    }

    private void Wait(TransactionCoordinator stateMachine, Transaction transaction, Decision<TransactionRecord> decision)
    {
        decision.Defer();
        transaction.Waiting.Add(this);
        _wait = new LoopTimer(stateMachine.Loop, () =>
        {
            transaction.Waiting.Remove(this);
            Finish(ErrorCode.ConcurrentTransactions);
        });
        _wait.Set(request.WaitMs);
    }
}

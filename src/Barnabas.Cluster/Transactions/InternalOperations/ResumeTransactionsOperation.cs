using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Cluster.Transactions.InternalOperations;

/// <summary>
/// Resumes writing markers for prepared transactions after a load. It completes only when all loaded records are committed. Owned by the
/// coordinator's loop.
/// </summary>
internal sealed class ResumeTransactionsOperation(TransactionCoordinator coordinator) : InternalTransactionOperation
{
    private List<(Transaction Transaction, TransactionValue Decided)> _found = [];

    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, long nowMs) =>
        _found = [
            .. stateMachine
                .All.Where(transaction => transaction.Value.State.IsPreparing())
                .OrderBy(transaction => transaction.Id, StringComparer.Ordinal)
                .Select(transaction => (transaction, transaction.Value)),
        ];

    /// <inheritdoc/>
    protected override void OnCompleted(ErrorCode error)
    {
        if (error != ErrorCode.None)
        {
            return;
        }

        // If a transaction has changed since the decision, that change may not be committed yet. The operation that changed it writes its
        // markers.
        foreach (var (transaction, _) in _found.Where(found => ReferenceEquals(found.Transaction.Value, found.Decided)))
        {
            coordinator.WriteMarkers(transaction);
        }
    }
}

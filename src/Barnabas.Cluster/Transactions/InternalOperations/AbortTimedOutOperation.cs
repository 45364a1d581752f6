using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Cluster.Transactions.InternalOperations;

/// <summary>Aborts a timed-out transaction and fences its producer. Owned by the coordinator's loop.</summary>
internal sealed class AbortTimedOutOperation(TransactionCoordinator coordinator, string id) : InternalTransactionOperation
{
    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, long nowMs)
    {
        // Since the timeout check, the producer may have ended this transaction and started another.
        if (
            stateMachine.Find(id) is { Value.State: TransactionState.Ongoing } transaction
            && transaction.DeadlineUs <= stateMachine.Loop.NowUs
        )
        {
            decision.Add(
                stateMachine.CreateRecord(id, Transitions.Fenced(transaction.Value, stateMachine.Dependencies.TransactionVersion(), nowMs))
            );
        }
    }

    /// <inheritdoc/>
    protected override void OnCompleted(ErrorCode error)
    {
        if (error == ErrorCode.None && coordinator.Find(id) is { } transaction)
        {
            coordinator.WriteMarkers(transaction);
        }
    }
}

using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Cluster.Transactions.InternalOperations;

/// <summary>Records that a transaction is complete, once every partition has its marker. Owned by the coordinator's loop.</summary>
internal sealed class CompleteTransactionOperation(
    TransactionCoordinator coordinator,
    string id,
    TransactionValue prepared,
    MarkerRound round
) : InternalTransactionOperation
{
    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, long nowMs)
    {
        if (ReferenceEquals(stateMachine.Find(id)?.Value, prepared))
        {
            decision.Add(coordinator.CreateRecord(id, Transitions.Completed(prepared, nowMs)));
        }
    }

    /// <inheritdoc/>
    protected override void OnCompleted(ErrorCode error)
    {
        // An unloaded coordinator leaves the retry to its successor.
        if (error != ErrorCode.None && coordinator.IsActive)
        {
            round.ScheduleRetry();
        }
    }
}

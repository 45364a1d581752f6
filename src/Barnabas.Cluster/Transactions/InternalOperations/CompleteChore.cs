using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Cluster.Transactions.Records;
namespace Barnabas.Cluster.Transactions.InternalOperations;

/// <summary>Records that a transaction is complete, once every partition has its marker. Owned by the coordinator's loop.</summary>
internal sealed class CompleteChore(TransactionCoordinator coordinator, string id, TransactionValue prepared, MarkerRound round)
    : TransactionChore
{
    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator machine, Decision<TransactionRecord> decision, long nowMs)
    {
        if (ReferenceEquals(machine.Find(id)?.Value, prepared))
        {
            decision.Add(coordinator.Record(id, Transitions.Completed(prepared, nowMs)));
        }
    }

    /// <inheritdoc/>
    protected override void Completed(ErrorCode error)
    {
        // An unloaded coordinator leaves the retry to its successor.
        if (error != ErrorCode.None && coordinator.IsActive)
        {
            round.TryLater();
        }
    }
}

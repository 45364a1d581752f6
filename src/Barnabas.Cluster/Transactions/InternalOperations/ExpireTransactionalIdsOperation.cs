using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Cluster.Transactions.InternalOperations;

/// <summary>Deletes expired transactional IDs, a limited number per turn. Owned by the coordinator's loop.</summary>
internal sealed class ExpireTransactionalIdsOperation(TransactionCoordinator coordinator) : InternalTransactionOperation
{
    private bool _isFull;

    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator machine, Decision<TransactionRecord> decision, long nowMs)
    {
        foreach (var id in machine.Idle.GetIdleSince(machine.AgeClockMs - machine.Config.IdExpirationMs))
        {
            if (decision.Count >= machine.Config.MaxRecordsPerDecision)
            {
                _isFull = true;
                return;
            }

            decision.Add(machine.CreateRecord(id, null));
        }
    }

    /// <inheritdoc/>
    protected override void OnCompleted(ErrorCode error)
    {
        if (!coordinator.IsActive)
        {
            return;
        }

        if (_isFull && error == ErrorCode.None)
        {
            coordinator.SubmitLater(new ExpireTransactionalIdsOperation(coordinator));
        }
        else
        {
            coordinator.ScheduleExpiry();
        }
    }
}

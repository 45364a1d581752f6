using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Cluster.Transactions.InternalOperations;

/// <summary>Deletes expired transactional IDs, a limited number per turn. Owned by the coordinator's loop.</summary>
internal sealed class ExpireTransactionalIdsOperation(TransactionCoordinator coordinator) : InternalTransactionOperation
{
    private bool _isFull;

    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, long nowMs)
    {
        foreach (var id in stateMachine.Idle.GetIdleSince(stateMachine.AgeClockMs - stateMachine.Config.IdExpirationMs))
        {
            if (decision.Count >= stateMachine.Config.MaxRecordsPerDecision)
            {
                _isFull = true;
                return;
            }

            decision.Add(stateMachine.CreateRecord(id, null));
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

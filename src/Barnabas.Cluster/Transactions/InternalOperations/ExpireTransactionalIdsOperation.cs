using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Cluster.Transactions.InternalOperations;

/// <summary>Deletes expired transactional IDs, a limited number per turn. Owned by the coordinator's loop.</summary>
/// <param name="coordinator">The coordinator.</param>
/// <param name="maxCount">The number of IDs above which the oldest ones expire early.</param>
internal sealed class ExpireTransactionalIdsOperation(TransactionCoordinator coordinator, int maxCount) : InternalTransactionOperation
{
    // An ID expires early after this fraction of its expiration time, which is a day by default.
    private const int EarlyDivisor = 7;

    private bool _isFull;

    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, long nowMs)
    {
        var (clockMs, expirationMs) = (stateMachine.AgeClockMs, stateMachine.Config.IdExpirationMs);
        foreach (var id in stateMachine.Idle.GetIdleSince(clockMs - (expirationMs / EarlyDivisor)))
        {
            if (stateMachine.All.Count - decision.Count <= maxCount && stateMachine.Find(id)!.Value.LastUpdateMs > clockMs - expirationMs)
            {
                return;
            }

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
            coordinator.SubmitLater(new ExpireTransactionalIdsOperation(coordinator, maxCount));
        }
        else
        {
            coordinator.ScheduleExpiry();
        }
    }
}

using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;

namespace Barnabas.Cluster.Transactions.InternalOperations;

/// <summary>Deletes expired transactional IDs, a limited number per turn. Owned by the coordinator's loop.</summary>
/// <param name="coordinator">The coordinator.</param>
/// <param name="early">The IDs that may expire early, or null if none may.</param>
internal sealed class ExpireTransactionalIdsOperation(TransactionCoordinator coordinator, EarlyExpiration? early)
    : InternalTransactionOperation
{
    // An ID expires early after this fraction of its expiration time, which is a day by default.
    private const int EarlyDivisor = 7;

    private bool _isFull;
    private int _earlyCount;

    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, long nowMs)
    {
        var (clockMs, expirationMs) = (stateMachine.AgeClockMs, stateMachine.Config.IdExpirationMs);
        foreach (var id in stateMachine.Idle.GetIdleSince(clockMs - (expirationMs / EarlyDivisor)))
        {
            var isEarly = stateMachine.Find(id)!.Value.LastUpdateMs > clockMs - expirationMs;
            if (isEarly && (early is null || stateMachine.All.Count - decision.Count <= early.KeptCount))
            {
                return;
            }

            if (isEarly && !early!.Includes(id))
            {
                continue;
            }

            if (decision.Count >= stateMachine.Config.MaxRecordsPerDecision)
            {
                _isFull = true;
                return;
            }

            decision.Add(stateMachine.CreateRecord(id, null));
            _earlyCount += isEarly ? 1 : 0;
        }
    }

    /// <inheritdoc/>
    protected override void OnCompleted(ErrorCode error)
    {
        if (!coordinator.IsActive)
        {
            return;
        }

        if (_earlyCount > 0 && error == ErrorCode.None)
        {
            coordinator.Dependencies.Report(
                $"unused transactional IDs expired early, because their memory budget is nearly used. Expired IDs: {_earlyCount}"
            );
        }

        if (_isFull && error == ErrorCode.None)
        {
            coordinator.SubmitLater(new ExpireTransactionalIdsOperation(coordinator, early));
        }
        else
        {
            coordinator.ScheduleExpiry();
        }
    }
}

using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;
using Barnabas.Messages;

namespace Barnabas.Cluster.Transactions.Requests;

/// <summary>
/// Initializes a transactional producer: assigns a new epoch and fences earlier producers with the same transactional ID. An ongoing
/// transaction is aborted first, and the producer retries. Created on any thread, then owned by the coordinator's loop.
/// </summary>
public sealed class InitProducerIdOperation(InitProducerIdRequest request, Action<InitProducerIdResponse> reply)
    : TransactionRequest<InitProducerIdResponse>(reply),
        INeedsProducerId
{
    private TransactionCoordinator? _abortingCoordinator;

    /// <summary>The transactional ID. Never empty.</summary>
    public string TransactionalId { get; } = request.TransactionalId!;

    long INeedsProducerId.AllocatedProducerId { get; set; } = -1;

    // A producer that sends its ID and epoch is requesting an epoch bump.
    private bool IsKnown => request.ProducerId >= 0;

    /// <inheritdoc/>
    public override ErrorCode Precheck(TransactionConfig config) =>
        request.TransactionTimeoutMs <= 0 || request.TransactionTimeoutMs > config.MaxTimeoutMs
            ? ErrorCode.InvalidTransactionTimeout
            : ErrorCode.None;

    /// <inheritdoc/>
    public override StateDemand GetDemand(TransactionCoordinator stateMachine) =>
        stateMachine.Find(TransactionalId) is null
            ? new StateDemand(new StateSize(Transaction.Measure(TransactionalId)), IsNew: true)
            : default;

    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, long nowMs)
    {
        if (stateMachine.Find(TransactionalId) is { } transaction)
        {
            Begin(stateMachine, transaction.Value, decision, nowMs);
        }
        else if (TryGetNewProducerId(stateMachine, decision, out var producerId))
        {
            Apply(stateMachine, Transitions.Created(producerId, request.TransactionTimeoutMs, nowMs), decision);
        }
    }

    /// <inheritdoc/>
    protected override InitProducerIdResponse CreateErrorResponse(ErrorCode error) =>
        new()
        {
            ErrorCode = error,
            ProducerId = -1,
            ProducerEpoch = -1,
        };

    /// <inheritdoc/>
    protected override void OnCommitted()
    {
        if (_abortingCoordinator?.Find(TransactionalId) is { } transaction)
        {
            _abortingCoordinator.WriteMarkers(transaction);
        }
    }

    private void Begin(TransactionCoordinator stateMachine, TransactionValue value, Decision<TransactionRecord> decision, long nowMs)
    {
        if (value.State.IsPreparing())
        {
            Reject(ErrorCode.ConcurrentTransactions);
        }
        else if (IsKnown && !IsSameProducer(value))
        {
            Reject(ErrorCode.ProducerFenced);
        }
        else if (value.State == TransactionState.Ongoing)
        {
            decision.Add(
                stateMachine.CreateRecord(TransactionalId, Transitions.Fenced(value, stateMachine.Dependencies.TransactionVersion(), nowMs))
            );
            _abortingCoordinator = stateMachine;
            Reject(ErrorCode.ConcurrentTransactions);
        }
        else if (value.IsEpochExhausted && (!IsKnown || request.ProducerEpoch == value.Epoch))
        {
            if (TryGetNewProducerId(stateMachine, decision, out var producerId))
            {
                Apply(stateMachine, Transitions.Rotated(value, producerId, IsKnown, request.TransactionTimeoutMs, nowMs), decision);
            }
        }
        else if (GetNextEpochs(value) is { } epochs)
        {
            var (epoch, last) = epochs;
            Apply(stateMachine, Transitions.Initialized(value, epoch, last, request.TransactionTimeoutMs, nowMs), decision);
        }
        else
        {
            Reject(ErrorCode.ProducerFenced);
        }
    }

    // Whether the request has the current producer ID, or the previous ID whose epochs were exhausted.
    private bool IsSameProducer(TransactionValue value) =>
        request.ProducerId == value.ProducerId
        || (request.ProducerId == value.PreviousProducerId && request.ProducerEpoch >= TransactionValue.MaxIssuedEpoch);

    // Returns the new and previous epochs, or null if the producer was fenced.
    private (short Epoch, short Last)? GetNextEpochs(TransactionValue value)
    {
        if (!IsKnown)
        {
            return ((short)(value.Epoch + 1), -1);
        }

        if (request.ProducerEpoch == value.Epoch)
        {
            return ((short)(value.Epoch + 1), value.Epoch);
        }

        // A retry: the epoch was already bumped, and the response was lost.
        return request.ProducerEpoch == value.LastEpoch ? (value.Epoch, value.LastEpoch) : null;
    }

    private bool TryGetNewProducerId(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, out long producerId)
    {
        producerId = ((INeedsProducerId)this).AllocatedProducerId;
        if (producerId < 0)
        {
            decision.Defer();
            stateMachine.ProducerIds.Allocate(stateMachine, this);
        }

        return producerId >= 0;
    }

    private void Apply(TransactionCoordinator stateMachine, TransactionValue value, Decision<TransactionRecord> decision)
    {
        decision.Add(stateMachine.CreateRecord(TransactionalId, value));
        Response = new InitProducerIdResponse { ProducerId = value.ProducerId, ProducerEpoch = value.Epoch };
    }
}

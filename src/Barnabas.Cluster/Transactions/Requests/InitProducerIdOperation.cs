using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;
using Barnabas.Messages;
namespace Barnabas.Cluster.Transactions.Requests;

/// <summary>
/// Initializes a transactional producer: assigns a new epoch and fences earlier producers with the same transactional ID. An ongoing
/// transaction is aborted first, and the producer retries. Created on any thread, then owned by the coordinator's loop.
/// </summary>
public sealed class InitProducerIdOperation(InitProducerIdRequest request, Action<InitProducerIdResponse> reply)
    : TransactionRequest<InitProducerIdResponse>(reply), IWantsProducerId
{
    private TransactionCoordinator? _aborts;

    /// <summary>The transactional ID. Never empty.</summary>
    public string TransactionalId { get; } = request.TransactionalId!;

    long IWantsProducerId.BroughtProducerId { get; set; } = -1;

    // A producer that sends its ID and epoch is requesting an epoch bump.
    private bool IsKnown => request.ProducerId >= 0;

    /// <inheritdoc/>
    public override ErrorCode Precheck(TransactionConfig config) =>
        request.TransactionTimeoutMs <= 0 || request.TransactionTimeoutMs > config.TimeoutMsMax
            ? ErrorCode.InvalidTransactionTimeout
            : ErrorCode.None;

    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator machine, Decision<TransactionRecord> decision, long nowMs)
    {
        if (machine.Find(TransactionalId) is { } transaction)
        {
            Begin(machine, transaction.Value, decision, nowMs);
        }
        else if (TakesNewId(machine, decision, out var producerId))
        {
            Become(machine, Transitions.Created(producerId, request.TransactionTimeoutMs, nowMs), decision);
        }
    }

    /// <inheritdoc/>
    protected override InitProducerIdResponse Refusal(ErrorCode error) => new() { ErrorCode = error, ProducerId = -1, ProducerEpoch = -1 };

    /// <inheritdoc/>
    protected override void Committed()
    {
        if (_aborts?.Find(TransactionalId) is { } transaction)
        {
            _aborts.CarryOut(transaction);
        }
    }

    private void Begin(TransactionCoordinator machine, TransactionValue value, Decision<TransactionRecord> decision, long nowMs)
    {
        if (value.State.IsPreparing())
        {
            Refuse(ErrorCode.ConcurrentTransactions);
        }
        else if (IsKnown && !IsOfProducer(value))
        {
            Refuse(ErrorCode.ProducerFenced);
        }
        else if (value.State == TransactionState.Ongoing)
        {
            decision.Add(machine.Record(TransactionalId, Transitions.Fenced(value, machine.World.TransactionVersion(), nowMs)));
            _aborts = machine;
            Refuse(ErrorCode.ConcurrentTransactions);
        }
        else if (value.IsEpochExhausted && (!IsKnown || request.ProducerEpoch == value.Epoch))
        {
            if (TakesNewId(machine, decision, out var producerId))
            {
                Become(machine, Transitions.Rotated(value, producerId, IsKnown, request.TransactionTimeoutMs, nowMs), decision);
            }
        }
        else if (Epochs(value) is { } epochs)
        {
            var (epoch, last) = epochs;
            Become(machine, Transitions.Begun(value, epoch, last, request.TransactionTimeoutMs, nowMs), decision);
        }
        else
        {
            Refuse(ErrorCode.ProducerFenced);
        }
    }

    // Whether the request has the current producer ID, or the previous ID whose epochs were exhausted.
    private bool IsOfProducer(TransactionValue value) => request.ProducerId == value.ProducerId
        || (request.ProducerId == value.PreviousProducerId && request.ProducerEpoch >= TransactionValue.LastEpochGiven);

    // Returns the new and previous epochs, or null if the producer was fenced.
    private (short Epoch, short Last)? Epochs(TransactionValue value)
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

    private bool TakesNewId(TransactionCoordinator machine, Decision<TransactionRecord> decision, out long producerId)
    {
        producerId = ((IWantsProducerId)this).BroughtProducerId;
        if (producerId < 0)
        {
            decision.Defer();
            machine.ProducerIds.Bring(machine, this);
        }

        return producerId >= 0;
    }

    private void Become(TransactionCoordinator machine, TransactionValue value, Decision<TransactionRecord> decision)
    {
        decision.Add(machine.Record(TransactionalId, value));
        Response = new InitProducerIdResponse { ProducerId = value.ProducerId, ProducerEpoch = value.Epoch };
    }
}

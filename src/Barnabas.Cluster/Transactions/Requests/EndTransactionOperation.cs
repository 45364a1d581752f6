using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;
using Barnabas.Messages;

namespace Barnabas.Cluster.Transactions.Requests;

/// <summary>
/// Commits or aborts a transaction. The response is sent once the prepare record is committed, and the markers follow. Created on any
/// thread, then owned by the coordinator's loop.
/// </summary>
/// <param name="request">The producer's request.</param>
/// <param name="bumpsEpoch">Whether the client bumps its epoch with every transaction. The response carries the new epoch.</param>
/// <param name="reply">Receives the response.</param>
public sealed class EndTransactionOperation(EndTxnRequest request, bool bumpsEpoch, Action<EndTxnResponse> reply)
    : TransactionRequest<EndTxnResponse>(reply),
        INeedsProducerId
{
    private TransactionCoordinator? _decided;

    /// <inheritdoc/>
    public override ErrorCode Precheck(TransactionConfig config) =>
        request.TransactionalId.Length == 0 ? ErrorCode.InvalidRequest : ErrorCode.None;

    long INeedsProducerId.AllocatedProducerId { get; set; } = -1;

    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, long nowMs)
    {
        if (stateMachine.Find(request.TransactionalId)?.Value is not { } value)
        {
            Reject(ErrorCode.InvalidProducerIdMapping);
            return;
        }

        var validation = bumpsEpoch
            ? EndTxnValidation.WithEpochs(value, request.ProducerId, request.ProducerEpoch, request.Committed)
            : EndTxnValidation.WithoutEpochs(value, request.ProducerId, request.ProducerEpoch, request.Committed);
        if (validation.Error != ErrorCode.None)
        {
            Reject(validation.Error);
        }
        else if (validation.IsRetry)
        {
            Response = CreateResponse(value);
        }
        else if (bumpsEpoch && stateMachine.Dependencies.TransactionVersion() == 0)
        {
            Reject(ErrorCode.UnsupportedVersion);
        }
        else
        {
            Prepare(stateMachine, value, decision, nowMs);
        }
    }

    /// <inheritdoc/>
    protected override EndTxnResponse CreateErrorResponse(ErrorCode error) => new() { ErrorCode = error };

    /// <inheritdoc/>
    protected override void OnCommitted()
    {
        if (_decided?.Find(request.TransactionalId) is { } transaction)
        {
            _decided.WriteMarkers(transaction);
        }
    }

    private void Prepare(TransactionCoordinator stateMachine, TransactionValue value, Decision<TransactionRecord> decision, long nowMs)
    {
        var next = ((INeedsProducerId)this).AllocatedProducerId;
        var needsId = bumpsEpoch && value.IsEpochExhausted;
        if (needsId && next < 0)
        {
            decision.Defer();
            stateMachine.ProducerIds.Allocate(stateMachine, this);
            return;
        }

        var version = bumpsEpoch ? Transitions.EpochPerTransaction : (short)0;
        var prepared = Transitions.Prepared(value, request.Committed, version, needsId ? next : -1, nowMs);
        decision.Add(stateMachine.CreateRecord(request.TransactionalId, prepared));
        _decided = stateMachine;
        Response = CreateResponse(prepared);
    }

    // Returns the producer ID and epoch that take effect once the markers are written.
    private EndTxnResponse CreateResponse(TransactionValue value) =>
        !bumpsEpoch
            ? new EndTxnResponse()
            : new EndTxnResponse
            {
                ProducerId = value.NextProducerId >= 0 ? value.NextProducerId : value.ProducerId,
                ProducerEpoch = value.NextProducerId >= 0 ? (short)0 : value.Epoch,
            };
}

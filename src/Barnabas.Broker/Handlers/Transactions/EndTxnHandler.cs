using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Transactions;

/// <summary>Commits or aborts a transaction, and responds once the decision is durable.</summary>
internal sealed class EndTxnHandler(TransactionCoordinators coordinators) : MessageHandler<EndTxnRequest>(ApiKey.EndTxn)
{
    private const short FirstVersionWithProducerFenced = 2,
        FirstVersionWithEpochs = 5;

    /// <inheritdoc/>
    protected override void Handle(Request request, EndTxnRequest message)
    {
        var call = new CoordinatorCall(request);
        var version = request.ApiVersion;
        var operation = new EndTransactionOperation(message, version >= FirstVersionWithEpochs, response =>
        {
            response.ErrorCode = LegacyErrorCodes.Map(response.ErrorCode, version >= FirstVersionWithProducerFenced);
            call.Respond(response);
        });
        coordinators.Submit(message.TransactionalId, operation, call.OnSubmitted);
    }
}

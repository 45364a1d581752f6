using Barnabas.Base;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Transactions;

/// <summary>
/// Allocates a producer ID for an idempotent producer. Passes the requests of transactional producers to their coordinator.
/// </summary>
internal sealed class InitProducerIdHandler(ProducerIdAllocator ids, TransactionCoordinators coordinators, StateBudget budget)
    : MessageHandler<InitProducerIdRequest>(ApiKey.InitProducerId)
{
    private const short FirstVersionWithProducerFenced = 4;

    /// <inheritdoc/>
    protected override void Handle(Request request, InitProducerIdRequest message)
    {
        var hasIdOrEpochOnly = (message.ProducerId == -1) != (message.ProducerEpoch == -1);
        if (hasIdOrEpochOnly || message.TransactionalId is { Length: 0 })
        {
            Complete(request, ErrorCode.InvalidRequest);
        }
        else if (message.TransactionalId is { } transactionalId)
        {
            var call = new CoordinatorCall(request);
            coordinators.Submit(
                transactionalId,
                new InitProducerIdOperation(message, response => call.Respond(MapLegacyError(response, request)))
                {
                    Client = request.IdentifyClient(),
                },
                call.OnSubmitted
            );
        }
        else if (!budget.Admit(ProducerMeter.EntryBytes, IsNew(message), request.IdentifyClient(), request.Loop.NowUs))
        {
            Complete(request, ErrorCode.CoordinatorLoadInProgress);
        }
        else
        {
            // Without a transactional ID, every request gets a new producer ID, regardless of the previous one.
            ids.Allocate((error, id) => Complete(request, error, id));
        }
    }

    // A running producer that recovers from an error sends the ID that it has had.
    private static bool IsNew(InitProducerIdRequest message) => message.ProducerId == -1;

    private static InitProducerIdResponse MapLegacyError(InitProducerIdResponse response, Request request)
    {
        response.ErrorCode = LegacyErrorCodes.Map(response.ErrorCode, request.ApiVersion >= FirstVersionWithProducerFenced);
        return response;
    }

    private static void Complete(Request request, ErrorCode error, long id = -1) =>
        request.Complete(
            new InitProducerIdResponse
            {
                ErrorCode = error,
                ProducerId = id,
                ProducerEpoch = error == ErrorCode.None ? (short)0 : (short)-1,
            }
        );
}

using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Messages;
using Barnabas.Protocol.Patterns;

namespace Barnabas.Broker.Handlers.Transactions;

/// <summary>Lists the transactions of all coordinators on this broker.</summary>
internal sealed class ListTransactionsHandler(TransactionCoordinators coordinators)
    : MessageHandler<ListTransactionsRequest>(ApiKey.ListTransactions)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, ListTransactionsRequest message)
    {
        var unknown = message.StateFilters.FindAll(name => !TransactionStates.TryFind(name, out _));
        var text = message.TransactionalIdPattern ?? "";
        if (TopicPattern.Validate(text) is not null)
        {
            request.Complete(new ListTransactionsResponse { ErrorCode = ErrorCode.InvalidRegularExpression });
            return;
        }

        var led = coordinators.GetLeaderReplicas();
        if (led.Count == 0)
        {
            request.Complete(new ListTransactionsResponse { UnknownStateFilters = unknown });
            return;
        }

        var pattern = text.Length == 0 ? null : TopicPattern.Compile(text);
        var results = new ListTransactionsResponse[led.Count];
        var call = new CoordinatorCall(request, led.Count, () => Merge(results, unknown));
        for (var i = 0; i < led.Count; i++)
        {
            var index = i;
            var operation = new ListTransactionsOperation(message, pattern?.CreateMatcher(), result =>
            {
                results[index] = result;
                call.OnCompleted();
            });
            TransactionCoordinators.Submit(led[i], operation, call.OnSubmitted);
        }
    }

    // A coordinator that has just moved away is skipped. A coordinator that is still loading fails the request, because its transactions
    // are unknown.
    private static ListTransactionsResponse Merge(ListTransactionsResponse[] results, List<string> unknown)
    {
        var merged = new ListTransactionsResponse { UnknownStateFilters = unknown };
        foreach (var result in results)
        {
            if (result.ErrorCode is not ErrorCode.None and not ErrorCode.NotCoordinator)
            {
                return new ListTransactionsResponse { ErrorCode = result.ErrorCode };
            }

            merged.TransactionStates.AddRange(result.TransactionStates);
        }

        return merged;
    }
}

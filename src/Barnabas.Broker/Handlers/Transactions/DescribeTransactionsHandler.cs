using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Transactions;

/// <summary>Returns the state of the requested transactional IDs.</summary>
internal sealed class DescribeTransactionsHandler(TransactionCoordinators coordinators)
    : MessageHandler<DescribeTransactionsRequest>(ApiKey.DescribeTransactions)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeTransactionsRequest message)
    {
        var ids = message.TransactionalIds;
        if (ids.Count == 0)
        {
            request.Complete(new DescribeTransactionsResponse());
            return;
        }

        var results = new DescribeTransactionsResponse.TransactionStateData[ids.Count];
        var call = new CoordinatorCall(request, ids.Count, () => new DescribeTransactionsResponse { TransactionStates = [.. results] });
        for (var i = 0; i < ids.Count; i++)
        {
            var index = i;
            var operation = new DescribeTransactionOperation(ids[i], result =>
            {
                results[index] = result;
                call.OnCompleted();
            });
            coordinators.Submit(ids[i], operation, call.OnSubmitted);
        }
    }
}

using Barnabas.Base;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions.Records;
using Barnabas.Messages;

namespace Barnabas.Cluster.Transactions.Requests;

/// <summary>
/// Lists one coordinator's transactional IDs that match the filters. Created on any thread, then owned by the coordinator's loop.
/// </summary>
/// <param name="request">The state, producer ID and minimum duration filters. An empty filter matches everything.</param>
/// <param name="matches">Filters the transactional IDs, or null to match all.</param>
/// <param name="reply">Receives the response, ordered by transactional ID.</param>
public sealed class ListTransactionsOperation(
    ListTransactionsRequest request,
    Predicate<string>? matches,
    Action<ListTransactionsResponse> reply
) : TransactionRequest<ListTransactionsResponse>(reply)
{
    /// <inheritdoc/>
    public override void Decide(TransactionCoordinator stateMachine, Decision<TransactionRecord> decision, long nowMs)
    {
        var states = request.StateFilters.Where(name => TransactionStates.TryFind(name, out _)).ToHashSet(StringComparer.Ordinal);
        var response = new ListTransactionsResponse();
        if (states.Count > 0 || request.StateFilters.Count == 0)
        {
            foreach (
                var transaction in stateMachine
                    .All.Where(transaction => MatchesFilters(transaction, states, nowMs))
                    .OrderBy(e => e.Id, StringComparer.Ordinal)
            )
            {
                response.TransactionStates.Add(
                    new ListTransactionsResponse.TransactionStateData
                    {
                        TransactionalId = transaction.Id,
                        ProducerId = transaction.Value.ProducerId,
                        TransactionState = transaction.Value.State.ToString(),
                    }
                );
            }
        }

        Response = response;
    }

    /// <inheritdoc/>
    protected override ListTransactionsResponse CreateErrorResponse(ErrorCode error) => new() { ErrorCode = error };

    private bool MatchesFilters(Transaction transaction, HashSet<string> states, long nowMs)
    {
        var value = transaction.Value;
        return (states.Count == 0 || states.Contains(value.State.ToString()))
            && (request.ProducerIdFilters.Count == 0 || request.ProducerIdFilters.Contains(value.ProducerId))
            && (request.DurationFilter < 0 || nowMs - value.StartMs > request.DurationFilter)
            && (matches is null || matches(transaction.Id));
    }
}

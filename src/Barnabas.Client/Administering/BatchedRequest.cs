using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>
/// Sends a request about many partitions, groups or transactional IDs once to each broker that is responsible for some of them, and repeats
/// it only for the items with a transient error. Used by one operation, whose requests to different brokers run concurrently.
/// </summary>
/// <param name="calls">Sends the requests.</param>
/// <param name="deadline">The time at which the remaining items fail.</param>
/// <param name="create">Creates the request for some items and a version.</param>
/// <param name="read">Returns the results in the response to the request for some items.</param>
internal sealed class BatchedRequest<TKey, TResponse, TValue>(
    AdminCalls calls,
    Deadline deadline,
    Func<TKey[], short, IMessage> create,
    Func<TResponse, TKey[], IEnumerable<(TKey Key, ItemResult<TValue> Result)>> read
)
    where TKey : notnull
    where TResponse : class, IMessage<TResponse>
{
    private static readonly RetryBackoff Backoff = new(InitialMs: 20, MaxMs: 500);

    private readonly ConcurrentDictionary<TKey, ItemResult<TValue>> _results = [];

    public short HighestVersion { get; init; } = short.MaxValue;

    /// <summary>Returns a result for each item, in the order of the items.</summary>
    public async Task<Dictionary<TKey, ItemResult<TValue>>> SendAsync(IEnumerable<TKey> items, BatchRouting<TKey> routing)
    {
        TKey[] all = [.. items.Distinct()];
        for (var (open, attempts) = (all, 0); open.Length > 0; open = FindOpen(open), attempts++)
        {
            if (attempts > 0)
            {
                await ClientPlatform
                    .DelayAsync(Backoff.GetDelayMs(attempts - 1, ClientPlatform.Current.Random), deadline.CancellationToken)
                    .ConfigureAwait(false);
            }

            try
            {
                var batches = open.Length == 1 ? [open] : await routing.GroupAsync(open, deadline).ConfigureAwait(false);
                await Task.WhenAll(batches.Select(batch => SendAsync(routing.GetTarget(batch[0]), batch))).ConfigureAwait(false);
            }
            catch (BarnabasException error)
            {
                Fail(open, error);
            }
        }

        return all.ToDictionary(key => key, key => _results[key]);
    }

    private TKey[] FindOpen(TKey[] keys) => Array.FindAll(keys, key => !_results.ContainsKey(key));

    private void Fail(TKey[] keys, BarnabasException error) => Array.ForEach(keys, key => _results.TryAdd(key, new(default, error)));

    // The request follows its first item to a new leader or coordinator. Each call settles at least that item, so the retries end.
    private async Task SendAsync(RequestTarget target, TKey[] batch)
    {
        ErrorCode Apply(TResponse response)
        {
            var firstError = ErrorCode.None;
            foreach (var (key, result) in read(response, batch))
            {
                if (!AdminCalls.IsTransient(result.Error))
                {
                    _results.TryAdd(key, result);
                }
                else if (key.Equals(batch[0]))
                {
                    firstError = result.Error;
                }
            }

            return firstError;
        }

        try
        {
            await calls
                .SendAsync<TResponse>(target, version => create(FindOpen(batch), version), Apply, deadline, HighestVersion)
                .ConfigureAwait(false);
            Fail([batch[0]], new(ErrorCode.UnknownServerError, "the broker's response does not contain the requested item"));
        }
        catch (BarnabasException error)
        {
            Fail(batch, error);
        }
    }
}

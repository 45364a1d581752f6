using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Sends the requests of admin operations. All requests of an operation share one deadline. Immutable.</summary>
internal sealed class AdminCalls(ClientCore client, int timeoutMs)
{
    /// <summary>
    /// The timeout that requests pass to the broker. It is shorter than the client's request timeout, so that the broker responds before
    /// the client closes the connection.
    /// </summary>
    public int BrokerTimeoutMs { get; } = (int)(client.Settings.RequestTimeoutMs * 9L / 10);

    /// <summary>Starts the deadline of one operation.</summary>
    public Deadline Begin(CancellationToken cancellationToken) => new(timeoutMs, cancellationToken);

    /// <summary>Caches a coordinator for the requests that are sent after this call.</summary>
    public void AddCoordinator(CoordinatorKind kind, FindCoordinatorResponse.Coordinator found) =>
        client.Run(() => client.Coordinators.Add(new(kind, found.Key), found));

    /// <summary>
    /// Sends a request, and retries transient errors. For any other error code, returns the response without throwing, so that the caller
    /// can read the broker's message.
    /// </summary>
    public Task<TResponse> SendAsync<TResponse>(
        RequestTarget target,
        IMessage request,
        Func<TResponse, ErrorCode> error,
        Deadline deadline,
        short highestVersion = short.MaxValue
    )
        where TResponse : class, IMessage<TResponse> =>
        client.SendAsync<TResponse>(
            target,
            _ => request,
            response => GetRetriableError(response, error),
            deadline.RemainingMs,
            deadline.CancellationToken,
            highestVersion
        );

    /// <summary>Sends a request that is created for each attempt, and retries transient errors.</summary>
    public Task<TResponse> SendAsync<TResponse>(
        RequestTarget target,
        Func<short, IMessage> request,
        Func<TResponse, ErrorCode> error,
        Deadline deadline,
        short highestVersion
    )
        where TResponse : class, IMessage<TResponse> =>
        client.SendAsync<TResponse>(
            target,
            request,
            response => GetRetriableError(response, error),
            deadline.RemainingMs,
            deadline.CancellationToken,
            highestVersion
        );

    /// <summary>Sends a request about one item, and returns a successful response.</summary>
    /// <exception cref="AdminException">The response contains an error.</exception>
    public Task<TResponse> SendAsync<TResponse>(
        RequestTarget target,
        IMessage request,
        string item,
        Func<TResponse, (ErrorCode Error, string? Message)> error,
        Deadline deadline,
        short highestVersion = short.MaxValue
    )
        where TResponse : class, IMessage<TResponse> => SendAsync(target, _ => request, item, error, deadline, highestVersion);

    /// <summary>Sends a request whose fields depend on the negotiated version, and returns a successful response.</summary>
    /// <exception cref="AdminException">The response contains an error.</exception>
    public async Task<TResponse> SendAsync<TResponse>(
        RequestTarget target,
        Func<short, IMessage> request,
        string item,
        Func<TResponse, (ErrorCode Error, string? Message)> error,
        Deadline deadline,
        short highestVersion = short.MaxValue
    )
        where TResponse : class, IMessage<TResponse>
    {
        var reply = await client
            .SendAsync<TResponse>(
                target,
                request,
                response => GetRetriableError(response, each => error(each).Error),
                deadline.RemainingMs,
                deadline.CancellationToken,
                highestVersion
            )
            .ConfigureAwait(false);
        var (code, message) = error(reply);
        AdminFailureCollector.ThrowIf(item, code, message);
        return reply;
    }

    /// <summary>
    /// Sends a change that is not idempotent, and reports whether an earlier attempt got no response. That attempt may have succeeded, so
    /// the caller can then treat an error such as TOPIC_ALREADY_EXISTS as success.
    /// </summary>
    public async Task<(TResponse Response, bool WasRetried)> SendChangeAsync<TResponse>(
        IMessage request,
        Func<TResponse, ErrorCode> error,
        Deadline deadline
    )
        where TResponse : class, IMessage<TResponse>
    {
        var withoutResponse = 0;
        var reply = await client
            .SendAsync<TResponse>(
                RequestTarget.AnyWithoutHedging,
                _ =>
                {
                    Interlocked.Increment(ref withoutResponse);
                    return request;
                },
                response =>
                {
                    Interlocked.Decrement(ref withoutResponse);
                    return GetRetriableError(response, error);
                },
                deadline.RemainingMs,
                deadline.CancellationToken
            )
            .ConfigureAwait(false);
        return (reply, withoutResponse > 0);
    }

    /// <summary>Returns the result of an optional request, or null if the broker does not support it.</summary>
    public static async Task<T?> IfSupportedAsync<T>(Task<T> request)
        where T : class
    {
        try
        {
            return await request.ConfigureAwait(false);
        }
        catch (BarnabasException error) when (error.Error == ErrorCode.UnsupportedVersion)
        {
            return null;
        }
    }

    /// <summary>Returns the result for the single item of a request.</summary>
    /// <exception cref="BarnabasException">The response contains no result.</exception>
    public static T GetSingle<T>(IReadOnlyList<T>? items) =>
        items is [var item, ..]
            ? item
            : throw new BarnabasException(ErrorCode.UnknownServerError, "the broker's response does not contain the requested item");

    /// <summary>
    /// Returns the error code that all items of a response share, or NONE if the codes differ. The whole request may be retried only if no
    /// item succeeded.
    /// </summary>
    public static ErrorCode GetSharedError(IEnumerable<ErrorCode> errors)
    {
        var distinct = errors.Distinct().Take(2).ToArray();
        return distinct.Length == 1 ? distinct[0] : ErrorCode.None;
    }

    /// <summary>Returns the first error that calls for a retry, or NONE. Only for requests that are safe to repeat as a whole.</summary>
    public static ErrorCode FindTransientError(IEnumerable<ErrorCode> errors) => errors.FirstOrDefault(IsTransient);

    /// <summary>Runs one request per item concurrently. Returns all results, or throws an exception that lists the failed items.</summary>
    public static async Task<IReadOnlyList<TResult>> ForEachAsync<TItem, TResult>(IEnumerable<TItem> items, Func<TItem, Task<TResult>> send)
        where TItem : notnull
    {
        var pending = items.Select(item => (Item: item, Response: send(item))).ToArray();
        var failures = new AdminFailureCollector();
        var results = new List<TResult>(pending.Length);
        foreach (var (item, reply) in pending)
        {
            try
            {
                results.Add(await reply.ConfigureAwait(false));
            }
            catch (BarnabasException error)
            {
                failures.Add($"{item}", error);
            }
        }

        failures.ThrowIfAny();
        return results;
    }

    /// <summary>Returns the IDs of the live brokers in ascending order.</summary>
    public async Task<IReadOnlyList<int>> GetBrokerIdsAsync(Deadline deadline) =>
        [.. (await GetMetadataAsync([], deadline).ConfigureAwait(false)).Brokers.Keys.Order()];

    /// <summary>Refreshes the leaders of the partitions.</summary>
    /// <exception cref="AdminException">Some partitions do not exist.</exception>
    public async Task FindLeadersAsync(IReadOnlyCollection<TopicPartition> partitions, Deadline deadline) =>
        (await TryFindLeadersAsync(partitions, deadline).ConfigureAwait(false)).GetValues();

    /// <summary>Returns the leader of each partition, which is -1 if there is none, or the reason why the partition is unknown.</summary>
    public async Task<Dictionary<TopicPartition, ItemResult<int>>> TryFindLeadersAsync(
        IReadOnlyCollection<TopicPartition> partitions,
        Deadline deadline
    )
    {
        var view = await GetMetadataAsync([.. partitions.Select(partition => partition.Topic).Distinct()], deadline).ConfigureAwait(false);
        return partitions
            .Distinct()
            .Select(partition =>
            {
                var topic = view.Topics[partition.Topic];
                var found = topic.Partitions.ElementAtOrDefault(partition.Partition);
                var error = topic.Error == ErrorCode.None && found is null ? ErrorCode.UnknownTopicOrPartition : topic.Error;
                return ItemResult.Create(partition, error, null, found?.Leader ?? -1);
            })
            .ToDictionary();
    }

    /// <summary>Looks up offsets by timestamp, waiting for a leader where a partition has none.</summary>
    public async Task<IReadOnlyDictionary<TopicPartition, FoundOffset>> FindOffsetsAsync(
        IReadOnlyDictionary<TopicPartition, long> times,
        Deadline deadline,
        bool readsCommitted = false
    )
    {
        deadline.CancellationToken.ThrowIfCancellationRequested();
        var query = new AdminOffsetQuery(client);
        client.Run(() => query.Begin(times, readsCommitted, deadline.RemainingMs));
        return await query.Result.WaitAsync(deadline.CancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns fresh metadata that covers these topics, whether or not they exist.</summary>
    public async Task<ClusterView> GetMetadataAsync(IReadOnlyCollection<string> topics, Deadline deadline)
    {
        deadline.CancellationToken.ThrowIfCancellationRequested();
        var query = new AdminMetadataQuery(client, topics, deadline);
        client.Run(query.Begin);
        try
        {
            return await query
                .Result.WaitAsync(TimeSpan.FromMilliseconds(deadline.RemainingMs), deadline.CancellationToken)
                .ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new BarnabasException(query.LastFailure);
        }
    }

    private static ErrorCode GetRetriableError<TResponse>(TResponse response, Func<TResponse, ErrorCode> error)
    {
        try
        {
            return error(response) is var code && (IsTransient(code) || code == ErrorCode.RebootstrapRequired) ? code : ErrorCode.None;
        }
        catch (BarnabasException)
        {
            return ErrorCode.None; // The caller reads the same response, and throws this exception itself.
        }
    }

    /// <summary>
    /// Whether an admin operation retries an error. Some errors that Kafka marks as retriable, such as an unknown topic, are not retried.
    /// </summary>
    public static bool IsTransient(ErrorCode error) =>
        error.IsRetriable()
        && error
            is not (
                ErrorCode.UnknownTopicOrPartition
                or ErrorCode.UnknownTopicId
                or ErrorCode.ElectionNotNeeded
                or ErrorCode.PreferredLeaderNotAvailable
                or ErrorCode.EligibleLeadersNotAvailable
            );
}

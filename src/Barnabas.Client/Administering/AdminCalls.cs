using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Sends the requests of admin operations. All requests of an operation share one deadline. Immutable.</summary>
internal sealed class AdminCalls(ClientCore client, int limitMs)
{
    /// <summary>
    /// The timeout that is sent to brokers. It is shorter than the request timeout, so that a response arrives before the connection is
    /// closed.
    /// </summary>
    public int BrokerLimitMs { get; } = (int)(client.Settings.RequestTimeoutMs * 9L / 10);

    /// <summary>Starts the deadline of one operation.</summary>
    public Deadline Begin(CancellationToken cancel) => new(limitMs, cancel);

    /// <summary>
    /// Sends a request, and retries transient errors. Other errors are returned in the response, which contains the broker's message.
    /// </summary>
    public Task<TResponse> AskAsync<TResponse>(
        Target target, IMessage request, Func<TResponse, ErrorCode> error, Deadline end, short highestVersion = short.MaxValue)
        where TResponse : class, IMessage<TResponse> =>
        client.AskAsync<TResponse>(target, _ => request, response => Judge(response, error), end.LeftMs, end.Cancel, highestVersion);

    /// <summary>Sends a request about one item, and returns a successful response.</summary>
    /// <exception cref="AdminException">The response contains an error.</exception>
    public Task<TResponse> AskAsync<TResponse>(
        Target target, IMessage request, string item, Func<TResponse, (ErrorCode Error, string? Message)> error, Deadline end,
        short highestVersion = short.MaxValue)
        where TResponse : class, IMessage<TResponse> => AskAsync(target, _ => request, item, error, end, highestVersion);

    /// <summary>Sends a request whose fields depend on the negotiated version, and returns a successful response.</summary>
    /// <exception cref="AdminException">The response contains an error.</exception>
    public async Task<TResponse> AskAsync<TResponse>(
        Target target, Func<short, IMessage> request, string item, Func<TResponse, (ErrorCode Error, string? Message)> error, Deadline end,
        short highestVersion = short.MaxValue)
        where TResponse : class, IMessage<TResponse>
    {
        var answer = await client.AskAsync<TResponse>(
            target, request, response => Judge(response, each => error(each).Error), end.LeftMs, end.Cancel, highestVersion)
                .ConfigureAwait(false);
        var (code, message) = error(answer);
        Failures.ThrowIf(item, code, message);
        return answer;
    }

    /// <summary>
    /// Sends a change that is not idempotent, and reports whether an earlier attempt got no response. In that case, an error such as
    /// "already exists" is attributed to that attempt.
    /// </summary>
    public async Task<(TResponse Answer, bool IsRepeated)> ChangeAsync<TResponse>(
        IMessage request, Func<TResponse, ErrorCode> error, Deadline end)
        where TResponse : class, IMessage<TResponse>
    {
        var unanswered = 0;
        var answer = await client.AskAsync<TResponse>(
            Target.One,
            _ =>
            {
                Interlocked.Increment(ref unanswered);
                return request;
            },
            response =>
            {
                Interlocked.Decrement(ref unanswered);
                return Judge(response, error);
            },
            end.LeftMs, end.Cancel).ConfigureAwait(false);
        return (answer, unanswered > 0);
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
    public static T One<T>(IReadOnlyList<T>? items) => items is [var item, ..]
        ? item : throw new BarnabasException(ErrorCode.UnknownServerError, "the broker's response does not contain the requested item");

    /// <summary>
    /// Returns the error that all items of a response share, if any. Only then did nothing succeed, so that the whole request can be
    /// retried.
    /// </summary>
    public static ErrorCode Common(IEnumerable<ErrorCode> errors)
    {
        var different = errors.Distinct().Take(2).ToArray();
        return different.Length == 1 ? different[0] : ErrorCode.None;
    }

    /// <summary>Runs one request per item concurrently. Returns all results, or throws an exception that lists the failed items.</summary>
    public static async Task<IReadOnlyList<TResult>> EachAsync<TItem, TResult>(IEnumerable<TItem> items, Func<TItem, Task<TResult>> ask)
        where TItem : notnull
    {
        var asked = items.Select(item => (Item: item, Answer: ask(item))).ToArray();
        var failures = new Failures();
        var results = new List<TResult>(asked.Length);
        foreach (var (item, answer) in asked)
        {
            try
            {
                results.Add(await answer.ConfigureAwait(false));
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
    public async Task<IReadOnlyList<int>> BrokersAsync(Deadline end) =>
        [.. (await LookAsync([], end).ConfigureAwait(false)).Brokers.Keys.Order()];

    /// <summary>Refreshes the leaders of the partitions.</summary>
    /// <exception cref="AdminException">Some partitions do not exist.</exception>
    public async Task FindLeadersAsync(IReadOnlyCollection<TopicPartition> partitions, Deadline end)
    {
        var view = await LookAsync([.. partitions.Select(at => at.Topic).Distinct()], end).ConfigureAwait(false);
        var failures = new Failures();
        foreach (var at in partitions)
        {
            var topic = view.Topics[at.Topic];
            var isMissing = topic.Error == ErrorCode.None && (uint)at.Partition >= topic.Partitions.Length;
            failures.Look($"{at}", isMissing ? ErrorCode.UnknownTopicOrPartition : topic.Error);
        }

        failures.ThrowIfAny();
    }

    /// <summary>Looks up offsets by timestamp, waiting for a leader where a partition has none.</summary>
    public async Task<IReadOnlyDictionary<TopicPartition, FoundOffset>> FindOffsetsAsync(
        IReadOnlyDictionary<TopicPartition, long> times, Deadline end, bool readsCommitted = false)
    {
        var question = new OffsetQuestion(client);
        client.Run(() => question.Begin(times, readsCommitted, end.LeftMs));
        return await question.Found.WaitAsync(end.Cancel).ConfigureAwait(false);
    }

    /// <summary>Returns fresh metadata that covers these topics, whether or not they exist.</summary>
    public async Task<ClusterView> LookAsync(IReadOnlyCollection<string> topics, Deadline end)
    {
        var look = new ClusterLook(client, topics, end);
        client.Run(look.Begin);
        try
        {
            return await look.Seen.WaitAsync(TimeSpan.FromMilliseconds(end.LeftMs), end.Cancel).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new BarnabasException(look.LastFault);
        }
    }

    private static ErrorCode Judge<TResponse>(TResponse response, Func<TResponse, ErrorCode> error)
    {
        try
        {
            return error(response) is var code && (Passes(code) || code == ErrorCode.RebootstrapRequired) ? code : ErrorCode.None;
        }
        catch (BarnabasException)
        {
            return ErrorCode.None; // The caller hits the same exception, and can throw it.
        }
    }

    /// <summary>
    /// Whether to retry. Kafka marks some errors as retriable that are final for an admin operation, such as an unknown topic.
    /// </summary>
    private static bool Passes(ErrorCode error) => error.IsRetriable() && error is not (
        ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId or ErrorCode.ElectionNotNeeded or ErrorCode.PreferredLeaderNotAvailable
        or ErrorCode.EligibleLeadersNotAvailable);
}

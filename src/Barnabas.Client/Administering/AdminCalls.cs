using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>How the parts of <see cref="Admin"/> ask: each call with one deadline over all its requests. Immutable; any thread.</summary>
internal sealed class AdminCalls(ClientCore client, int limitMs)
{
    /// <summary>How long a broker may wait for others before it answers: its answer has to come before the connection is given up.</summary>
    public int BrokerLimitMs { get; } = (int)(client.Settings.RequestTimeoutMs * 9L / 10);

    /// <summary>For one call of the user.</summary>
    public Deadline Begin(CancellationToken cancel) => new(limitMs, cancel);

    /// <summary>
    /// The answer to one request. Errors that pass are waited for; all others are in the answer, where the broker's words about them are.
    /// </summary>
    public Task<TResponse> AskAsync<TResponse>(
        Target target, IMessage request, Func<TResponse, ErrorCode> error, Deadline end, short highestVersion = short.MaxValue)
        where TResponse : class, IMessage<TResponse> =>
        client.AskAsync<TResponse>(target, _ => request, response => Judge(response, error), end.LeftMs, end.Cancel, highestVersion);

    /// <summary>The answer about one thing, without an error.</summary>
    /// <exception cref="AdminException">The answer has one.</exception>
    public Task<TResponse> AskAsync<TResponse>(
        Target target, IMessage request, string item, Func<TResponse, (ErrorCode Error, string? Message)> error, Deadline end,
        short highestVersion = short.MaxValue)
        where TResponse : class, IMessage<TResponse> => AskAsync(target, _ => request, item, error, end, highestVersion);

    /// <summary>The same for a request whose fields depend on the version that the broker supports.</summary>
    /// <exception cref="AdminException">The answer has an error.</exception>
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
    /// The answer to a change that cannot be made twice. True where an answer before it was lost: if the change is there already, it was that
    /// request that made it.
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

    /// <summary>The result of a request that only adds detail; null when the broker is too old for it.</summary>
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

    /// <summary>What an answer has to say about the one thing that was asked.</summary>
    /// <exception cref="BarnabasException">It says nothing.</exception>
    public static T One<T>(IReadOnlyList<T>? items) => items is [var item, ..]
        ? item : throw new BarnabasException(ErrorCode.UnknownServerError, "the broker's answer leaves out what it was asked about");

    /// <summary>The error that all things have in an answer about several: only then nothing was done, and all may be asked again.</summary>
    public static ErrorCode Common(IEnumerable<ErrorCode> errors)
    {
        var different = errors.Distinct().Take(2).ToArray();
        return different.Length == 1 ? different[0] : ErrorCode.None;
    }

    /// <summary>Asks about several things at once, and has all answers or says which are missing.</summary>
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

    /// <summary>The brokers that there are now, by node id.</summary>
    public async Task<IReadOnlyList<int>> BrokersAsync(Deadline end) =>
        [.. (await LookAsync([], end).ConfigureAwait(false)).Brokers.Keys.Order()];

    /// <summary>Learns who leads the partitions.</summary>
    /// <exception cref="AdminException">There are no such partitions.</exception>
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

    /// <summary>Offsets by time, from whoever leads the partitions; waits until somebody does.</summary>
    public async Task<IReadOnlyDictionary<TopicPartition, FoundOffset>> FindOffsetsAsync(
        IReadOnlyDictionary<TopicPartition, long> times, Deadline end, bool readsCommitted = false)
    {
        var question = new OffsetQuestion(client);
        client.Run(() => question.Begin(times, readsCommitted, end.LeftMs));
        return await question.Found.WaitAsync(end.Cancel).ConfigureAwait(false);
    }

    /// <summary>A new view, with these topics, whether they exist or not.</summary>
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
            return ErrorCode.None; // the caller finds the same, where it may throw
        }
    }

    /// <summary>What does not exist does not begin to while one waits, and what was not needed was no fault.</summary>
    private static bool Passes(ErrorCode error) => error.IsRetriable() && error is not (
        ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId or ErrorCode.ElectionNotNeeded or ErrorCode.PreferredLeaderNotAvailable
        or ErrorCode.EligibleLeadersNotAvailable);
}

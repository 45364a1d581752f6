using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Scheduling;
using Barnabas.Protocol.Schedules;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Forwards failed records unchanged, with added headers that describe their origin and their failure. Safe on any thread.
/// </summary>
internal sealed class FailedRecordForwarder : IAsyncDisposable
{
    private const string Prefix = "barnabas.failed.",
        Topic = Prefix + "topic",
        Group = Prefix + "group",
        Error = Prefix + "error",
        Retries = Prefix + "retries",
        Consumer = Prefix + "consumer";
    private const int MaxMessageChars = 1000;

    private readonly string _groupId;
    private readonly string[] _retryTopics;
    private readonly ILogger _logger;
    private readonly ForwardingProducers? _producers;
    private readonly ForwardingCheck? _check;

    /// <summary>Validates the producer's options if the consumer can need the producer. It does not connect.</summary>
    /// <exception cref="ArgumentException">The options are invalid.</exception>
    public FailedRecordForwarder(ClusterConfiguration configuration, HandlingOptions options, bool sendsOutcomes, ILogger logger)
    {
        (_groupId, _logger) = (options.Consumer.GroupId ?? "", logger);
        _retryTopics = [.. options.GetRetryTopics().Select(retry => retry.Topic)];
        var targets = ForwardingCheck.GetTargets(options).Concat(sendsOutcomes ? [new(Topic: null)] : []).ToArray();
        if (targets.Length > 0)
        {
            _producers = new(ForwardingSettings.Create(configuration, options));
            _check = new(_producers, targets, options, logger);
        }
    }

    /// <summary>The hosted consumer's own producers.</summary>
    public ForwardingProducers Producers => _producers ?? throw new InvalidOperationException("The consumer has no topic to write.");

    /// <inheritdoc cref="ForwardingCheck.Problems"/>
    public string[] Problems => _check?.Problems ?? [];

    /// <summary>Returns how often a record from the retry topic of a backoff has passed through the schedule topic.</summary>
    public static int GetRetries(RawRecord record) => Math.Min(CheckHeaders.ReadNumber(record.Headers, Retries) ?? 1, int.MaxValue - 1);

    /// <summary>Returns the name of the consumer that reads a topic in a group. A topic name cannot contain the separator.</summary>
    public static string NameConsumer(string? groupId, string topic) => $"{groupId}/{topic}";

    /// <summary>Returns the name of the consumer that has sent a record to a retry topic, or null if the record lacks it.</summary>
    public static string? FindConsumer(RawRecord record) => FindText(record, Consumer);

    /// <summary>Returns the name of the consumer in which a record has failed first, or null if the record lacks it.</summary>
    public static string? FindOrigin(RawRecord record) =>
        FindText(record, Topic) is { } topic ? NameConsumer(FindText(record, Group), topic) : null;

    /// <summary>Starts checking in the background that the consumer can write its topics.</summary>
    public void Start() => _check?.Start();

    /// <summary>Sends a record to a dead-letter topic, partitioned by its key, and waits for the acknowledgement.</summary>
    public Task SendDeadLetterAsync(
        RawRecord record,
        string topic,
        Exception error,
        int failures,
        int retries,
        CancellationToken cancellationToken
    ) => SendAsync(record, new(topic, IsDeadLetter: true), CreateHeaders(record, error, failures, retries), null, cancellationToken);

    /// <summary>Sends a record to a retry topic, partitioned by its key, and waits for the acknowledgement.</summary>
    public Task SendRetryAsync(RawRecord record, string topic, Exception error, int failures, CancellationToken cancellationToken) =>
        SendAsync(record, new(topic), CreateHeaders(record, error, failures, retries: 0), null, cancellationToken);

    /// <summary>Sends a record to the schedule topic for its next retry, and waits for the acknowledgement.</summary>
    /// <exception cref="BarnabasException">The send failed, or the record would not return to this consumer.</exception>
    public Task ScheduleAsync(
        RawRecord record,
        BackoffOptions backoff,
        TimeSpan delay,
        Exception error,
        int failures,
        int retry,
        CancellationToken cancellationToken
    ) => SendAsync(record, new(backoff.ScheduleTopic), CreateHeaders(record, error, failures, retry), (backoff, delay), cancellationToken);

    public async ValueTask DisposeAsync()
    {
        await (_check?.DisposeAsync() ?? default).ConfigureAwait(false);
        await (_producers?.DisposeAsync() ?? default).ConfigureAwait(false);
    }

    private static async Task ScheduleAsync(
        Producer<byte[]?, byte[]?> producer,
        ProduceRecord<byte[]?, byte[]?> record,
        BackoffOptions backoff,
        CancellationToken cancellationToken
    )
    {
        var topic = backoff.ScheduleTopic;
        var target = await producer.Core.ScheduleTopics.VerifyAsync(topic).WaitAsync(cancellationToken).ConfigureAwait(false);
        if (target is not null && target != backoff.RetryTopic)
        {
            throw new BarnabasException(
                ErrorCode.InvalidConfig,
                $"the target of {topic} is {target}, but the consumer reads its retries from {backoff.RetryTopic}. Correct one of them, "
                    + "and restart the application"
            );
        }

        await producer.SendAsync(record, cancellationToken).ConfigureAwait(false);
    }

    private static string? FindText(RawRecord record, string header) =>
        record.Headers.TryGetLast(header, out var value) && value.HasValue ? Encoding.UTF8.GetString(value.Span) : null;

    /// <summary>Sends a record, with fewer added headers if it is too large with them. Its key would otherwise stay blocked.</summary>
    private async Task SendAsync(
        RawRecord record,
        ForwardingTarget target,
        List<KeyValuePair<string, byte[]?>> headers,
        (BackoffOptions Backoff, TimeSpan Delay)? schedule,
        CancellationToken cancellationToken
    )
    {
        // The original position can belong to another consumer, whose dead letters this one reads.
        var consumer = _retryTopics.Contains(record.Topic) ? FindConsumer(record) : NameConsumer(_groupId, record.Topic);
        if (!target.IsDeadLetter && consumer is not null)
        {
            headers.Add(CreateHeader(Consumer, consumer));
        }

        var fullCount = headers.Count;
        while (true)
        {
            var copy = new ProduceRecord<byte[]?, byte[]?>(target.Topic!, record.Key, record.Value) { Headers = headers };
            try
            {
                await Producers.SendAsync(target, producer => SendCopyAsync(producer, copy), cancellationToken).ConfigureAwait(false);
                break;
            }
            catch (BarnabasException error) when (error.Error == ErrorCode.MessageTooLarge && headers.Exists(IsOptional))
            {
                // The error is the largest header, and the log has it too.
                if (headers.RemoveAll(header => header.Key == Error) == 0)
                {
                    headers.RemoveAll(IsOptional);
                }
            }
        }

        if (headers.Count < fullCount)
        {
            Log.HeadersOmitted(_logger, record.Partition.ToString(), record.Offset, target.Topic!);
        }

        Task SendCopyAsync(Producer<byte[]?, byte[]?> producer, ProduceRecord<byte[]?, byte[]?> copy) =>
            schedule is var (backoff, delay)
                ? ScheduleAsync(producer, copy with { Delay = delay }, backoff, cancellationToken)
                : producer.SendAsync(copy, cancellationToken).AsTask();

        // Without its count, a scheduled record would be retried indefinitely. Without its consumer, it could reach another handler.
        bool IsOptional(KeyValuePair<string, byte[]?> header) =>
            header.Key.StartsWith(Prefix, StringComparison.Ordinal)
            && header.Key != Consumer
            && (schedule is null || header.Key != Retries);
    }

    private List<KeyValuePair<string, byte[]?>> CreateHeaders(RawRecord record, Exception error, int failures, int retries)
    {
        var headers = record.Headers.ToArray().ToList();

        // A record from a retry or dead-letter topic keeps its original position. One that was replayed to its topic has a new one.
        if (headers.FindLast(header => header.Key == Topic).Value is not { } origin || Encoding.UTF8.GetString(origin) == record.Topic)
        {
            headers.RemoveAll(header => header.Key.StartsWith(Prefix, StringComparison.Ordinal));
            headers.Add(CreateHeader(Topic, record.Topic));
            headers.Add(CreateHeader(Prefix + "partition", record.Partition.Partition));
            headers.Add(CreateHeader(Prefix + "offset", record.Offset));
            headers.Add(CreateHeader(Prefix + "timestamp", record.TimestampMs));
            headers.Add(CreateHeader(Group, _groupId));
        }

        // Handlers can deduplicate by the ID, so it is kept, but only in the form that a schedule topic accepts: once and not empty.
        var id = headers.FindLast(header => header is { Key: ScheduleHeaders.Id, Value.Length: > 0 });
        headers.RemoveAll(header =>
            header.Key is Error or Prefix + "attempts" or Retries or Consumer
            || !ScheduleHeaderNames.IsForwardable(header.Key)
            || (header.Key == ScheduleHeaders.Id && (id.Value is null || header.Value != id.Value))
        );
        headers.Add(CreateHeader(Error, $"{error.GetType().FullName}: {error.Message[..Math.Min(error.Message.Length, MaxMessageChars)]}"));
        headers.Add(CreateHeader(Prefix + "attempts", failures));
        if (retries > 0)
        {
            headers.Add(CreateHeader(Retries, retries));
        }

        return headers;
    }

    private static KeyValuePair<string, byte[]?> CreateHeader(string name, IFormattable number) =>
        CreateHeader(name, number.ToString(null, CultureInfo.InvariantCulture));

    private static KeyValuePair<string, byte[]?> CreateHeader(string name, string text) => new(name, Encoding.UTF8.GetBytes(text));
}

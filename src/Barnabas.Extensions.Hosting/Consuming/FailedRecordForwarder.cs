using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Scheduling;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Forwards failed records unchanged, with added headers that describe their origin and their failure. Safe on any thread.
/// </summary>
internal sealed class FailedRecordForwarder(ForwardingProducers producers, string groupId) : IAsyncDisposable
{
    private const string Prefix = "barnabas.failed.",
        Topic = Prefix + "topic",
        Retries = Prefix + "retries";
    private const int MaxMessageChars = 1000;

    /// <summary>The hosted consumer's own producers.</summary>
    public ForwardingProducers Producers => producers;

    /// <summary>Returns how often a record from the retry topic of a backoff has passed through the schedule topic.</summary>
    public static int GetRetries(RawRecord record) => Math.Min(CheckHeaders.ReadNumber(record.Headers, Retries) ?? 1, int.MaxValue - 1);

    /// <summary>Sends a record to a dead-letter topic, partitioned by its key, and waits for the acknowledgement.</summary>
    public async Task SendDeadLetterAsync(
        RawRecord record,
        string topic,
        Exception error,
        int failures,
        int retries,
        CancellationToken cancellationToken
    ) =>
        await producers
            .Configured.SendAsync(CreateRecord(record, topic, error, failures, retries), cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Sends a record to a retry topic, partitioned by its key, and waits for the acknowledgement.</summary>
    public Task SendRetryAsync(RawRecord record, string topic, Exception error, int failures, CancellationToken cancellationToken) =>
        producers.SendToConsumerClusterAsync(
            producer => producer.SendAsync(CreateRecord(record, topic, error, failures, retries: 0), cancellationToken).AsTask(),
            cancellationToken
        );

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
    )
    {
        var scheduled = CreateRecord(record, backoff.ScheduleTopic, error, failures, retry) with { Delay = delay };
        return producers.SendToConsumerClusterAsync(
            producer => ScheduleAsync(producer, scheduled, backoff, cancellationToken),
            cancellationToken
        );
    }

    public ValueTask DisposeAsync() => producers.DisposeAsync();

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

    private ProduceRecord<byte[]?, byte[]?> CreateRecord(RawRecord record, string topic, Exception error, int failures, int retries)
    {
        var headers = record.Headers.ToArray().ToList();
        if (!headers.Exists(header => header.Key == Topic))
        {
            // A record from a retry topic keeps the headers that name its original position.
            headers.Add(CreateHeader(Topic, record.Topic));
            headers.Add(CreateHeader(Prefix + "partition", record.Partition.Partition));
            headers.Add(CreateHeader(Prefix + "offset", record.Offset));
            headers.Add(CreateHeader(Prefix + "timestamp", record.TimestampMs));
            headers.Add(CreateHeader(Prefix + "group", groupId));
        }

        // Handlers can deduplicate by the ID, so it is kept, but only in the form that a schedule topic accepts: once and not empty.
        var id = headers.FindLast(header => header is { Key: ScheduleHeaders.Id, Value.Length: > 0 });
        headers.RemoveAll(header =>
            header.Key is Prefix + "error" or Prefix + "attempts" or Retries
            || !ScheduleHeaderNames.IsForwardable(header.Key)
            || (header.Key == ScheduleHeaders.Id && (id.Value is null || header.Value != id.Value))
        );
        headers.Add(
            CreateHeader(
                Prefix + "error",
                $"{error.GetType().FullName}: {error.Message[..Math.Min(error.Message.Length, MaxMessageChars)]}"
            )
        );
        headers.Add(CreateHeader(Prefix + "attempts", failures));
        if (retries > 0)
        {
            headers.Add(CreateHeader(Retries, retries));
        }

        return new ProduceRecord<byte[]?, byte[]?>(topic, record.Key, record.Value) { Headers = headers };
    }

    private static KeyValuePair<string, byte[]?> CreateHeader(string name, IFormattable number) =>
        CreateHeader(name, number.ToString(null, CultureInfo.InvariantCulture));

    private static KeyValuePair<string, byte[]?> CreateHeader(string name, string text) => new(name, Encoding.UTF8.GetBytes(text));
}

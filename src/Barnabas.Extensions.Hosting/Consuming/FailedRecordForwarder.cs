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
internal sealed class FailedRecordForwarder(ProducerOptions options, string groupId) : IAsyncDisposable
{
    private const string Prefix = "barnabas.failed.",
        Topic = Prefix + "topic",
        Retries = Prefix + "retries";
    private const int MaxMessageChars = 1000;

    private readonly Lazy<Producer<byte[]?, byte[]?>> _producer = new(() => new Producer<byte[]?, byte[]?>(options));

    /// <summary>The hosted consumer's own producer, which is created on first use.</summary>
    public Producer<byte[]?, byte[]?> Producer => _producer.Value;

    /// <summary>Returns how often a record from the retry topic of a backoff has passed through the schedule topic.</summary>
    public static int GetRetries(RawRecord record) => Math.Min(CheckHeaders.ReadNumber(record.Headers, Retries) ?? 1, int.MaxValue - 1);

    /// <summary>Sends a record to a retry or dead-letter topic, partitioned by its key, and waits for the acknowledgement.</summary>
    public async Task SendAsync(
        RawRecord record,
        string topic,
        Exception error,
        int failures,
        int retries,
        CancellationToken cancellationToken
    ) => await Producer.SendAsync(CreateRecord(record, topic, error, failures, retries), cancellationToken).ConfigureAwait(false);

    /// <summary>Sends a record to the schedule topic for its next retry, and waits for the acknowledgement.</summary>
    /// <exception cref="BarnabasException">The send failed, or the record would not return to this consumer.</exception>
    public async Task ScheduleAsync(
        RawRecord record,
        BackoffOptions backoff,
        TimeSpan delay,
        Exception error,
        int failures,
        int retry,
        CancellationToken cancellationToken
    )
    {
        var topic = backoff.ScheduleTopic;
        var target = await Producer.Core.ScheduleTopics.VerifyAsync(topic).WaitAsync(cancellationToken).ConfigureAwait(false);
        if (target is not null && target != backoff.RetryTopic)
        {
            throw new BarnabasException(
                ErrorCode.InvalidConfig,
                $"the target of {topic} is {target}, but the consumer reads its retries from {backoff.RetryTopic}. Correct one of them, "
                    + "and restart the application"
            );
        }

        await Producer
            .SendAsync(CreateRecord(record, topic, error, failures, retry) with { Delay = delay }, cancellationToken)
            .ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => _producer.IsValueCreated ? _producer.Value.DisposeAsync() : default;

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

using System.ComponentModel;
using Barnabas.Client;
using Barnabas.Client.Options;

namespace Barnabas.Extensions.Hosting;

/// <summary>
/// The concurrency, retry and batch options of a hosted consumer. By default, a failed record is retried indefinitely with exponential
/// backoff. Later records of its key wait, and other keys continue.
/// </summary>
public sealed class HandlingOptions
{
    internal HandlingOptions(ConsumerOptions consumer, ProducerOptions? producer = null) =>
        (Consumer, Producer) = (consumer, producer ?? new());

    // The configuration binder sets properties in the order of declaration. The aliases come first, so that the current names win.

    /// <summary>The former name of <see cref="MinRetryDelayMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int PauseMsMin
    {
        get => MinRetryDelayMs;
        set => MinRetryDelayMs = value;
    }

    /// <summary>The former name of <see cref="MaxRetryDelayMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int PauseMsMax
    {
        get => MaxRetryDelayMs;
        set => MaxRetryDelayMs = value;
    }

    /// <summary>The former name of <see cref="MaxAttempts"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int AttemptsMax
    {
        get => MaxAttempts;
        set => MaxAttempts = value;
    }

    /// <summary>The former name of <see cref="AttemptTimeoutMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int AttemptMsMax
    {
        get => AttemptTimeoutMs;
        set => AttemptTimeoutMs = value;
    }

    /// <summary>
    /// The options of the underlying consumer, initialized from configuration. Processed records are always committed, regardless of
    /// <c>enable.auto.commit</c>.
    /// </summary>
    public ConsumerOptions Consumer { get; }

    /// <summary>
    /// The options of the producer that sends retries, dead letters and the outcomes of checks, initialized from configuration. Without an
    /// address, or with the consumer's, it uses the TLS and SASL settings of <see cref="Consumer"/> unless it has its own credentials. With
    /// another address, it inherits nothing, and only dead letters go to another cluster. It always uses <c>acks=all</c>, and ignores
    /// <c>transactional.id</c> and <c>max.request.size</c>. Invalid options fail the start of a consumer that needs the producer.
    /// </summary>
    public ProducerOptions Producer { get; }

    /// <summary>
    /// The maximum number of records, of different keys or partitions, that are handled concurrently. Must be at least 1. The default is
    /// 16. Batches are handled one at a time.
    /// </summary>
    public int Concurrency { get; set; } = 16;

    /// <summary>
    /// Which records are handled in offset order: those of a key, or those of a partition. This is the consumer's
    /// <see cref="ConsumerOptions.HandlerOrder"/>. A <see cref="Concurrency"/> of 1 always keeps the order of each partition. The default
    /// is <see cref="HandlerOrder.Key"/>.
    /// </summary>
    public HandlerOrder Order
    {
        get => Consumer.HandlerOrder;
        set => Consumer.HandlerOrder = value;
    }

    /// <summary>
    /// The delay before the first retry, in milliseconds. It doubles with each failure. Must not be negative. The default is 1,000.
    /// </summary>
    public int MinRetryDelayMs { get; set; } = 1000;

    /// <summary>The maximum delay before a retry, in milliseconds. Must not be negative. The default is 60,000.</summary>
    public int MaxRetryDelayMs { get; set; } = 60_000;

    /// <summary>
    /// The number of attempts after which a record is forwarded to <see cref="Backoff"/>, <see cref="RetryTopics"/> or
    /// <see cref="DeadLetterTopic"/>. Without any of them, attempts are unlimited. The default is 5.
    /// </summary>
    public int MaxAttempts { get; set; } = 5;

    /// <summary>
    /// The time limit of one attempt, in milliseconds. When it expires, the handler's token is canceled, and an exception from the handler
    /// counts as a failed attempt. Must be at least 1. The effective limit is at most 80% of <c>max.poll.interval.ms</c>, which is also the
    /// default.
    /// </summary>
    public int AttemptTimeoutMs { get; set; } = int.MaxValue;

    /// <summary><see cref="MinRetryDelayMs"/> as a duration. The default is 1 second.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan MinRetryDelay
    {
        get => TimeSpan.FromMilliseconds(MinRetryDelayMs);
        set => MinRetryDelayMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="MaxRetryDelayMs"/> as a duration. The default is 1 minute.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan MaxRetryDelay
    {
        get => TimeSpan.FromMilliseconds(MaxRetryDelayMs);
        set => MaxRetryDelayMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="AttemptTimeoutMs"/> as a duration.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan AttemptTimeout
    {
        get => TimeSpan.FromMilliseconds(AttemptTimeoutMs);
        set => AttemptTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary>
    /// How long a stopping consumer continues with queued records that precede a started one, so that the handled records can be committed.
    /// It does not limit a running handler. Must not be negative. Null, the default, selects 80% of the host's shutdown timeout.
    /// </summary>
    public TimeSpan? DrainTimeout { get; set; }

    /// <summary>The maximum number of records that a batch handler receives in one call. Must be at least 1. The default is 500.</summary>
    public int MaxBatchSize { get; set; } = 500;

    /// <summary>How long the first record of a batch waits for more. Must not be negative. The default is 1 second.</summary>
    public TimeSpan MaxBatchWait { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The topics that a failed record passes through in order, with one attempt in each. Later records with the same key overtake the
    /// failed record, so use retry topics only where order does not matter. No other group may use these topics. The default is none.
    /// </summary>
    public IList<RetryTopic> RetryTopics { get; } = [];

    /// <summary>
    /// Retries with exponential backoff through one schedule topic, instead of <see cref="RetryTopics"/>. Requires Barnabas brokers. The
    /// default is null, for none.
    /// </summary>
    public BackoffOptions? Backoff { get; set; }

    /// <summary>
    /// The topic that receives a record after its last attempt, with its original key, value and headers, and added headers that describe
    /// the failure. A record whose handler throws <see cref="RejectRecordException"/> goes there immediately. The default is null, for
    /// none.
    /// </summary>
    public string? DeadLetterTopic { get; set; }

    /// <summary>Returns the topics from which the consumer reads its retries.</summary>
    internal IList<RetryTopic> GetRetryTopics() => Backoff is { } backoff ? [new(backoff.RetryTopic, TimeSpan.Zero)] : RetryTopics;
}

/// <summary>A topic that delays failed records before their next attempt.</summary>
/// <param name="Topic">The topic name.</param>
/// <param name="Delay">How long after its arrival in the topic a record is handled.</param>
public sealed record RetryTopic(string Topic, TimeSpan Delay);

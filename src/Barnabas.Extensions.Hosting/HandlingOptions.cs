using System.ComponentModel;
using Barnabas.Client;
using Barnabas.Client.Options;

namespace Barnabas.Extensions.Hosting;

/// <summary>
/// How a consumer handles records, and what becomes of one whose handler throws. When nothing is said, it is handled again until it succeeds, after
/// growing pauses in which later records of its key wait and others go on.
/// </summary>
public sealed class HandlingOptions
{
    internal HandlingOptions(ConsumerOptions consumer) => Consumer = consumer;

    /// <summary>How records are read, as the settings say it. What is done is committed, whatever <c>enable.auto.commit</c> says.</summary>
    public ConsumerOptions Consumer { get; }

    /// <summary>Records that are handled at once, of different keys or partitions. At least 1. Batches are handled one at a time.</summary>
    public int Concurrency { get; set; } = 16;

    /// <summary>The first pause of a failed record, in milliseconds; each further one is twice as long.</summary>
    public int MinRetryDelayMs { get; set; } = 1000;

    /// <summary>The longest pause, in milliseconds.</summary>
    public int MaxRetryDelayMs { get; set; } = 60_000;

    /// <summary>How often a record is handled before it goes to <see cref="RetryTopics"/> or <see cref="DeadLetterTopic"/>, if there are any.</summary>
    public int MaxAttempts { get; set; } = 5;

    /// <summary>
    /// After so many milliseconds the token of a handler fires, and what it throws is a failure. At least 1; four fifths of <c>max.poll.interval.ms</c>
    /// hold where they are less.
    /// </summary>
    public int AttemptTimeoutMs { get; set; } = int.MaxValue;

    /// <summary><see cref="MinRetryDelayMs"/> as a duration: not negative, 1 second by default.</summary>
    public TimeSpan MinRetryDelay
    {
        get => TimeSpan.FromMilliseconds(MinRetryDelayMs);
        set => MinRetryDelayMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="MaxRetryDelayMs"/> as a duration: not negative, 1 minute by default.</summary>
    public TimeSpan MaxRetryDelay
    {
        get => TimeSpan.FromMilliseconds(MaxRetryDelayMs);
        set => MaxRetryDelayMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="AttemptTimeoutMs"/> as a duration: positive.</summary>
    public TimeSpan AttemptTimeout
    {
        get => TimeSpan.FromMilliseconds(AttemptTimeoutMs);
        set => AttemptTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary>The most records that a batch handler receives in one call. At least 1.</summary>
    public int MaxBatchSize { get; set; } = 500;

    /// <summary>How long the first record of a batch waits for more. Not negative.</summary>
    public TimeSpan MaxBatchWait { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Where failed records go, one topic after the other, to be handled once more in each: for work whose order does not matter, since later records
    /// of the key overtake them. No other group may use these topics.
    /// </summary>
    public IList<RetryTopic> RetryTopics { get; } = [];

    /// <summary>Where a record goes at last, with its bytes, key and headers, and others that say where it came from and why. Null for nowhere.</summary>
    public string? DeadLetterTopic { get; set; }

    /// <summary>The former name of <see cref="MinRetryDelayMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int PauseMsMin { get => MinRetryDelayMs; set => MinRetryDelayMs = value; }

    /// <summary>The former name of <see cref="MaxRetryDelayMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int PauseMsMax { get => MaxRetryDelayMs; set => MaxRetryDelayMs = value; }

    /// <summary>The former name of <see cref="MaxAttempts"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int AttemptsMax { get => MaxAttempts; set => MaxAttempts = value; }

    /// <summary>The former name of <see cref="AttemptTimeoutMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int AttemptMsMax { get => AttemptTimeoutMs; set => AttemptTimeoutMs = value; }
}

/// <summary>A topic of records that are to be handled again.</summary>
/// <param name="Topic">Its name.</param>
/// <param name="Delay">How long a record stays there.</param>
public sealed record RetryTopic(string Topic, TimeSpan Delay);

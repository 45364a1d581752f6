using Barnabas.Client;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Decides what becomes of a record whose handler has failed: another attempt, or another topic. Immutable.</summary>
/// <param name="options">Attempts and delays.</param>
/// <param name="isRetryTopic">True where a record gets only one attempt.</param>
/// <param name="next">Where records go that have failed too often; null for nowhere.</param>
/// <param name="detour">Sends them there.</param>
/// <param name="health">Hears of records that keep failing.</param>
/// <param name="logger">For operators.</param>
internal sealed class FailurePolicy(
    HandlingOptions options, bool isRetryTopic, string? next, Detour detour, ConsumerHealth health, ILogger logger)
{
    /// <summary>Fewer failures are taken for a brief disturbance.</summary>
    private const int StuckAfterFailures = 3;

    /// <summary>The topic to which a failed record goes now; null while it has further attempts here.</summary>
    public string? FindNextTopic(Exception error, int failures) =>

        // What cannot be read now cannot be read later either.
        error is UnreadableException or AbandonedException ? options.DeadLetterTopic
        : failures >= options.MaxAttempts || isRetryTopic ? next
        : null;

    /// <summary>False when the record has further attempts here, or cannot be sent now.</summary>
    public async ValueTask<bool> TrySendOnAsync(RawRecord record, Exception error, int failures, CancellationToken cancellationToken)
    {
        if (FindNextTopic(error, failures) is not { } topic)
        {
            return false;
        }

        try
        {
            await detour.SendAsync(record, topic, error, failures, cancellationToken).ConfigureAwait(false);
            Log.SentOn(logger, record.Partition.ToString(), record.Offset, failures, topic, error);
            return true;
        }
        catch (BarnabasException refused)
        {
            Log.NotSentOn(logger, record.Partition.ToString(), record.Offset, topic, refused);
            return false;
        }
    }

    /// <summary>
    /// Reports the failure of a record, or of a batch that starts with it, and returns the delay before the next attempt.
    /// </summary>
    public TimeSpan BackOff(RawRecord record, int count, Exception error, int failures)
    {
        var delayMs = (long)Math.Min(options.MinRetryDelayMs * Math.Pow(2, Math.Min(failures - 1, 32)), options.MaxRetryDelayMs);
        if (count == 1)
        {
            Log.Rests(logger, record.Partition.ToString(), record.Offset, failures, delayMs, error);
        }
        else
        {
            Log.BatchFailed(logger, count, record.Partition.ToString(), record.Offset, failures, delayMs, error);
        }

        if (failures >= Math.Min(options.MaxAttempts, StuckAfterFailures))
        {
            health.ReportStuck(record, $"{failures} attempts failed, the last one with: {error.Message}");
        }

        return TimeSpan.FromMilliseconds(delayMs);
    }
}

using Barnabas.Base.Failures;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Decides whether a failed record is retried or forwarded to another topic. Immutable.</summary>
/// <param name="options">The attempt limit and the delays.</param>
/// <param name="isRetryTopic">Whether the record comes from a retry topic, where it gets one attempt.</param>
/// <param name="nextTopic">The topic for records whose attempts are exhausted, or null.</param>
/// <param name="forwarder">Forwards the records.</param>
/// <param name="health">Is notified of records that keep failing.</param>
/// <param name="logger">The logger.</param>
internal sealed class FailurePolicy(
    HandlingOptions options,
    bool isRetryTopic,
    string? nextTopic,
    FailedRecordForwarder forwarder,
    ConsumerHealth health,
    ILogger logger
)
{
    /// <summary>The number of failures at which a record degrades the health check. Fewer failures count as transient.</summary>
    private const int StuckAfterFailures = 3;

    /// <summary>How long a forward may take before it degrades the health check. It fails only at the delivery timeout.</summary>
    private static readonly TimeSpan SlowForward = TimeSpan.FromSeconds(10);

    /// <summary>Whether a record that fails with this error gets no further attempt, because of the record's own content.</summary>
    public bool IsPermanent(Exception error) =>
        options.DeadLetterTopic is not null && error is UnreadableException or RejectRecordException;

    /// <summary>Returns the topic to which a failed record is forwarded, or null if it is retried in place.</summary>
    public string? FindNextTopic(Exception error, int failures) =>
        // A retry cannot fix a deserialization error, and must not overlap an abandoned handler.
        error is UnreadableException or AbandonedException
        || IsPermanent(error)
            ? options.DeadLetterTopic
        : failures >= options.MaxAttempts || isRetryTopic ? nextTopic
        : null;

    /// <summary>
    /// Forwards a failed record to the next retry, schedule or dead-letter topic. Returns false if the record must be retried in place,
    /// or if the send failed.
    /// </summary>
    public async ValueTask<bool> TryForwardAsync(RawRecord record, Exception error, int failures, CancellationToken cancellationToken)
    {
        if (FindNextTopic(error, failures) is not { } topic)
        {
            return false;
        }

        LogIfRejectionIsRetried(record, error);

        // A record that was replayed from a dead-letter topic still has its old count, which only the retry topic may trust.
        var backoff = options.Backoff;
        var retries = backoff is not null && isRetryTopic ? FailedRecordForwarder.GetRetries(record) : 0;
        topic = retries >= backoff?.MaxRetries ? options.DeadLetterTopic ?? topic : topic;
        using var slow = ClientPlatform.Current.Time.CreateTimer(
            _ => health.ReportStuck(record, $"its forward to {topic} has not been acknowledged yet"),
            null,
            SlowForward,
            Timeout.InfiniteTimeSpan
        );
        try
        {
            if (topic == backoff?.ScheduleTopic)
            {
                var delay = backoff.GetDelay(retries);
                await forwarder
                    .ScheduleAsync(record, backoff, delay, error, failures, retries + 1, cancellationToken)
                    .ConfigureAwait(false);
                Log.RetryScheduled(logger, record.Partition.ToString(), record.Offset, retries + 1, topic, delay, error);
            }
            else
            {
                var sending =
                    topic == options.DeadLetterTopic
                        ? forwarder.SendDeadLetterAsync(record, topic, error, failures, retries, cancellationToken)
                        : forwarder.SendRetryAsync(record, topic, error, failures, cancellationToken);
                await sending.ConfigureAwait(false);
                Log.SentOn(logger, record.Partition.ToString(), record.Offset, failures, topic, error);
            }

            return true;
        }
        catch (BarnabasException sendError)
        {
            Log.NotSentOn(logger, record.Partition.ToString(), record.Offset, topic, sendError);
            health.ReportStuck(record, $"it has failed, and cannot be forwarded to {topic}: {sendError.Message}");
            return false;
        }
    }

    /// <summary>
    /// Reports the failure of a record, or of a batch that starts with it, and returns the delay before the next attempt.
    /// </summary>
    public TimeSpan BackOff(RawRecord record, int count, Exception error, int failures)
    {
        var delayMs = new RetryBackoff(options.MinRetryDelayMs, options.MaxRetryDelayMs).GetDelayMs(failures - 1);
        LogIfRejectionIsRetried(record, error);
        if (count == 1)
        {
            Log.Rests(logger, record.Partition.ToString(), record.Offset, failures, delayMs, error);
        }
        else
        {
            Log.BatchFailed(logger, count, record.Partition.ToString(), record.Offset, failures, delayMs, error);
        }

        if (count == 1 && FindNextTopic(error, failures) is not null)
        {
            // The failed forward has reported its own cause.
            return TimeSpan.FromMilliseconds(delayMs);
        }

        if (error is RejectRecordException)
        {
            health.ReportStuck(record, $"the handler rejected it, but DeadLetterTopic is not set: {error.Message}");
        }
        else if (failures >= Math.Min(options.MaxAttempts, StuckAfterFailures))
        {
            health.ReportStuck(record, $"{failures} attempts failed, the last one with: {error.Message}");
        }

        return TimeSpan.FromMilliseconds(delayMs);
    }

    /// <summary>Without a dead-letter topic, a rejected record is retried like any other, because skipping it would lose it.</summary>
    private void LogIfRejectionIsRetried(RawRecord record, Exception error)
    {
        if (error is RejectRecordException && options.DeadLetterTopic is null)
        {
            Log.RejectedWithoutDeadLetterTopic(logger, record.Partition.ToString(), record.Offset, options.Consumer.GroupId);
        }
    }
}

using Barnabas.Client;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Makes a failure of an attempt that takes too long. That has to be before <c>max.poll.interval.ms</c> is over: then the partition may be lost, and with
/// it the count of the record's attempts. Immutable.
/// </summary>
internal sealed class TimedHandler(Func<ConsumeRecord<byte[]?, byte[]?>, CancellationToken, ValueTask> handle, HandlingOptions options)
{
    private readonly int _limitMs = Math.Min(options.AttemptMsMax, (int)(options.Consumer.PollIntervalMsMax * 0.8));

    /// <summary>From the token to the end. Without dead letters there is no place for the record, and its key waits for the handler.</summary>
    private readonly int _graceMs = options.DeadLetterTopic is null ? Timeout.Infinite : options.Consumer.PollIntervalMsMax / 10;

    /// <exception cref="TimeoutException">The handler threw when its time was over.</exception>
    /// <exception cref="AbandonedException">The handler still runs.</exception>
    public async ValueTask HandleAsync(ConsumeRecord<byte[]?, byte[]?> record, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(_limitMs);
        var token = limit.Token;

        // A handler may hang before its first await.
        var work = _graceMs == Timeout.Infinite ? handle(record, token).AsTask() : Task.Run(() => handle(record, token).AsTask(), CancellationToken.None);
        await work.WaitAsync(token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await work.WaitAsync(TimeSpan.FromMilliseconds(_graceMs), CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!work.IsCompleted)
        {
            throw new AbandonedException($"The handler has not ended within {_limitMs} ms, and does not heed its token.");
        }

        try
        {
            await work.ConfigureAwait(false);
        }
        catch (Exception error) when (token.IsCancellationRequested && !cancel.IsCancellationRequested && error is not (PostponeException or UnreadableException))
        {
            throw new TimeoutException($"The handler has not ended within {_limitMs} ms.", error);
        }
    }
}

/// <summary>A handler that nobody waits for any more. A further attempt would run beside it.</summary>
internal sealed class AbandonedException(string message) : TimeoutException(message);

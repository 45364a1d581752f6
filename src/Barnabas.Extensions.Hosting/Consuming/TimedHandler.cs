using Barnabas.Client;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Makes a failure of an attempt that takes too long. That has to be before <c>max.poll.interval.ms</c> is over: then the partition may be lost, and with
/// it the count of the record's attempts. Immutable.
/// </summary>
/// <param name="handle">The application's handler, of a record or a batch.</param>
/// <param name="options">The time limits.</param>
/// <param name="hangs">Called for a handler that ignores its token and has to be waited for.</param>
internal sealed class TimedHandler<T>(Func<T, CancellationToken, ValueTask> handle, HandlingOptions options, Action<T> hangs)
{
    private readonly int _limitMs = Math.Min(options.AttemptTimeoutMs, (int)(options.Consumer.MaxPollIntervalMs * 0.8));

    /// <summary>From the token to the end.</summary>
    private readonly TimeSpan _grace = TimeSpan.FromMilliseconds(options.Consumer.MaxPollIntervalMs / 10);

    /// <summary>Without dead letters there is no place for the record, and its key waits for the handler.</summary>
    private readonly bool _abandons = options.DeadLetterTopic is not null;

    /// <exception cref="TimeoutException">The handler threw when its time was over.</exception>
    /// <exception cref="AbandonedException">The handler still runs.</exception>
    public async ValueTask HandleAsync(T input, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(_limitMs);
        var token = limit.Token;

        // A handler may hang before its first await.
        var work = _abandons ? Task.Run(() => handle(input, token).AsTask(), CancellationToken.None) : handle(input, token).AsTask();
        await work.WaitAsync(token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await work.WaitAsync(_grace, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!work.IsCompleted && _abandons)
        {
            throw new AbandonedException($"The handler has not ended within {_limitMs} ms, and does not heed its token.");
        }

        if (!work.IsCompleted)
        {
            hangs(input);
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

using Barnabas.Client;
using Barnabas.Client.Connections;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Fails a handler attempt that takes too long. The attempt must fail before <c>max.poll.interval.ms</c> expires, because the consumer
/// could then lose the partition and the record's attempt count. Immutable.
/// </summary>
/// <param name="source">Returns the application's record or batch handler.</param>
/// <param name="options">The time limits.</param>
/// <param name="slots">The limit that this handler shares with those of other loops, or null.</param>
/// <param name="onHang">Called for a handler that ignores its token and must be awaited anyway.</param>
internal sealed class TimedHandler<T>(HandlerSource<T> source, HandlingOptions options, SemaphoreSlim? slots, Action<T> onHang)
{
    private readonly int _timeoutMs = Math.Min(options.AttemptTimeoutMs, (int)(options.Consumer.MaxPollIntervalMs * 0.8));

    /// <summary>The time that a handler has to return after its token is canceled.</summary>
    private readonly TimeSpan _grace = TimeSpan.FromMilliseconds(options.Consumer.MaxPollIntervalMs / 10);

    /// <summary>
    /// Whether a handler that ignores cancellation is abandoned. That requires a dead-letter topic for its record; otherwise, later records
    /// of the key wait for the handler.
    /// </summary>
    private readonly bool _abandons = options.DeadLetterTopic is not null;

    /// <exception cref="TimeoutException">The handler threw after its timeout.</exception>
    /// <exception cref="AbandonedException">The handler is still running.</exception>
    public async ValueTask HandleAsync(T input, CancellationToken cancellationToken)
    {
        var handle = await source(input, cancellationToken).ConfigureAwait(false);

        // A longer wait and the attempt together could exceed max.poll.interval.ms.
        if (slots is not null && !await slots.WaitAsync(_grace, cancellationToken).ConfigureAwait(false))
        {
            throw new PostponeException(TimeSpan.FromMilliseconds(1));
        }

        try
        {
            await AttemptAsync(handle, input, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            slots?.Release();
        }
    }

    private async ValueTask AttemptAsync(Func<T, CancellationToken, ValueTask> handle, T input, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(_timeoutMs), ClientPlatform.Current.Time);
        using var link = cancellationToken.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), timeout);
        var token = timeout.Token;

        // A handler can block before its first await, so it must not run on this thread.
        var work = _abandons ? Task.Run(() => handle(input, token).AsTask(), CancellationToken.None) : handle(input, token).AsTask();
        await work.WaitAsync(token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await work.WaitAsync(_grace, ClientPlatform.Current.Time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!work.IsCompleted && _abandons)
        {
            throw new AbandonedException($"The handler did not finish within {_timeoutMs} ms, and ignores its cancellation token.");
        }

        if (!work.IsCompleted)
        {
            onHang(input);
        }

        try
        {
            await work.ConfigureAwait(false);
        }
        catch (Exception error)
            when (token.IsCancellationRequested
                && !cancellationToken.IsCancellationRequested
                && error is not (PostponeException or UnreadableException)
            )
        {
            throw new TimeoutException($"The handler did not finish within {_timeoutMs} ms.", error);
        }
    }
}

/// <summary>A handler is still running and is no longer awaited. Another attempt would run concurrently with it.</summary>
internal sealed class AbandonedException(string message) : TimeoutException(message);

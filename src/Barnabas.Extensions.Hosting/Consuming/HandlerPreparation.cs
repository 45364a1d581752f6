using Barnabas.Client;
using Barnabas.Client.Connections;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Prepares the deserializers for a record or a batch, and returns the handler that uses them.</summary>
internal delegate ValueTask<Func<T, CancellationToken, ValueTask>> HandlerSource<T>(T input, CancellationToken cancellationToken);

/// <summary>
/// Runs the preparation of deserializers before a handler's attempt and its timeout begin. A failed preparation postpones the records, so
/// it never counts as an attempt or forwards a record. Safe on any thread.
/// </summary>
internal sealed class HandlerPreparation(HandlingOptions options, ConsumerHealth health, ILogger logger, CancellationToken stopping)
{
    private const int MaxDelayMs = 1000,
        WarningIntervalMs = 30_000;

    /// <summary>The part of <c>max.poll.interval.ms</c> that the attempt and its grace period leave.</summary>
    private readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(Math.Max(1, options.Consumer.MaxPollIntervalMs / 10));

    private readonly TimeSpan _delay = TimeSpan.FromMilliseconds(Math.Clamp(options.MaxRetryDelayMs, 1, MaxDelayMs));
    private long _nextWarningMs;

    /// <summary>Returns a source that fails only with a <see cref="PostponeException"/>.</summary>
    /// <param name="source">The source, whose exceptions say nothing about the records.</param>
    /// <param name="getFirst">Returns the record that reports name.</param>
    public HandlerSource<T> Guard<T>(HandlerSource<T> source, Func<T, RawRecord> getFirst)
    {
        // The lookups of a batch can outlast the timeout. Its next call continues them, because starting again would never succeed.
        Tuple<T, Task<Func<T, CancellationToken, ValueTask>>>? unfinished = null;
        return async (input, cancellationToken) =>
        {
            Task<Func<T, CancellationToken, ValueTask>>? running = null;
            try
            {
                var earlier = unfinished is null ? null : Interlocked.Exchange(ref unfinished, null);
                var preparation = earlier?.Item1?.Equals(input) == true ? new(earlier.Item2) : source(input, cancellationToken);
                if (preparation.IsCompletedSuccessfully)
                {
                    return preparation.Result;
                }

                running = preparation.AsTask();
                return await running.WaitAsync(_timeout, ClientPlatform.Current.Time, stopping).ConfigureAwait(false);
            }
            catch (Exception error)
            {
                if (running is { IsFaulted: false, IsCanceled: false })
                {
                    unfinished = new(input, running);
                }

                if (!stopping.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
                {
                    Report(getFirst(input), error);
                }

                throw new PostponeException(_delay);
            }
        };
    }

    private void Report(RawRecord record, Exception error)
    {
        health.ReportStuck(record, $"it cannot be deserialized yet: {error.Message}");

        // An outage affects every waiting key, and one warning is enough.
        var (nowMs, dueMs) = (ClientPlatform.NowMs, Volatile.Read(ref _nextWarningMs));
        if (nowMs >= dueMs && Interlocked.CompareExchange(ref _nextWarningMs, nowMs + WarningIntervalMs, dueMs) == dueMs)
        {
            Log.NotPrepared(logger, record.Partition.ToString(), record.Offset, error);
        }
    }
}

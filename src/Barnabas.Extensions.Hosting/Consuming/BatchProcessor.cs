using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Passes batches to a handler, one at a time. A failed batch is retried as a whole. If its attempts are exhausted and a retry or
/// dead-letter topic exists, it is bisected to find the failing records. Immutable.
/// </summary>
internal sealed class BatchProcessor(TimedHandler<RawRecord[]> handler, HandlingOptions options, FailurePolicy policy, WorkGate gate)
{
    /// <summary>How often, while waiting for a retry, the processor checks whether a partition of the batch is being revoked.</summary>
    private readonly int _checkMs = Math.Clamp(options.Consumer.MaxPollIntervalMs / 10, 1, 100);

    /// <summary>Reads until the consumer is disposed or fails.</summary>
    public async Task RunAsync(Consumer<byte[]?, byte[]?> consumer, CancellationToken cancellationToken)
    {
        while (!gate.IsClosed)
        {
            var batches = consumer.ReadBatchesAsync(options.MaxBatchSize, options.MaxBatchWait, cancellationToken);
            await foreach (var batch in batches.ConfigureAwait(false))
            {
                // Leaving the loop keeps the batch uncommitted, so the partitions that this consumer still owns are read again.
                if (!await TryProcessAsync(consumer, [.. batch], 0, cancellationToken).ConfigureAwait(false))
                {
                    break;
                }
            }
        }
    }

    private static bool IsRevoked(RawRecord[] records) => Array.Exists(records, record => record.Run.State >= RunState.Revoking);

    /// <summary>Returns false if the host stops or a partition is revoked before all records are handled or forwarded.</summary>
    private async Task<bool> TryProcessAsync(
        Consumer<byte[]?, byte[]?> consumer,
        RawRecord[] records,
        int failures,
        CancellationToken cancellationToken
    )
    {
        while (gate.TryEnter())
        {
            TimeSpan? delay;
            try
            {
                consumer.Core.LastReadMs = ClientPlatform.NowMs;
                await handler.HandleAsync(records, cancellationToken).ConfigureAwait(false);
                return true;
            }
            catch (PostponeException postponed)
            {
                delay = postponed.Delay;
            }
            catch (Exception error) when (!cancellationToken.IsCancellationRequested)
            {
                failures++;
                if (
                    records.Length == 1
                    && await policy.TryForwardAsync(records[0], error, failures, cancellationToken).ConfigureAwait(false)
                )
                {
                    return true;
                }

                delay =
                    records.Length > 1 && policy.FindNextTopic(error, failures) is not null
                        ? null
                        : policy.BackOff(records[0], records.Length, error, failures);

                // An unreadable record does not count as a failed attempt for the other records.
                failures -= delay is null && error is UnreadableException ? 1 : 0;
            }
            finally
            {
                gate.Leave();
            }

            if (delay is null)
            {
                var half = records.Length / 2;
                return await TryProcessAsync(consumer, records[..half], failures, cancellationToken).ConfigureAwait(false)
                    && await TryProcessAsync(consumer, records[half..], failures, cancellationToken).ConfigureAwait(false);
            }

            if (!await TryWaitAsync(consumer, records, delay.Value, cancellationToken).ConfigureAwait(false))
            {
                break;
            }
        }

        return false;
    }

    private async Task<bool> TryWaitAsync(
        Consumer<byte[]?, byte[]?> consumer,
        RawRecord[] records,
        TimeSpan delay,
        CancellationToken cancellationToken
    )
    {
        var dueMs = ClientPlatform.NowMs + (long)delay.TotalMilliseconds;
        while (!gate.IsClosed && !IsRevoked(records))
        {
            // Waiting for a retry must not count against max.poll.interval.ms, or the consumer would leave its group.
            var nowMs = consumer.Core.LastReadMs = ClientPlatform.NowMs;
            if (nowMs >= dueMs)
            {
                return true;
            }

            await ClientPlatform.DelayAsync((int)Math.Min(dueMs - nowMs, _checkMs), cancellationToken).ConfigureAwait(false);
        }

        return false;
    }
}

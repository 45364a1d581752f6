using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Passes batches to a handler, one at a time. A failed batch is retried as a whole until its attempts are exhausted. It is then bisected
/// to forward the failing records. If they cannot be forwarded, only their partitions wait. Owned by the task that runs it.
/// </summary>
internal sealed class BatchProcessor(TimedHandler<RawRecord[]> handler, HandlingOptions options, FailurePolicy policy)
{
    /// <summary>How often, while waiting for a retry, the processor checks whether a partition of the batch is being revoked.</summary>
    private readonly int _checkMs = Math.Clamp(options.Consumer.MaxPollIntervalMs / 10, 1, 100);

    /// <summary>For each run, the first record of the current batch that is read again, and the delay before that.</summary>
    private readonly Dictionary<PartitionRun, (RawRecord First, TimeSpan Delay)> _unfinished = [];

    /// <summary>The partitions whose records up to an offset have exhausted their attempts, and are handled in separate batches.</summary>
    private readonly Dictionary<TopicPartition, (long LastOffset, int Failures)> _failing = [];

    /// <inheritdoc cref="Processor"/>
    public async Task RunAsync(Consumer<byte[]?, byte[]?> consumer, CancellationToken stopping, CancellationToken abort)
    {
        var context = new Context(consumer.Core, stopping, abort);
        await foreach (var batch in consumer.ReadBatchesAsync(options.MaxBatchSize, options.MaxBatchWait, stopping).ConfigureAwait(false))
        {
            _unfinished.Clear();
            foreach (var (records, failures) in SeparateFailing([.. batch]))
            {
                await ProcessAsync(context, records, failures).ConfigureAwait(false);
            }

            if (_unfinished.Count > 0)
            {
                await RewindUnfinishedAsync(consumer.Core).ConfigureAwait(false);
            }
        }
    }

    private static IEnumerable<RawRecord[]> SplitByPartition(RawRecord[] records) =>
        records.GroupBy(record => record.Partition).Select(partition => partition.ToArray());

    private List<(RawRecord[] Records, int Failures)> SeparateFailing(RawRecord[] records)
    {
        List<(RawRecord[] Records, int Failures)> parts = [];
        foreach (var part in _failing.Count == 0 ? [] : SplitByPartition(records))
        {
            if (_failing.TryGetValue(part[0].Partition, out var failing) && part[0].Offset <= failing.LastOffset)
            {
                parts.Add((part, failing.Failures));
                records = Array.FindAll(records, record => record.Partition != part[0].Partition);
            }
            else
            {
                _failing.Remove(part[0].Partition);
            }
        }

        parts.Insert(0, (records, 0));
        return parts;
    }

    /// <summary>Handles or forwards the records, or adds them to the unfinished ones.</summary>
    private async Task ProcessAsync(Context context, RawRecord[] records, int failures)
    {
        records = _unfinished.Count == 0 ? records : Array.FindAll(records, record => !_unfinished.ContainsKey(record.Run));
        for (TimeSpan? delay = null; records.Length > 0; )
        {
            if (!await TryWaitAsync(context, records, delay).ConfigureAwait(false))
            {
                Array.ForEach(records, record => _unfinished.TryAdd(record.Run, (record, TimeSpan.Zero)));
                return;
            }

            try
            {
                await handler.HandleAsync(records, context.Abort).ConfigureAwait(false);
                return;
            }
            catch (PostponeException postponed)
            {
                delay = postponed.Delay;
            }
            catch (Exception error) when (!context.Abort.IsCancellationRequested)
            {
                delay = await OnFailureAsync(context, records, error, ++failures).ConfigureAwait(false);
                if (delay is null)
                {
                    return;
                }
            }
        }
    }

    /// <summary>Returns the delay before the same records are retried, or null if nothing remains to be done for them.</summary>
    private async Task<TimeSpan?> OnFailureAsync(Context context, RawRecord[] records, Exception error, int failures)
    {
        if (records is [var single] && await policy.TryForwardAsync(single, error, failures, context.Abort).ConfigureAwait(false))
        {
            return null;
        }

        var isExhausted = failures >= options.MaxAttempts;
        RawRecord[][] parts =
            records.Length > 1 && policy.FindNextTopic(error, failures) is not null
                ? [records[..(records.Length / 2)], records[(records.Length / 2)..]]
            : isExhausted ? [.. SplitByPartition(records)]
            : [records];
        if (parts.Length > 1)
        {
            foreach (var part in parts)
            {
                // A permanent failure does not count as a failed attempt for the other records.
                await ProcessAsync(context, part, failures - (policy.IsPermanent(error) ? 1 : 0)).ConfigureAwait(false);
            }

            return null;
        }

        var delay = policy.BackOff(records[0], records.Length, error, failures);
        if (!isExhausted)
        {
            return delay;
        }

        _failing[records[0].Partition] = (records[^1].Offset, failures);
        _unfinished[records[0].Run] = (records[0], delay);
        return null;
    }

    /// <summary>Returns false if the host stops, or if a partition is revoked before a retry.</summary>
    private async ValueTask<bool> TryWaitAsync(Context context, RawRecord[] records, TimeSpan? retryDelay)
    {
        var dueMs = ClientPlatform.NowMs + (long)(retryDelay?.TotalMilliseconds ?? 0);
        while (
            !context.Stopping.IsCancellationRequested
            && (retryDelay is null || !Array.Exists(records, record => record.Run.State >= RunState.Revoking))
        )
        {
            // Waiting for a retry must not count against max.poll.interval.ms, or the consumer would leave its group.
            var nowMs = context.Core.LastReadMs = ClientPlatform.NowMs;
            if (nowMs >= dueMs)
            {
                return true;
            }

            await ClientPlatform.DelayAsync(Math.Min(dueMs - nowMs, _checkMs), context.Abort).ConfigureAwait(false);
        }

        return false;
    }

    /// <summary>Completes the batch up to its unfinished records, and reads those again.</summary>
    private Task<bool> RewindUnfinishedAsync(ConsumerCore core) =>
        core.CallAsync(() =>
        {
            foreach (var (run, (first, _)) in _unfinished)
            {
                core.Batch.Advance(run, first.Offset, first.LeaderEpoch);
            }

            core.Batch.Complete();
            foreach (var (run, (_, delay)) in _unfinished)
            {
                core.Rewind(run, (long)delay.TotalMilliseconds);
            }

            return true;
        });

    private sealed record Context(ConsumerCore Core, CancellationToken Stopping, CancellationToken Abort);
}

using System.Runtime.ExceptionServices;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Client.Telemetry;

namespace Barnabas.Client.Consuming;

/// <summary>
/// Reads records and dispatches them to concurrent handlers, keeping the order of each key. Owned by the task that runs it.
/// </summary>
internal sealed class RecordDispatcher<TKey, TValue>(
    ConsumerCore core,
    OffsetTrackers trackers,
    Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
    Func<ConsumeRecord<TKey, TValue>, Exception, int, ValueTask<TimeSpan?>> failed,
    int concurrency
)
{
    private const int MaxReadyPerWorker = 16,
        MaxPendingRecords = 1 << 20,
        MaxCheckIntervalMs = 500;

    private readonly LaneScheduler<TKey, TValue> _lanes = new(concurrency * MaxReadyPerWorker, core.Settings.MaxBufferedBytes / 4);
    private ExceptionDispatchInfo? _failure;

    /// <summary>Reads records and dispatches them until reading ends or a handler fails, then waits for the running handlers.</summary>
    /// <param name="reader">The read loop. It must observe <paramref name="stop"/>, because a handler can fail while no records
    /// arrive.</param>
    /// <param name="stop">Stops the read loop and the handlers.</param>
    public async Task RunAsync(ReadLoop<TKey, TValue> reader, CancellationTokenSource stop)
    {
        using var drop = CancellationTokenSource.CreateLinkedTokenSource(stop.Token);
        HandlerWatchdog[] watchdogs = [.. Enumerable.Range(0, concurrency).Select(_ => new HandlerWatchdog(core.OnWarning, stop.Token))];
        var workers = Task.WhenAll(
            watchdogs.Select(watchdog => Task.Run(() => WorkAsync(watchdog, stop, drop.Token), CancellationToken.None))
        );
        core.Loop.Post(new ActionTask(() => CheckHandlers(watchdogs, workers)));
        var isBeforeUnreadable = false;
        try
        {
            while (_failure is null && await reader.MoveNextAsync().ConfigureAwait(false))
            {
                var record = reader.Current;
                var offsets = trackers.GetOrAdd(record.Run);
                offsets.Add(record.Offset, record.LeaderEpoch);
                var isByPartition = concurrency == 1 || core.Settings.HandlerOrder == HandlerOrder.Partition;
                _lanes.Add(new LaneRecord<TKey, TValue>(record, reader.Bytes, offsets), isByPartition ? 0 : reader.KeyHash);
                await _lanes
                    .WaitForCapacityAsync(offsets, MaxPendingRecords, () => core.LastReadMs = ClientPlatform.NowMs, stop.Token)
                    .ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (_failure is not null)
        {
            // The handler's exception is rethrown below.
        }
        catch (RecordException)
        {
            // The caller may seek past the unreadable record, so all earlier records must be processed first.
            isBeforeUnreadable = true;
            throw;
        }
        finally
        {
            if (!isBeforeUnreadable)
            {
                await drop.CancelAsync().ConfigureAwait(false);
            }

            _lanes.Complete();
            await workers.ConfigureAwait(false);
            Array.ForEach(watchdogs, watchdog => watchdog.Dispose());
            core.Loop.Post(
                new ActionTask(() =>
                {
                    foreach (var run in trackers.Unfinished)
                    {
                        core.Rewind(run);
                    }
                })
            );
        }

        _failure?.Throw();
    }

    /// <summary>
    /// Checks the handlers periodically, on the client's loop. The poll interval cannot detect a hung handler, because reading continues.
    /// </summary>
    private void CheckHandlers(HandlerWatchdog[] watchdogs, Task workers)
    {
        var timeoutMs = core.Settings.MaxPollIntervalMs;
        foreach (var watchdog in watchdogs)
        {
            watchdog.Check(core.Group is null ? long.MaxValue : timeoutMs);
        }

        if (!workers.IsCompleted)
        {
            new LoopTimer(core.Loop, () => CheckHandlers(watchdogs, workers)).Set(Math.Clamp(timeoutMs / 10, 1, MaxCheckIntervalMs));
        }
    }

    private async Task WorkAsync(HandlerWatchdog watchdog, CancellationTokenSource stop, CancellationToken drop)
    {
        await foreach (var lane in _lanes.Ready.ConfigureAwait(false))
        {
            // A record that has not started is left to the partition's next owner, or to the next read loop.
            var record = lane.Head.Record;
            if (stop.IsCancellationRequested || !record.Run.TryBeginWork())
            {
                // TryBeginWork briefly counted this record as active work, so a revocation may be waiting for it.
                if (record.Run.State == RunState.Revoking)
                {
                    core.OnHandlerFinished();
                }

                _lanes.Advance(lane);
                continue;
            }

            TimeSpan? retryDelay = null;
            try
            {
                retryDelay = await InvokeHandlerAsync(lane, record, watchdog, stop.Token).ConfigureAwait(false);
                if (retryDelay is null)
                {
                    lane.Head.Offsets.Complete(record.Offset);
                }
            }
            catch (Exception error)
            {
                Interlocked.CompareExchange(ref _failure, ExceptionDispatchInfo.Capture(error), null);
                await stop.CancelAsync().ConfigureAwait(false);
            }

            if (record.Run.EndWork())
            {
                core.OnHandlerFinished();
            }

            if (retryDelay is { } delay)
            {
                _ = _lanes.BackOffAsync(lane, delay, drop);
            }
            else
            {
                _lanes.Advance(lane);
            }
        }
    }

    /// <summary>Runs the handler once. Returns null if the record is processed, or the delay before a retry.</summary>
    private async ValueTask<TimeSpan?> InvokeHandlerAsync(
        Lane<TKey, TValue> lane,
        ConsumeRecord<TKey, TValue> record,
        HandlerWatchdog watchdog,
        CancellationToken stop
    )
    {
        var span = ProcessSpan.Begin(record, core.Settings.Member?.GroupId, core.ClientId);
        var cancellationToken = watchdog.Begin(record.Run, record.Offset);
        try
        {
            try
            {
                await handle(record, cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                watchdog.End();
            }

            span.End(null);
            return null;
        }
        catch (PostponeException postponed) when (!stop.IsCancellationRequested)
        {
            // Like a failed attempt, this counts as a read. Many postponed keys can keep the queue full, although no handler is stuck.
            core.LastReadMs = ClientPlatform.NowMs;
            span.Discard();
            return postponed.Delay;
        }
        catch (Exception error)
        {
            span.End(error);
            if (stop.IsCancellationRequested)
            {
                throw;
            }

            // The handler was canceled, so retry without counting a failure. Any exception type is accepted, because libraries report
            // cancellation with their own exceptions.
            if (cancellationToken.IsCancellationRequested)
            {
                return TimeSpan.Zero;
            }

            // Count a failed attempt as a read for max.poll.interval.ms, although it frees no capacity. Leaving the group would reset the
            // failure counts.
            core.LastReadMs = ClientPlatform.NowMs;
            return await failed(record, error, ++lane.Failures).ConfigureAwait(false);
        }
    }
}

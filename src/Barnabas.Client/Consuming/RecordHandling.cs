using System.Runtime.ExceptionServices;
using Barnabas.Base.Loops;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Client.Telemetry;

namespace Barnabas.Client.Consuming;

/// <summary>
/// Reads records and dispatches them to concurrent handlers, keeping the order of each key. Owned by the task that runs it.
/// </summary>
internal sealed class RecordHandling<TKey, TValue>(
    ConsumerCore core, OpenRuns open, Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
    Func<ConsumeRecord<TKey, TValue>, Exception, int, ValueTask<TimeSpan?>> failed, int concurrency)
{
    private const int ReadyMax = 16, OpenMax = 1 << 20, LookMsMax = 500;

    private readonly Lanes<TKey, TValue> _lanes = new(concurrency * ReadyMax, core.Settings.BufferedBytesMax / 4);
    private ExceptionDispatchInfo? _failure;

    /// <summary>Dispatches records until reading ends or a handler fails, then waits for the running handlers.</summary>
    /// <param name="reading">The reader. It must observe <paramref name="stop"/>, because a handler can fail while no records
    /// arrive.</param>
    /// <param name="stop">Stops the reader and the handlers.</param>
    public async Task RunAsync(RecordReading<TKey, TValue> reading, CancellationTokenSource stop)
    {
        using var drop = CancellationTokenSource.CreateLinkedTokenSource(stop.Token);
        HandlerWatch[] watches = [.. Enumerable.Range(0, concurrency).Select(_ => new HandlerWatch(core.OnWarning, stop.Token))];
        var workers = Task.WhenAll(watches.Select(watch => Task.Run(() => WorkAsync(watch, stop, drop.Token), CancellationToken.None)));
        core.Loop.Post(new ActionTask(() => Watch(watches, workers)));
        var isBeforeUnreadable = false;
        try
        {
            while (_failure is null && await reading.MoveNextAsync().ConfigureAwait(false))
            {
                var record = reading.Current;
                var offsets = open.Find(record.Run);
                offsets.Open(record.Offset, record.LeaderEpoch);
                _lanes.Add(new LaneRecord<TKey, TValue>(record, reading.Bytes, offsets), reading.KeyHash);
                await _lanes.WaitForRoomAsync(offsets, OpenMax, () => core.AskedMs = Environment.TickCount64, stop.Token).ConfigureAwait(false);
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
            Array.ForEach(watches, watch => watch.Dispose());
            core.Loop.Post(new ActionTask(() =>
            {
                foreach (var run in open.Unfinished)
                {
                    core.Rewind(run);
                }
            }));
        }

        _failure?.Throw();
    }

    /// <summary>
    /// Checks the handlers periodically, on the client's loop. The poll interval cannot detect a hung handler, because reading continues.
    /// </summary>
    private void Watch(HandlerWatch[] watches, Task workers)
    {
        var limitMs = core.Settings.MaxPollIntervalMs;
        foreach (var watch in watches)
        {
            watch.Look(core.Group is null ? long.MaxValue : limitMs);
        }

        if (!workers.IsCompleted)
        {
            new LoopTimer(core.Loop, () => Watch(watches, workers)).Set(Math.Clamp(limitMs / 10, 1, LookMsMax));
        }
    }

    private async Task WorkAsync(HandlerWatch watch, CancellationTokenSource stop, CancellationToken drop)
    {
        await foreach (var lane in _lanes.Due.ConfigureAwait(false))
        {
            // A record that has not started is left to the partition's next owner, or to the next read loop.
            var record = lane.First.Record;
            if (stop.IsCancellationRequested || !record.Run.TryBeginWork())
            {
                // The failed attempt counted as work for a moment, and a revocation may have seen that.
                if (record.Run.State == RunState.Leaving)
                {
                    core.EndedWork();
                }

                _lanes.Pass(lane);
                continue;
            }

            TimeSpan? rest = null;
            try
            {
                rest = await TryAsync(lane, record, watch, stop.Token).ConfigureAwait(false);
                if (rest is null)
                {
                    lane.First.Offsets.Close(record.Offset);
                }
            }
            catch (Exception error)
            {
                Interlocked.CompareExchange(ref _failure, ExceptionDispatchInfo.Capture(error), null);
                await stop.CancelAsync().ConfigureAwait(false);
            }

            if (record.Run.EndWork())
            {
                core.EndedWork();
            }

            if (rest is { } some)
            {
                _ = _lanes.RestAsync(lane, some, drop);
            }
            else
            {
                _lanes.Pass(lane);
            }
        }
    }

    /// <summary>Runs the handler once. Returns null if the record is processed, or the delay before a retry.</summary>
    private async ValueTask<TimeSpan?> TryAsync(Lane<TKey, TValue> lane, ConsumeRecord<TKey, TValue> record, HandlerWatch watch, CancellationToken stop)
    {
        var span = ProcessSpan.Begin(record, core.Settings.Member?.GroupId, core.ClientId);
        var cancel = watch.Begin(record.Run, record.Offset);
        try
        {
            try
            {
                await handle(record, cancel).ConfigureAwait(false);
            }
            finally
            {
                watch.End();
            }

            span.End(null);
            return null;
        }
        catch (PostponeException postponed) when (!stop.IsCancellationRequested)
        {
            span.Drop();
            return postponed.Delay;
        }
        catch (Exception error)
        {
            span.End(error);
            if (stop.IsCancellationRequested)
            {
                throw;
            }

            // Accept any exception type, because libraries report cancellation with their own exceptions.
            if (cancel.IsCancellationRequested)
            {
                return TimeSpan.Zero;
            }

            // A failing handler is making progress, although it frees no capacity. Leaving the group would reset the failure counts.
            core.AskedMs = Environment.TickCount64;
            return await failed(record, error, ++lane.Failures).ConfigureAwait(false);
        }
    }
}

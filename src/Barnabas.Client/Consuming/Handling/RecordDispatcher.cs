using System.Runtime.ExceptionServices;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Telemetry;

namespace Barnabas.Client.Consuming.Handling;

/// <summary>
/// Passes the records of a read loop to a scheduler, and runs the handlers that it starts. Owned by the task that runs it.
/// </summary>
internal sealed class RecordDispatcher<TKey, TValue>(
    ConsumerCore core,
    HandlerScheduler scheduler,
    Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
    Func<ConsumeRecord<TKey, TValue>, Exception, int, ValueTask<TimeSpan?>> failed,
    int concurrency
)
{
    private const int MaxCheckIntervalMs = 500;

    private static readonly TimeSpan ErrorDelay = TimeSpan.FromSeconds(1);

    private ExceptionDispatchInfo? _failure;

    /// <summary>
    /// Whether a worker continues with other records while the failure policy waits, as for an unavailable dead-letter topic. The policy
    /// then runs concurrently with the handlers.
    /// </summary>
    public bool DetachesFailures { get; init; }

    /// <summary>Dispatches records until reading ends or a handler fails, then waits for the running handlers.</summary>
    /// <param name="reader">The read loop. It must observe <paramref name="abort"/>, because a handler can fail while no records
    /// arrive.</param>
    /// <param name="abort">Stops the read loop and the handlers.</param>
    public async Task RunAsync(ReadLoop<TKey, TValue> reader, CancellationTokenSource abort)
    {
        using var aborting = abort.Token.UnsafeRegister(_ => scheduler.Drain(deadlineMs: 0), null);
        HandlerWatchdog[] watchdogs = [.. Enumerable.Range(0, concurrency).Select(_ => new HandlerWatchdog(core.OnWarning, abort.Token))];
        var workers = Task.WhenAll(watchdogs.Select(watchdog => Task.Run(() => WorkAsync(watchdog, abort), CancellationToken.None)));
        core.Loop.Post(
            new ActionTask(() =>
            {
                core.Handlers = scheduler;
                CheckHandlers(watchdogs, workers);
            })
        );
        try
        {
            await ReadAsync(reader).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_failure is not null)
        {
            // The handler's exception is rethrown below.
        }
        finally
        {
            // An error that ends every loop, such as a denied topic, must not keep the other partitions from advancing. The handlers
            // therefore continue briefly before the error is reported.
            scheduler.Drain(long.MaxValue, includesAdmitted: true);
            await reader.StopAsync().ConfigureAwait(false);
            await workers.WaitAsync(ErrorDelay, ClientPlatform.Current.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            scheduler.Drain(long.MaxValue);
            await workers.ConfigureAwait(false);
            Array.ForEach(watchdogs, watchdog => watchdog.Dispose());
            var unfinished = scheduler.FindUnfinished();
            core.Loop.Post(
                new ActionTask(() =>
                {
                    core.Handlers = null;
                    Array.ForEach(unfinished, each => core.Rewind(each.Run));
                })
            );
        }

        _failure?.Throw();
    }

    private async Task ReadAsync(ReadLoop<TKey, TValue> reader)
    {
        var isByKey = concurrency > 1 && core.Settings.HandlerOrder == HandlerOrder.Key;
        while (true)
        {
            try
            {
                while (await reader.MoveNextAsync().ConfigureAwait(false))
                {
                    // A record without a key gets a lane that no hash has.
                    var lane = isByKey ? reader.KeyHash ?? ~reader.Current.Offset : 0;
                    scheduler.Add(new QueuedRecord<TKey, TValue>(reader.Current, lane, reader.EncodedBytes));
                }

                return;
            }
            catch (RecordException unreadable)
            {
                // The caller may seek past the unreadable record, so the earlier records of its partition must be processed first.
                if (!scheduler.TryDeferUnreadable(unreadable.Partition))
                {
                    throw;
                }
            }
        }
    }

    /// <summary>
    /// Checks the handlers periodically, on the client's loop. The poll interval cannot detect a hung handler, because reading continues.
    /// </summary>
    private void CheckHandlers(HandlerWatchdog[] watchdogs, Task workers)
    {
        if (workers.IsCompleted)
        {
            return;
        }

        var timeoutMs = core.Settings.MaxPollIntervalMs;
        foreach (var watchdog in watchdogs)
        {
            watchdog.Check(core.Group is null ? long.MaxValue : timeoutMs);
        }

        // The read loop requests nothing while it waits, although handlers may have become idle, or fetching may have stalled.
        if (core.Buffer.HasWaiter)
        {
            core.OnDemand();
        }

        new LoopTimer(core.Loop, () => CheckHandlers(watchdogs, workers)).Set(Math.Clamp(timeoutMs / 10, 1, MaxCheckIntervalMs));
    }

    private async Task WorkAsync(HandlerWatchdog watchdog, CancellationTokenSource abort)
    {
        await foreach (var first in scheduler.Started.ConfigureAwait(false))
        {
            for (var queued = first; queued is not null; )
            {
                // A record that is not processed is left to the partition's next owner, or to the next read loop.
                var outcome = new ValueTask<TimeSpan?>(TimeSpan.MaxValue);
                try
                {
                    if (!abort.IsCancellationRequested && !queued.Run.IsInvalid)
                    {
                        outcome = await InvokeHandlerAsync((QueuedRecord<TKey, TValue>)queued, watchdog, abort.Token).ConfigureAwait(false);
                    }
                }
                catch (Exception error)
                {
                    outcome = ValueTask.FromException<TimeSpan?>(error);
                }

                if (DetachesFailures && !outcome.IsCompleted)
                {
                    scheduler.Detach(queued);
                    _ = FinishAsync(queued, outcome, abort).AsTask();
                    break;
                }

                queued = await FinishAsync(queued, outcome, abort).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Ends an attempt once its outcome is known, and returns the worker's next record.</summary>
    private async ValueTask<QueuedRecord?> FinishAsync(QueuedRecord queued, ValueTask<TimeSpan?> outcome, CancellationTokenSource abort)
    {
        TimeSpan? retryDelay = TimeSpan.MaxValue;
        try
        {
            retryDelay = await outcome.ConfigureAwait(false);
        }
        catch (Exception error)
        {
            Interlocked.CompareExchange(ref _failure, ExceptionDispatchInfo.Capture(error), null);
            await abort.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return scheduler.Finish(queued, retryDelay);
    }

    /// <summary>
    /// Runs the handler once, and starts the failure policy if it throws. The outcome is null if the record is processed, or the delay
    /// before a retry.
    /// </summary>
    private async ValueTask<ValueTask<TimeSpan?>> InvokeHandlerAsync(
        QueuedRecord<TKey, TValue> queued,
        HandlerWatchdog watchdog,
        CancellationToken abort
    )
    {
        var record = queued.Record;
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
            return new ValueTask<TimeSpan?>(result: null);
        }
        catch (PostponeException postponed) when (!abort.IsCancellationRequested)
        {
            span.Discard();
            return new ValueTask<TimeSpan?>(postponed.Delay);
        }
        catch (Exception error)
        {
            span.End(error);
            if (abort.IsCancellationRequested)
            {
                throw;
            }

            // The handler was canceled, so retry without counting a failure. Any exception type is accepted, because libraries report
            // cancellation with their own exceptions.
            if (cancellationToken.IsCancellationRequested)
            {
                return new ValueTask<TimeSpan?>(TimeSpan.Zero);
            }

            // The policy may take long to forward the record, so it gets a whole max.poll.interval.ms.
            scheduler.LastAttemptMs = ClientPlatform.NowMs;
            return failed(record, error, ++queued.Failures);
        }
    }
}

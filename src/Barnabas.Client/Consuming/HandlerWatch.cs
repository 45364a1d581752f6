using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>
/// Monitors the handler calls of one worker. It warns about a slow record, and cancels the handler at the time limit or when its partition
/// is lost. Safe on any thread: the worker and the client's loop share it.
/// </summary>
/// <param name="notice">Receives warnings about slow records.</param>
/// <param name="stop">Cancels every handler.</param>
internal sealed class HandlerWatch(Action<string> notice, CancellationToken stop) : IDisposable
{
    private readonly Lock _lock = new();
    private CancellationTokenSource _cancel = CancellationTokenSource.CreateLinkedTokenSource(stop);
    private (PartitionRun Run, long Offset, long BegunMs)? _work;
    private bool _hasWarned;

    /// <summary>Starts timing a handler call, and returns its cancellation token.</summary>
    public CancellationToken Begin(PartitionRun run, long offset)
    {
        lock (_lock)
        {
            // The source is reused until it is canceled, to avoid an allocation per record.
            if (_cancel.IsCancellationRequested)
            {
                _cancel.Dispose();
                _cancel = CancellationTokenSource.CreateLinkedTokenSource(stop);
            }

            (_work, _hasWarned) = ((run, offset, Environment.TickCount64), false);
            return _cancel.Token;
        }
    }

    /// <summary>Stops timing, after the handler has returned or thrown.</summary>
    public void End()
    {
        lock (_lock)
        {
            _work = null;
        }
    }

    /// <summary>Warns about or cancels the running handler, if that is due.</summary>
    public void Look(long limitMs)
    {
        lock (_lock)
        {
            if (_work is not var (run, offset, begunMs) || _cancel.IsCancellationRequested)
            {
                return;
            }

            var tookMs = Environment.TickCount64 - begunMs;
            if (tookMs >= limitMs / 2 && !_hasWarned)
            {
                _hasWarned = true;
                notice($"{run.At} at offset {offset}: the handler has been running for {tookMs} ms, and is canceled at {limitMs} ms");
            }

            if (tookMs >= limitMs)
            {
                notice($"{run.At} at offset {offset}: the handler was canceled after {tookMs} ms. Do less work per record, or raise max.poll.interval.ms");
            }

            if (tookMs >= limitMs || run.IsLost)
            {
                // Cancellation callbacks are application code, which must not run on the client's loop.
                _ = _cancel.CancelAsync();
            }
        }
    }

    /// <summary>Releases the token source. No handler may be running.</summary>
    public void Dispose() => _cancel.Dispose();
}

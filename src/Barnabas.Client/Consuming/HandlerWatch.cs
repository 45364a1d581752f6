using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>
/// Watches the handlers that one worker calls: names the record of a slow one, and cancels it at the limit or when its partition is lost. Shared by
/// that worker and the client's loop, which looks.
/// </summary>
/// <param name="notice">Hears of slow records.</param>
/// <param name="stop">Cancels every handler.</param>
internal sealed class HandlerWatch(Action<string> notice, CancellationToken stop) : IDisposable
{
    private readonly Lock _lock = new();
    private CancellationTokenSource _cancel = CancellationTokenSource.CreateLinkedTokenSource(stop);
    private (PartitionRun Run, long Offset, long BegunMs)? _work;
    private bool _hasWarned;

    /// <summary>A handler is about to be called, with the token that this returns.</summary>
    public CancellationToken Begin(PartitionRun run, long offset)
    {
        lock (_lock)
        {
            // One source serves until it fires, so that a record allocates none.
            if (_cancel.IsCancellationRequested)
            {
                _cancel.Dispose();
                _cancel = CancellationTokenSource.CreateLinkedTokenSource(stop);
            }

            (_work, _hasWarned) = ((run, offset, Environment.TickCount64), false);
            return _cancel.Token;
        }
    }

    /// <summary>The handler has returned or thrown.</summary>
    public void End()
    {
        lock (_lock)
        {
            _work = null;
        }
    }

    /// <summary>Does what is due for the handler that runs, if one does.</summary>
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
                notice($"{run.At} at offset {offset}: a record is handled for {tookMs} ms now; at {limitMs} ms its handler is cancelled");
            }

            if (tookMs >= limitMs)
            {
                notice($"{run.At} at offset {offset}: the handler is cancelled after {tookMs} ms. Do less for each record, or raise max.poll.interval.ms");
            }

            if (tookMs >= limitMs || run.IsLost)
            {
                // What waits for the token is the user's code, which must not run on the client's loop.
                _ = _cancel.CancelAsync();
            }
        }
    }

    /// <summary>When no handler runs any more.</summary>
    public void Dispose() => _cancel.Dispose();
}

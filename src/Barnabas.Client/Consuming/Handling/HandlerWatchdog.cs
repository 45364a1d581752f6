using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming.Handling;

/// <summary>
/// Monitors the handler calls of one worker. It warns about a slow record, and cancels the handler at the time limit or when its partition
/// is lost. Safe on any thread: the worker and the client's loop share it.
/// </summary>
/// <param name="warn">Receives warnings about slow records.</param>
/// <param name="stop">Cancels every handler.</param>
internal sealed class HandlerWatchdog(Action<string> warn, CancellationToken stop) : IDisposable
{
    private readonly Lock _lock = new();
    private CancellationTokenSource _cancellation = CancellationTokenSource.CreateLinkedTokenSource(stop);
    private (PartitionRun Run, long Offset, long StartedMs)? _work;
    private bool _hasWarned;

    /// <summary>Starts timing a handler call, and returns its cancellation token.</summary>
    public CancellationToken Begin(PartitionRun run, long offset)
    {
        lock (_lock)
        {
            // The source is reused until it is canceled, to avoid an allocation per record.
            if (_cancellation.IsCancellationRequested)
            {
                _cancellation.Dispose();
                _cancellation = CancellationTokenSource.CreateLinkedTokenSource(stop);
            }

            _work = (run, offset, ClientPlatform.NowMs);
            _hasWarned = false;
            return _cancellation.Token;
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

    /// <summary>
    /// Warns when the running handler has used half of the time limit. Cancels the handler at the limit, or when its partition is lost.
    /// </summary>
    public void Check(long timeoutMs)
    {
        lock (_lock)
        {
            if (_work is not var (run, offset, startedMs) || _cancellation.IsCancellationRequested)
            {
                return;
            }

            var elapsedMs = ClientPlatform.NowMs - startedMs;
            if (elapsedMs >= timeoutMs / 2 && !_hasWarned)
            {
                _hasWarned = true;
                warn(
                    $"{run.TopicPartition} at offset {offset}: the handler has been running for {elapsedMs} ms, "
                        + $"and will be canceled after {timeoutMs} ms"
                );
            }

            if (elapsedMs >= timeoutMs)
            {
                warn(
                    $"{run.TopicPartition} at offset {offset}: the handler was canceled after {elapsedMs} ms. Do less work per record, "
                        + $"or raise max.poll.interval.ms"
                );
            }

            if (elapsedMs >= timeoutMs || run.IsLost)
            {
                // Cancellation callbacks are application code, which must not run on the client's loop.
                _ = _cancellation.CancelAsync();
            }
        }
    }

    /// <summary>Releases the token source. No handler may be running.</summary>
    public void Dispose() => _cancellation.Dispose();
}

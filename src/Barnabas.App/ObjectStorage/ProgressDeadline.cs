namespace Barnabas.App.ObjectStorage;

/// <summary>
/// Cancels a request that makes no progress. Concurrent transfers share the bandwidth, so no fixed duration fits. Thread-safe.
/// </summary>
internal sealed class ProgressDeadline : IDisposable
{
    // A connection that transfers less within a timeout would occupy its worker for hours.
    private const int MinProgressBytes = 16 << 10;

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _source;
    private readonly CancellationTokenRegistration _registration;
    private readonly int _timeoutMs;
    private long _bytes;
    private bool _isDisposed;

    public ProgressDeadline(int timeoutMs, TimeProvider time, CancellationToken cancellationToken)
    {
        _timeoutMs = timeoutMs;
        _source = new(TimeSpan.FromMilliseconds(timeoutMs), time);
        _registration = cancellationToken.Register(_source.Cancel);
    }

    public CancellationToken Token => _source.Token;

    /// <summary>Counts progress. The HTTP client may still call it after a request has failed.</summary>
    public void OnTransferred(long bytes)
    {
        lock (_lock)
        {
            _bytes += bytes;
            if (_bytes >= MinProgressBytes && !_isDisposed)
            {
                _bytes = 0;
                _source.CancelAfter(_timeoutMs);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _registration.Dispose();
        lock (_lock)
        {
            _isDisposed = true;
            _source.Dispose();
        }
    }
}

namespace Barnabas.Connect.Runtime;

/// <summary>Wakes one waiting task. Signals that arrive before the task runs are merged. Thread-safe.</summary>
internal sealed class Signal
{
    private readonly SemaphoreSlim _semaphore = new(0);
    private int _isSet;

    public void Set()
    {
        if (Interlocked.Exchange(ref _isSet, 1) == 0)
        {
            _semaphore.Release();
        }
    }

    /// <summary>Waits for a signal or the timeout.</summary>
    public async Task WaitAsync(int timeoutMs, CancellationToken cancellationToken)
    {
        if (await _semaphore.WaitAsync(timeoutMs, cancellationToken))
        {
            Interlocked.Exchange(ref _isSet, 0);
        }
    }
}

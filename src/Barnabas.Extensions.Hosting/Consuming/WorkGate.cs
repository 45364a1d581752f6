namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Admits work until it is closed, and signals when all admitted work has finished. Safe on any thread.</summary>
internal sealed class WorkGate
{
    private readonly TaskCompletionSource _empty = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isClosed;

    /// <summary>
    /// The amount of admitted work, plus one while the gate is open, so that the count reaches zero only after the gate is closed.
    /// </summary>
    private int _active = 1;

    public bool IsClosed => _isClosed;

    /// <summary>Admits a unit of work. Returns false if the gate is closed.</summary>
    public bool TryEnter()
    {
        // Increment before checking. Closing sets the flag before it reads the count, so one side sees the other.
        Interlocked.Increment(ref _active);
        if (!_isClosed)
        {
            return true;
        }

        Leave();
        return false;
    }

    /// <summary>Signals that admitted work has finished.</summary>
    public void Leave()
    {
        if (Interlocked.Decrement(ref _active) == 0)
        {
            _empty.TrySetResult();
        }
    }

    /// <summary>Closes the gate, and waits for the admitted work. Call it once.</summary>
    public Task CloseAsync()
    {
        _isClosed = true;
        Leave();
        return _empty.Task;
    }
}

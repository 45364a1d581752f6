namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>Lets work begin until it is closed, and tells when all that has begun is over. Safe from any thread.</summary>
internal sealed class WorkGate
{
    private readonly TaskCompletionSource _empty = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isClosed;

    /// <summary>Counts the open gate itself too, so that only a closed one is ever empty.</summary>
    private int _inside = 1;

    public bool IsClosed => _isClosed;

    /// <summary>False when nothing may begin any more.</summary>
    public bool TryEnter()
    {
        // Counted before the look: who closes the gate looks at the count behind it.
        Interlocked.Increment(ref _inside);
        if (!_isClosed)
        {
            return true;
        }

        Leave();
        return false;
    }

    /// <summary>Work that had begun is over.</summary>
    public void Leave()
    {
        if (Interlocked.Decrement(ref _inside) == 0)
        {
            _empty.TrySetResult();
        }
    }

    /// <summary>Lets nothing begin any more, and waits for what has. To be called once.</summary>
    public Task CloseAsync()
    {
        _isClosed = true;
        Leave();
        return _empty.Task;
    }
}

using System.Collections.Concurrent;

namespace Barnabas.Broker.Handlers;

/// <summary>A pool of reusable request state that retains at most <see cref="MaxRetained"/> objects. Safe for any thread.</summary>
/// <param name="create">Creates an object that will return itself to the given pool.</param>
internal sealed class WorkPool<T>(Func<WorkPool<T>, T> create)
    where T : class
{
    private const int MaxRetained = 256;
    private readonly ConcurrentQueue<T> _free = new();
    private int _count;

    public T Rent()
    {
        if (!_free.TryDequeue(out var work))
        {
            return create(this);
        }

        Interlocked.Decrement(ref _count);
        return work;
    }

    public void Return(T work)
    {
        if (Interlocked.Increment(ref _count) > MaxRetained)
        {
            Interlocked.Decrement(ref _count);
            return;
        }

        _free.Enqueue(work);
    }
}

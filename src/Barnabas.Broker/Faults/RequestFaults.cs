using Barnabas.Messages;

namespace Barnabas.Broker.Faults;

/// <summary>
/// The faults to inject into a broker's requests, in a first-in, first-out queue per API. Safe on any thread. Requests take the lock only
/// while faults are pending.
/// </summary>
public sealed class RequestFaults
{
    private readonly Lock _lock = new();
    private readonly Queue<QueuedFault>?[] _queues = new Queue<QueuedFault>?[ApiTable.KeyCount];
    private long _pending;

    /// <summary>The number of faults that have not been applied yet.</summary>
    public int Pending => (int)Math.Min(int.MaxValue, Volatile.Read(ref _pending));

    /// <summary>Injects a fault into future requests of an API, after the faults that are already queued for it.</summary>
    /// <param name="api">The API.</param>
    /// <param name="fault">The fault.</param>
    /// <param name="times">The number of requests to affect. <see cref="int.MaxValue"/> affects all until <see cref="Clear"/> is
    /// called.</param>
    /// <exception cref="ArgumentNullException"><paramref name="fault"/> is null.</exception>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="times"/> is not positive.</exception>
    public void Add(ApiKey api, RequestFault fault, int times = 1)
    {
        ArgumentNullException.ThrowIfNull(fault);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(times);
        lock (_lock)
        {
            (_queues[ApiTable.GetIndex(api)] ??= new Queue<QueuedFault>()).Enqueue(new QueuedFault(fault) { Remaining = times });
            _pending += times;
        }
    }

    /// <summary>Injects a fault into future requests of an API that is identified by its name, such as <c>Produce</c>.</summary>
    /// <exception cref="ArgumentException">No API has this name, or <paramref name="times"/> is not positive.</exception>
    public void Add(string api, RequestFault fault, int times = 1)
    {
        if (!Enum.GetNames<ApiKey>().Contains(api))
        {
            throw new ArgumentException($"Unknown API '{api}'.", nameof(api));
        }

        Add(Enum.Parse<ApiKey>(api), fault, times);
    }

    /// <summary>Removes all pending faults.</summary>
    public void Clear()
    {
        lock (_lock)
        {
            Array.Clear(_queues);
            _pending = 0;
        }
    }

    internal RequestFault? Take(ApiKey api)
    {
        if (Volatile.Read(ref _pending) == 0)
        {
            return null;
        }

        lock (_lock)
        {
            if (_queues[ApiTable.GetIndex(api)] is not { Count: > 0 } queue)
            {
                return null;
            }

            _pending--;
            var next = queue.Peek();
            if (--next.Remaining == 0)
            {
                queue.Dequeue();
            }

            return next.Fault;
        }
    }

    /// <summary>A fault and the number of requests that it will still affect. Guarded by the lock.</summary>
    private sealed class QueuedFault(RequestFault fault)
    {
        public RequestFault Fault => fault;

        public int Remaining { get; set; }
    }
}

using Barnabas.Messages;

namespace Barnabas.Broker.Faults;

/// <summary>
/// The faults that a test has scripted, first in first out per API. Safe from any thread: one lock, taken only while a script is there.
/// </summary>
public sealed class RequestFaults
{
    private readonly Lock _lock = new();
    private readonly Queue<Scripted>?[] _scripts = new Queue<Scripted>?[ApiTable.KeyCount];
    private long _pending;

    /// <summary>Faults that wait for their request.</summary>
    public int Pending => (int)Math.Min(int.MaxValue, Volatile.Read(ref _pending));

    /// <summary>
    /// The next <paramref name="times"/> requests of an API meet this fault, behind those scripted before; <see cref="int.MaxValue"/> for all until
    /// <see cref="Clear"/>.
    /// </summary>
    public void Add(ApiKey api, RequestFault fault, int times = 1)
    {
        ArgumentNullException.ThrowIfNull(fault);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(times);
        lock (_lock)
        {
            (_scripts[(int)api] ??= new Queue<Scripted>()).Enqueue(new Scripted(fault) { Left = times });
            _pending += times;
        }
    }

    /// <summary>The same for an API by its name, such as <c>Produce</c>.</summary>
    /// <exception cref="ArgumentException">No API has this name.</exception>
    public void Add(string api, RequestFault fault, int times = 1)
    {
        if (!Enum.GetNames<ApiKey>().Contains(api))
        {
            throw new ArgumentException($"no API is called '{api}'", nameof(api));
        }

        Add(Enum.Parse<ApiKey>(api), fault, times);
    }

    /// <summary>Forgets every fault that has not met its request.</summary>
    public void Clear()
    {
        lock (_lock)
        {
            Array.Clear(_scripts);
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
            if (_scripts[(int)api] is not { Count: > 0 } script)
            {
                return null;
            }

            _pending--;
            var next = script.Peek();
            if (--next.Left == 0)
            {
                script.Dequeue();
            }

            return next.Fault;
        }
    }

    /// <summary>A fault, and how many requests have yet to meet it. Guarded by the lock.</summary>
    private sealed class Scripted(RequestFault fault)
    {
        public RequestFault Fault => fault;

        public int Left { get; set; }
    }
}

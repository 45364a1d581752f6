using Barnabas.Client.Connections;

namespace Barnabas.Client.Producing;

/// <summary>Counts failed records whose tasks were not awaited, so that the next flush can report them. Safe on any thread.</summary>
/// <param name="isTold">Whether failures are reported by the transaction's commit instead.</param>
internal sealed class UnseenFaults(bool isTold)
{
    private readonly Lock _lock = new();
    private long _count;
    private CallFault? _first;

    /// <summary>Adds failed records. A negative count removes a record whose failure was observed later.</summary>
    public void Add(int count, CallFault fault)
    {
        if (isTold)
        {
            return;
        }

        lock (_lock)
        {
            _count = Math.Max(0, _count + count);
            _first = _count == 0 ? null : _first ?? fault;
        }
    }

    /// <summary>Throws if any failure is unobserved, and resets the count.</summary>
    /// <exception cref="BarnabasException">Records were lost.</exception>
    public void Throw()
    {
        lock (_lock)
        {
            if (_first is { } first)
            {
                var text = $"{_count} records that were not awaited were not written; the first failure: {first.Text}";
                (_count, _first) = (0, null);
                throw new BarnabasException(first.Error, text, first.Cause);
            }
        }
    }
}

using Barnabas.Client.Connections;

namespace Barnabas.Client.Producing;

/// <summary>Counts failed records whose tasks were not awaited, so that the next flush can report them. Safe on any thread.</summary>
/// <param name="isTransactional">Whether failures are reported by the transaction's commit instead.</param>
internal sealed class UnobservedFailures(bool isTransactional)
{
    private readonly Lock _lock = new();
    private long _count;
    private CallFailure? _first;

    /// <summary>Adds failed records. A negative count removes a record whose failure was observed later.</summary>
    public void Add(int count, CallFailure failure)
    {
        if (isTransactional)
        {
            return;
        }

        lock (_lock)
        {
            _count = Math.Max(0, _count + count);
            _first = _count == 0 ? null : _first ?? failure;
        }
    }

    /// <summary>Throws if any failure is unobserved, and resets the count.</summary>
    /// <exception cref="BarnabasException">Records were lost.</exception>
    public void ThrowIfAny()
    {
        lock (_lock)
        {
            if (_first is { } first)
            {
                var text = $"{_count} records that were not awaited were not written; the first failure: {first.Message}";
                _count = 0;
                _first = null;
                throw new BarnabasException(first.Error, text, first.Cause);
            }
        }
    }
}

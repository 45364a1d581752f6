namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>
/// The latest values of a series at one resolution. Slot <c>n</c> covers the step that ends at <c>n</c> steps after the Unix epoch. The
/// ring has no array while all its values are equal, and grows as it fills. Owned by the statistics loop.
/// </summary>
internal sealed class SampleRing(int stepMs, int capacity)
{
    private const int MinLength = 16;

    private float[] _values = [];
    private float _constant;
    private long _first,
        _last = -1;

    public int StepMs => stepMs;

    /// <summary>The number of values that the ring has allocated.</summary>
    public int AllocatedCount => _values.Length;

    /// <summary>The time before which values have been overwritten, or would have been.</summary>
    public long RetainedFromMs => (_last - capacity) * stepMs;

    /// <summary>Returns the slot that covers a time, which must be positive.</summary>
    public long GetSlot(long timeMs) => (timeMs + stepMs - 1) / stepMs;

    public bool Contains(long slot) => slot >= _first && slot <= _last;

    /// <summary>Returns the value of a slot, or NaN if there is none.</summary>
    public float Get(long slot) =>
        !Contains(slot) ? float.NaN
        : _values.Length == 0 ? _constant
        : _values[slot % _values.Length];

    /// <summary>Sets the newest value. Skipped slots become gaps. If the clock was set back, later values are dropped.</summary>
    public void Set(long slot, float value)
    {
        if (_last < 0 || slot <= _first || slot - _last >= capacity)
        {
            _values = [];
            _constant = value;
            _first = slot;
            _last = slot;
            return;
        }

        var first = Math.Max(_first, slot - capacity + 1);
        var isConstant = _values.Length == 0 && slot <= _last + 1 && value.Equals(_constant);
        if (!isConstant)
        {
            Reserve((int)(Math.Max(slot, _last) - first + 1), first);
            for (var skipped = _last + 1; skipped < slot; skipped++)
            {
                _values[skipped % _values.Length] = float.NaN;
            }

            _values[slot % _values.Length] = value;
        }

        _first = first;
        _last = slot;
    }

    private void Reserve(int count, long first)
    {
        if (count > _values.Length)
        {
            var grown = new float[Math.Min(capacity, Math.Max(MinLength, 2 * count))];
            for (var slot = first; slot <= _last; slot++)
            {
                grown[slot % grown.Length] = Get(slot);
            }

            _values = grown;
        }
    }
}

namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>
/// The history of one topic or group: an interval in which all values were zero, followed by series if it has any. Owned by the statistics
/// loop.
/// </summary>
internal sealed class History(long zeroFromMs, long zeroToMs)
{
    private long _zeroFromMs = zeroFromMs,
        _zeroToMs = zeroToMs;

    /// <summary>The series, or null if the history is not recorded.</summary>
    public Series[]? Series { get; private set; }

    /// <summary>The topics that have contributed to a group's series. A principal must be allowed to describe all of them.</summary>
    public HashSet<string>? Topics { get; set; }

    /// <summary>Whether the series limit has caused a gap.</summary>
    public bool IsLimited { get; private set; }

    /// <summary>The time of the last sample.</summary>
    public long SampledMs { get; private set; } = zeroToMs;

    /// <summary>The time of the last sample that was not zero.</summary>
    public long ActiveMs { get; set; }

    /// <summary>The time of the last request for this history.</summary>
    public long RequestedMs { get; set; }

    public void Record(int width) => Series = [.. Enumerable.Range(0, width).Select(_ => new Series(Retention.TopicOrGroup))];

    /// <summary>Releases the series. The values since <paramref name="zeroFromMs"/> must have been zero.</summary>
    public void Release(long zeroFromMs, bool isLimited) =>
        (Series, Topics, IsLimited, _zeroFromMs, _zeroToMs) = (null, null, isLimited, Math.Max(zeroFromMs, _zeroFromMs), SampledMs);

    public void Add(long fromMs, long toMs, ReadOnlySpan<double> values)
    {
        SampledMs = toMs;
        if (Series is not null)
        {
            for (var i = 0; i < Series.Length; i++)
            {
                Series[i].Add(fromMs, toMs, values[i]);
            }

            return;
        }

        _zeroToMs = toMs;
        if (values.ContainsAnyExcept(0.0))
        {
            _zeroFromMs = toMs;
            IsLimited = true;
        }
    }

    /// <summary>Returns the value of the step that ends at a time, or NaN.</summary>
    public double Read(int series, long endMs, int stepMs)
    {
        if (endMs > _zeroFromMs && endMs <= _zeroToMs)
        {
            return 0;
        }

        if (endMs > _zeroToMs && Series?[series].Read(endMs, stepMs) is { } value and not double.NaN)
        {
            return value;
        }

        return endMs > _zeroToMs && Math.Max(endMs - stepMs, _zeroFromMs) < _zeroToMs ? 0 : double.NaN;
    }
}

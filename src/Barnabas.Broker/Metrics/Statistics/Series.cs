namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>How long a series keeps its 10-second values, and the resolution and length of its older values. Immutable.</summary>
internal sealed record Retention(int FineCount, int CoarseStepMs, int CoarseCount)
{
    /// <summary>Six hours, and then one minute for seven days: 49 KB.</summary>
    public static Retention Node { get; } = new(6 * 360, 60_000, 7 * 1440);

    /// <summary>One hour, and then five minutes for a day: 2.6 KB.</summary>
    public static Retention TopicOrGroup { get; } = new(360, 300_000, 288);
}

/// <summary>The history of one figure at up to three resolutions. Owned by the statistics loop.</summary>
/// <param name="retention">The lengths of the rings.</param>
/// <param name="keepsPeaks">Whether a longer step has the maximum of its values instead of their mean.</param>
internal sealed class Series(Retention retention, bool keepsPeaks = false)
{
    public const int StepMs = 10_000,
        LiveStepMs = 1000;

    private const int LiveCount = 360;

    /// <summary>A sample that is late by fewer steps also fills the steps that it missed. A longer pause is a gap.</summary>
    private const int MaxFilledSteps = 3;

    private readonly SampleRing _fine = new(StepMs, retention.FineCount),
        _coarse = new(retention.CoarseStepMs, retention.CoarseCount);
    private SampleRing? _live;

    /// <summary>Adds the 10-second value of an interval.</summary>
    public void Add(long fromMs, long toMs, double value)
    {
        Fill(_fine, fromMs, toMs, value);
        for (var slot = Math.Max(_coarse.GetSlot(fromMs + 1), _coarse.GetSlot(toMs) - 1); slot < _coarse.GetSlot(toMs); slot++)
        {
            UpdateCoarse(slot);
        }

        UpdateCoarse(_coarse.GetSlot(toMs));
    }

    /// <summary>Adds the one-second value of an interval.</summary>
    public void AddLive(long fromMs, long toMs, double value) => Fill(_live ??= new SampleRing(LiveStepMs, LiveCount), fromMs, toMs, value);

    /// <summary>Releases the one-second values.</summary>
    public void EndLive() => _live = null;

    /// <summary>Returns the value of the step that ends at a time, from the finest ring that covers it, or NaN.</summary>
    public double Read(long endMs, int stepMs) =>
        Aggregate(
            stepMs < StepMs && _live?.Contains(_live.GetSlot(endMs)) == true ? _live
                : endMs - stepMs >= _fine.RetainedFromMs ? _fine
                : _coarse,
            endMs,
            stepMs
        );

    private static void Fill(SampleRing ring, long fromMs, long toMs, double value)
    {
        var first = ring.GetSlot(fromMs + 1);
        var last = ring.GetSlot(toMs);
        for (var slot = first <= last && last - first < MaxFilledSteps ? first : last; slot <= last; slot++)
        {
            ring.Set(slot, (float)value);
        }
    }

    private void UpdateCoarse(long slot) => _coarse.Set(slot, (float)Aggregate(_fine, slot * _coarse.StepMs, _coarse.StepMs));

    private double Aggregate(SampleRing ring, long endMs, int stepMs)
    {
        var sum = 0.0;
        var max = 0.0;
        var count = 0;
        for (var slot = ring.GetSlot(endMs - stepMs + 1); slot <= ring.GetSlot(endMs); slot++)
        {
            if (ring.Get(slot) is var value and not float.NaN)
            {
                sum = sum + value;
                max = Math.Max(max, value);
                count = count + 1;
            }
        }

        return count == 0 ? double.NaN
            : keepsPeaks ? max
            : sum / count;
    }
}

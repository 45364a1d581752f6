using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>
/// Samples a broker's figures at multiples of 10 seconds of the wall clock, and every second while a client polls one-second points. Owned
/// by the statistics loop.
/// </summary>
internal sealed class StatisticsSampler
{
    public const int TopicSeriesCount = (int)TopicSeries.BytesOut + 1;

    /// <summary>The number of topics, and of groups, that have series: 2,000 series in total.</summary>
    public const int MaxRecorded = 400;

    /// <summary>How long one request keeps the one-second sampling on.</summary>
    private const int WatchMs = 30_000;

    private readonly StatisticsSources _sources;
    private readonly Loop _loop;
    private readonly LoopTimer _timer;
    private readonly NodeWindow _window;
    private NodeWindow? _liveWindow;
    private long _liveUntilMs;
    private bool _isStopped;

    /// <summary>Starts sampling. Call it on the loop.</summary>
    public StatisticsSampler(StatisticsSources sources, Loop loop)
    {
        _sources = sources;
        _loop = loop;
        StartedMs = loop.NowWallMs;
        sources.Traffic.IsEnabled = true;
        _window = new NodeWindow(sources, StartedMs);
        _timer = new LoopTimer(loop, OnTimer);
        Groups = new GroupSampler(sources, loop, MaxRecorded);
        SetTimer(StartedMs);
    }

    /// <summary>The wall-clock time before which nothing is known.</summary>
    public long StartedMs { get; }

    /// <summary>The broker's series, in the order of <see cref="NodeSeries"/>.</summary>
    public Series[] Node { get; } =
    [
        .. Enumerable
            .Range(0, NodeWindow.SeriesCount)
            .Select(index => new Series(Retention.Node, keepsPeaks: (NodeSeries)index is NodeSeries.ProduceP99Ms or NodeSeries.FetchP99Ms)),
    ];

    public HistoryTable Topics { get; } = new(TopicSeriesCount, MaxRecorded);

    public GroupSampler Groups { get; }

    /// <summary>The traffic counters of 10 to 20 seconds ago, or of the start.</summary>
    public TrafficSnapshot RecentTraffic => _window.Start;

    /// <summary>Returns the history of an existing topic. A topic that has none yet has had no traffic.</summary>
    public History GetTopic(string name) => Topics.GetOrAdd(name, StartedMs, _window.EndMs);

    /// <summary>Samples every second for a while, and returns the time at which that ends.</summary>
    public long Watch()
    {
        if (_liveWindow is null)
        {
            _liveWindow = new NodeWindow(_sources, _loop.NowWallMs);
            SetTimer(_loop.NowWallMs);
        }

        return _liveUntilMs = _loop.NowWallMs + WatchMs;
    }

    public void Stop()
    {
        _isStopped = true;
        _timer.Cancel();
    }

    private void SetTimer(long afterMs)
    {
        if (!_isStopped)
        {
            var stepMs = _liveWindow is null ? Series.StepMs : Series.LiveStepMs;
            _timer.Set((((afterMs / stepMs) + 1) * stepMs) - _loop.NowWallMs);
        }
    }

    private void OnTimer()
    {
        // The timer follows the monotonic clock, so it can fire slightly before the wall clock reaches the step.
        const int MaxEarlyMs = 50;
        var nowMs = _loop.NowWallMs + MaxEarlyMs;
        if (_liveWindow is not null)
        {
            SampleLive(_liveWindow, nowMs / Series.LiveStepMs * Series.LiveStepMs);
        }

        if (nowMs / Series.StepMs != _window.EndMs / Series.StepMs)
        {
            Sample(nowMs / Series.StepMs * Series.StepMs);
        }

        SetTimer(nowMs);
    }

    private void Sample(long timeMs)
    {
        Span<double> values = stackalloc double[NodeWindow.SeriesCount];
        _window.Advance(timeMs, values);
        for (var i = 0; i < values.Length; i++)
        {
            Node[i].Add(_window.StartMs, timeMs, values[i]);
        }

        foreach (var topic in _window.End.Topics)
        {
            Topics.GetOrAdd(topic, StartedMs, _window.StartMs);
        }

        var existing = _sources.Image.Topics;
        foreach (var (topic, _) in Topics.All)
        {
            if (existing.Find(topic) is null)
            {
                Topics.Remove(topic);
                continue;
            }

            var rates = _window.End.GetRates(topic, _window.Start);
            Topics.Add(topic, _window.StartMs, timeMs, rates.RecordsIn, rates.BytesIn, rates.BytesOut);
        }

        Groups.Sample(timeMs);
    }

    private void SampleLive(NodeWindow window, long timeMs)
    {
        Span<double> values = stackalloc double[NodeWindow.SeriesCount];
        window.Advance(timeMs, values);
        for (var i = 0; i < values.Length; i++)
        {
            Node[i].AddLive(window.StartMs, timeMs, values[i]);
        }

        foreach (var topic in Topics.Watched)
        {
            var rates = window.End.GetRates(topic, window.Start);
            Topics.AddLive(topic, window.StartMs, timeMs, rates.RecordsIn, rates.BytesIn, rates.BytesOut);
        }

        Groups.SampleLive(timeMs);
        Topics.ExpireWatches(timeMs);
        Groups.Histories.ExpireWatches(timeMs);
        if (timeMs >= _liveUntilMs)
        {
            _liveWindow = null;
            Array.ForEach(Node, series => series.EndLive());
        }
    }
}

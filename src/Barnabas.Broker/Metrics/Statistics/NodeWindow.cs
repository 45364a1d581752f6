using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>
/// Computes a broker's figures for consecutive intervals. It has its own latency windows, so it does not shorten those of Prometheus. Owned
/// by the statistics loop.
/// </summary>
internal sealed class NodeWindow
{
    public const int SeriesCount = (int)NodeSeries.Connections + 1;

    private readonly StatisticsSources _sources;
    private readonly LatencyWindow _produce = new(),
        _fetch = new();

    /// <summary>Starts the first interval.</summary>
    public NodeWindow(StatisticsSources sources, long nowMs)
    {
        _sources = sources;
        Start = End = sources.ReadTraffic();
        StartMs = EndMs = nowMs;
        AdvanceLatencies();
    }

    /// <summary>The traffic counters at the start of the last completed interval.</summary>
    public TrafficSnapshot Start { get; private set; }

    /// <summary>The traffic counters at its end.</summary>
    public TrafficSnapshot End { get; private set; }

    /// <summary>The wall-clock start of the last completed interval.</summary>
    public long StartMs { get; private set; }

    public long EndMs { get; private set; }

    /// <summary>Completes an interval, and writes its figures in the order of <see cref="NodeSeries"/>.</summary>
    public void Advance(long endMs, Span<double> values)
    {
        (Start, End, StartMs, EndMs) = (End, _sources.ReadTraffic(), EndMs, endMs);
        AdvanceLatencies();
        (values[(int)NodeSeries.RecordsIn], values[(int)NodeSeries.BytesIn], values[(int)NodeSeries.BytesOut]) = End.GetRates(Start);
        values[(int)NodeSeries.ProduceP50Ms] = _produce.EstimateQuantileUs(0.5) / 1000;
        values[(int)NodeSeries.ProduceP99Ms] = _produce.EstimateQuantileUs(0.99) / 1000;
        values[(int)NodeSeries.FetchP50Ms] = _fetch.EstimateQuantileUs(0.5) / 1000;
        values[(int)NodeSeries.FetchP99Ms] = _fetch.EstimateQuantileUs(0.99) / 1000;
        values[(int)NodeSeries.DiskBytes] = _sources
            .Replicas.Snapshot()
            .Sum(replica => replica.Failure is null ? replica.View.SizeBytes : 0);
        values[(int)NodeSeries.Connections] = _sources.Network.ConnectionCount;
    }

    private static void Advance(LatencyWindow window, NetworkServer network, int key)
    {
        Span<long> sums = stackalloc long[RequestCounters.LatencyBuckets];
        sums.Clear();
        foreach (var counters in network.Counters)
        {
            counters.AddLatencies(key, sums);
        }

        window.Advance(sums);
    }

    private void AdvanceLatencies()
    {
        Advance(_produce, _sources.Network, (int)ApiKey.Produce);
        Advance(_fetch, _sources.Network, RequestCounters.FetchWithoutWaitKey);
    }
}

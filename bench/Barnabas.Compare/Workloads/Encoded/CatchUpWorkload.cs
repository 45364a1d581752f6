namespace Barnabas.Compare.Workloads.Encoded;

/// <summary>
/// Measures the latency at the tail of one topic, first alone and then while four consumers read another topic from the start. That topic
/// is four times the broker's memory limit. Owned by the main thread.
/// </summary>
internal sealed class CatchUpWorkload(string name, string title) : Workload(name, title, new BrokerSetup(name).WithMemoryLimit())
{
    private const int Consumers = 4,
        HistoryFactor = 4,
        Partitions = 6,
        RecordsPerSecond = 10_000;
    private const long PollNs = 10_000_000;

    private readonly TopicSet _history = new("history", Topics: 1, Partitions);
    private long _historyRecords;
    private volatile bool _isCatchingUp;

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(memoryLimitBytes * HistoryFactor * 1.1);

    /// <inheritdoc/>
    public override void Prepare(Contender contender)
    {
        _history.Create(contender.Port);
        _historyRecords = Loads.Produce(contender.Broker, _history, Backlog, contender.MemoryLimitBytes * HistoryFactor).Records;
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        Evict(contender, _history);
        var aloneMs = WithNewTopic(contender, Partitions, topic => MeasureP99(contender, topic));
        var (disturbedMs, rate) = WithNewTopic(contender, Partitions, topic => MeasureDuringCatchUp(contender, topic));
        return [(Metric.P99, aloneMs), (Metric.DisturbedP99, disturbedMs), (Metric.Slowdown, disturbedMs / aloneMs), (Metric.Rate, rate)];
    }

    private static double MeasureP99(Contender contender, TopicSet topic)
    {
        var records = (long)Math.Ceiling(RecordsPerSecond * contender.Seconds);
        return Loads.GetQuantile(Loads.Stream(contender.Broker, topic, Backlog.ValueBytes, RecordsPerSecond, records).LatenciesMs, 0.99);
    }

    private (double P99Ms, double RecordsPerSecond) MeasureDuringCatchUp(Contender contender, TopicSet topic)
    {
        _isCatchingUp = true;
        var startNs = Linux.NowNs;
        var readers = Enumerable.Range(0, Consumers).Select(_ => Loads.Start(() => CatchUp(contender.Port))).ToArray();
        double p99Ms;
        try
        {
            p99Ms = MeasureP99(contender, topic);
        }
        finally
        {
            _isCatchingUp = false;
        }

        return (p99Ms, Task.WhenAll(readers).GetAwaiter().GetResult().Sum() / ((Linux.NowNs - startNs) / 1e9));
    }

    private long CatchUp(int port)
    {
        // These consumers stand for other machines, so they must not take a core from the measured clients or from the broker.
        Linux.LowerThreadPriority();
        var records = 0L;
        while (_isCatchingUp)
        {
            using var consumer = new Consumer(port, _history);
            while (_isCatchingUp && consumer.Records < _historyRecords)
            {
                consumer.ReadUntil(_historyRecords, Linux.NowNs + PollNs);
            }

            records += consumer.Records;
        }

        return records;
    }
}

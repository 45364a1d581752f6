using Barnabas.Compare.Load;
using Barnabas.Compare.Reports;

namespace Barnabas.Compare.Workloads;

/// <summary>One producer writes at a fixed rate, and one consumer reads the tail. Owned by the main thread.</summary>
internal sealed class StreamWorkload(string name, string title, BrokerSetup setup, int partitions, int valueBytes, int recordsPerSecond)
    : Workload(name, title, setup)
{
    /// <summary>The duration of a run at scale 1.</summary>
    public const int Seconds = 3;

    /// <summary>A topic with this many partitions is kept between runs, because creating it takes longer than a run.</summary>
    private const int MinKeptPartitions = 100;

    private readonly TopicSet? _kept = partitions >= MinKeptPartitions ? new TopicSet(name, Topics: 1, partitions) : null;

    /// <inheritdoc/>
    public override void Prepare(Contender contender) => _kept?.Create(contender.Port);

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var records = contender.Scaled(recordsPerSecond * Seconds);
        (Usage, List<double>) Stream(TopicSet topic) => Loads.Stream(contender.Broker, topic, valueBytes, recordsPerSecond, records);
        var (usage, latenciesMs) = _kept is null ? WithNewTopic(contender, partitions, Stream) : Stream(_kept);
        return
        [
            (Metric.Cpu, usage.CpuSecondsPerGb),
            (Metric.P50, Loads.GetQuantile(latenciesMs, 0.5)),
            (Metric.P99, Loads.GetQuantile(latenciesMs, 0.99)),
        ];
    }
}

using Barnabas.Compare.Load;
using Barnabas.Compare.Reports;

namespace Barnabas.Compare.Workloads;

/// <summary>Unthrottled producers write to a new topic in each run. Owned by the main thread.</summary>
internal sealed class ProduceWorkload(string name, string title, BrokerSetup setup, int partitions, ProduceShape shape, long bytes)
    : Workload(name, title, setup)
{
    /// <summary>A run on a slow broker ends after this time at scale 1.</summary>
    public const double MaxSeconds = 2;

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(bytes * scale * 1.2);

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var usage = WithNewTopic(contender, partitions, topic =>
            Loads.Produce(contender.Broker, topic, shape, contender.Scaled(bytes), MaxSeconds * contender.Scale)
        );
        return [(Metric.Cpu, usage.CpuSecondsPerGb), (Metric.Rate, usage.RecordsPerSecond)];
    }
}

/// <summary>
/// Two producers spread each request evenly over many partitions, as producers of keyed records do. The topics are kept between runs,
/// because creating them takes longer than a run. Owned by the main thread.
/// </summary>
internal sealed class SpreadWorkload(string name, string title, BrokerSetup setup, TopicSet topics) : Workload(name, title, setup)
{
    private const int RecordsPerRequest = 8192;
    private const long Bytes = 200_000_000;

    // A response can exceed the socket's buffers, so a blocking producer must read it before it sends the next request.
    private readonly ProduceShape _shape = new(ValueBytes: 100, RecordsPerRequest / topics.Partitions, topics.Partitions)
    {
        Producers = 2,
        InFlight = 1,
    };

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(Bytes * scale * 15) + (topics.Partitions * 32_000L);

    /// <inheritdoc/>
    public override void Prepare(Contender contender) => topics.Create(contender.Port);

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var usage = Loads.Produce(contender.Broker, topics, _shape, contender.Scaled(Bytes), ProduceWorkload.MaxSeconds * contender.Scale);
        return [(Metric.Cpu, usage.CpuSecondsPerGb), (Metric.Rate, usage.RecordsPerSecond)];
    }
}

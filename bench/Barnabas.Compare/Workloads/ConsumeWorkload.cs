using Barnabas.Compare.Load;
using Barnabas.Compare.Reports;

namespace Barnabas.Compare.Workloads;

/// <summary>Consumers read a backlog from the page cache. Owned by the main thread.</summary>
internal sealed class ConsumeWorkload(string name, string title, BrokerSetup setup, TopicSet topics, ProduceShape shape, long bytes)
    : Workload(name, title, setup)
{
    private long _records;

    /// <summary>The number of consumers, each of which reads every record.</summary>
    public int Consumers { get; init; } = 1;

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(bytes * scale * 1.2);

    /// <inheritdoc/>
    public override void Prepare(Contender contender)
    {
        topics.Create(contender.Port);
        _records = Loads.Produce(contender.Broker, topics, shape, contender.Scaled(bytes)).Records;
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var usage = Loads.Consume(contender.Broker, topics, shape.ValueBytes, _records, Consumers);
        return [(Metric.Cpu, usage.CpuSecondsPerGb), (Metric.Rate, usage.RecordsPerSecond)];
    }

    /// <inheritdoc/>
    public override void CleanUp(Contender contender) => topics.Delete(contender.Broker);
}

/// <summary>
/// One consumer reads a backlog from the disk. Each run has a new backlog, because Barnabas caches data that is read a second time. Owned
/// by the main thread.
/// </summary>
internal sealed class ColdWorkload(string name, string title, BrokerSetup setup, long bytes) : Workload(name, title, setup)
{
    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(bytes * scale * 1.2);

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender) => WithNewTopic<(Metric, double)[]>(contender, partitions: 6, topic =>
        {
            var records = Loads.Produce(contender.Broker, topic, Backlog, contender.Scaled(bytes)).Records;
            Evict(contender, topic);
            var usage = Loads.Consume(contender.Broker, topic, Backlog.ValueBytes, records, consumers: 1);
            var cachedPercent = 100 * GetCachedShare(contender, topic);
            return [(Metric.Cpu, usage.CpuSecondsPerGb), (Metric.Rate, usage.RecordsPerSecond), (Metric.Cached, cachedPercent)];
        });
}

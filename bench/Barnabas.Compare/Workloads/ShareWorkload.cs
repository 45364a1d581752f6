using Barnabas.Compare.Load;
using Barnabas.Compare.Reports;

namespace Barnabas.Compare.Workloads;

/// <summary>Eight consumers of a new share group work through a backlog in the page cache. Owned by the main thread.</summary>
internal sealed class ShareWorkload(string name, string title, BrokerSetup setup, int partitions, long bytes) : Workload(name, title, setup)
{
    private const int Consumers = 8;

    // The batches have the Java producer's default size of 16 kB.
    private readonly ProduceShape _shape = new(ValueBytes: 100, RecordsPerBatch: 140, BatchesPerRequest: partitions);
    private readonly TopicSet _topic = new($"{name}-", Topics: 1, partitions);
    private long _records;
    private int _groups;

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(bytes * scale * 1.2);

    /// <inheritdoc/>
    public override void Prepare(Contender contender)
    {
        _topic.Create(contender.Port);
        _records = Loads.Produce(contender.Broker, _topic, _shape, contender.Scaled(bytes)).Records;
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var usage = Loads.ConsumeShared(contender.Broker, _topic, $"{Name}-group{_groups++}", _shape.ValueBytes, _records, Consumers);
        return [(Metric.Cpu, usage.CpuSecondsPerGb), (Metric.Rate, usage.RecordsPerSecond)];
    }

    /// <inheritdoc/>
    public override void CleanUp(Contender contender) => _topic.Delete(contender.Broker);
}

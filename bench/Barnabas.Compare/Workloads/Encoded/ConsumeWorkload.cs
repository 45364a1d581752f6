namespace Barnabas.Compare.Workloads.Encoded;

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
    public override (Metric, double)[] Run(Contender contender) =>
        Usage.Repeat(contender.Seconds, _ => Loads.Consume(contender.Broker, topics, shape.ValueBytes, _records, Consumers)).Throughput;

    /// <inheritdoc/>
    public override void CleanUp(Contender contender) => topics.Delete(contender.Broker);
}

namespace Barnabas.Compare.Workloads;

/// <summary>Starts a broker with an empty data directory. Owned by the main thread.</summary>
internal sealed class StartWorkload(string name, string title)
    : Workload(name, title, new BrokerSetup(name) { IsStarted = false, HeapMiB = 1024 })
{
    private const int IdleMs = 1000;

    /// <inheritdoc/>
    public override bool IsTimed => false;

    /// <inheritdoc/>
    public override string DescribeWarmUp(WorkloadResult run) => "None (new JVM)";

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var broker = contender.Broker;
        var startMs = broker.Start().TotalMilliseconds;
        Thread.Sleep(contender.Scaled(IdleMs));
        var memory = contender.MeasureMemory();
        broker.Reset();
        return [(Metric.Start, startMs), .. memory];
    }
}

/// <summary>
/// Creates many partitions on an empty broker, writes a record to each, and restarts the broker. Kafka is omitted, because it needs more
/// open files and memory maps than Linux allows by default. Owned by the main thread.
/// </summary>
internal sealed class ManyPartitionsWorkload(string name, string title, int partitions)
    : Workload(name, title, new BrokerSetup(name) { IsStarted = false, Peer = null })
{
    /// <inheritdoc/>
    public override bool IsTimed => false;

    /// <inheritdoc/>
    public override bool NeedsWarmUp => false;

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(partitions * scale * 32_000);

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var broker = contender.Broker;
        var topics = TopicSet.WithPartitions(Name, contender.Scaled(partitions));
        var shape = new ProduceShape(ValueBytes: 100, RecordsPerBatch: 1, topics.PartitionsPerTopic);
        broker.Start();
        var createSeconds = Wait.Time(() => topics.Create(broker.Port));
        Loads.Produce(broker, topics, shape, (long)topics.Partitions * shape.ValueBytes);
        var memory = contender.MeasureMemory();
        var stopSeconds = Wait.Time(broker.Process.StopCleanly);
        var restartSeconds = broker.Start().TotalSeconds + Wait.Time(() => topics.WaitUntilServed(broker.Port));
        Loads.Consume(broker, topics, shape.ValueBytes, topics.Partitions, consumers: 1);
        broker.Reset();
        return
        [
            (Metric.Creation, topics.Partitions / createSeconds),
            .. memory,
            (Metric.Stop, stopSeconds),
            (Metric.Restart, restartSeconds),
        ];
    }
}

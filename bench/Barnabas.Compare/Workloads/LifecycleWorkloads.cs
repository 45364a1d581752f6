using Barnabas.Compare.Load;
using Barnabas.Compare.Reports;

namespace Barnabas.Compare.Workloads;

/// <summary>Starts a broker with an empty data directory. Owned by the main thread.</summary>
internal sealed class StartWorkload(string name, string title) : Workload(name, title, new BrokerSetup(name) { IsStarted = false })
{
    private const int IdleMs = 1000;

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var broker = contender.Broker;
        var startMs = broker.Start().TotalMilliseconds;
        Thread.Sleep((int)contender.Scaled(IdleMs));
        var memoryMiB = broker.ResidentMiB();
        var privateMiB = broker.PrivateMiB();
        broker.Stop();
        Directory.Delete(broker.Data, recursive: true);
        return [(Metric.Start, startMs), (Metric.Memory, memoryMiB), (Metric.PrivateMemory, privateMiB)];
    }
}

/// <summary>
/// Creates many partitions on an empty broker, writes a record to each, and restarts the broker. Kafka is omitted, because it needs more
/// open files and memory maps than Linux allows by default. Owned by the main thread.
/// </summary>
internal sealed class ManyPartitionsWorkload(string name, string title, int partitions)
    : Workload(name, title, new BrokerSetup(name) { IsStarted = false, IncludesKafka = false })
{
    private const int PartitionsPerTopic = 100;

    /// <inheritdoc/>
    public override bool NeedsWarmUp => false;

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(partitions * scale * 32_000);

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var broker = contender.Broker;
        var topics = new TopicSet(Name, (int)contender.Scaled(partitions / PartitionsPerTopic), PartitionsPerTopic);
        var shape = new ProduceShape(ValueBytes: 100, RecordsPerBatch: 1, PartitionsPerTopic);
        broker.Start();
        var createSeconds = Time(() => topics.Create(broker.Port));
        Loads.Produce(broker, topics, shape, (long)topics.Partitions * shape.ValueBytes);
        var memoryMiB = broker.ResidentMiB();
        var stopSeconds = Time(broker.Stop);
        var restartSeconds = broker.Start().TotalSeconds + Time(() => topics.WaitUntilServed(broker.Port));
        Loads.Consume(broker, topics, shape.ValueBytes, topics.Partitions, consumers: 1);
        broker.Stop();
        Directory.Delete(broker.Data, recursive: true);
        return
        [
            (Metric.Creation, topics.Partitions / createSeconds),
            (Metric.Memory, memoryMiB),
            (Metric.Stop, stopSeconds),
            (Metric.Restart, restartSeconds),
        ];
    }

    private static double Time(Action action)
    {
        var startNs = Linux.NowNs;
        action();
        return (Linux.NowNs - startNs) / 1e9;
    }
}

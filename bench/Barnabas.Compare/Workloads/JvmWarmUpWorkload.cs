using Barnabas.Compare.Load;
using Barnabas.Compare.Reports;

namespace Barnabas.Compare.Workloads;

/// <summary>Sends many small produce and fetch requests, and measures nothing. Owned by the main thread.</summary>
internal sealed class JvmWarmUpWorkload(BrokerSetup setup) : Workload("warm-up", "Warm up the JVM", setup)
{
    private const int Partitions = 6,
        ValueBytes = 100,
        RecordsPerSecond = 100_000;

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var shape = new ProduceShape(ValueBytes, RecordsPerBatch: 10, Partitions) { Producers = 4, IsIdempotent = true };
        WithNewTopic(contender, Partitions, topic => Loads.Produce(contender.Broker, topic, shape, bytes: 100_000_000, maxSeconds: 3));
        WithNewTopic(contender, Partitions, topic => Loads.Stream(contender.Broker, topic, ValueBytes, RecordsPerSecond, RecordsPerSecond));
        return [];
    }
}

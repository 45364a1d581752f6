using Barnabas.Compare.Workloads.Ordinary;

namespace Barnabas.Compare.Workloads;

/// <summary>
/// One consumer reads a backlog from the disk. Each pass has a new backlog, because Barnabas caches data that is read a second time. Owned
/// by the main thread.
/// </summary>
internal sealed class ColdWorkload(string name, string title, BrokerSetup setup, bool usesJava) : Workload(name, title, setup)
{
    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var cachedShares = new List<double>();
        Usage Pass(TopicSet topic)
        {
            var records = Loads.Produce(contender.Broker, topic, Backlog, contender.Scaled(ScratchTopics.CapacityBytes)).Records;
            Evict(contender, topic);
            var usage = usesJava
                ? BacklogWorkload.Read(contender, Setup, topic, records)
                : Loads.Consume(contender.Broker, topic, Backlog.ValueBytes, records, consumers: 1);
            cachedShares.Add(GetCachedShare(contender, topic));
            return usage;
        }

        var total = Usage.Repeat(contender.Seconds, _ => WithNewTopic(contender, partitions: 6, Pass));
        return [.. total.Throughput, (Metric.Cached, 100 * cachedShares.Average())];
    }
}

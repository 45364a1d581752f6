namespace Barnabas.Compare.Workloads.Ordinary;

/// <summary>Eight Java share consumers join a group, and then work through a backlog in the page cache. Owned by the main thread.</summary>
internal sealed class ShareWorkload(string name, string title, BrokerSetup setup, int partitions) : Workload(name, title, setup)
{
    private static readonly ClientShape Consumers = new(ValueBytes: 100)
    {
        Producers = 0,
        Consumers = 8,
        Reading = Reading.Share,
    };

    // The batches have the Java producer's default size of 16 kB.
    private readonly ProduceShape _backlog = new(Consumers.ValueBytes, RecordsPerBatch: 140, BatchesPerRequest: partitions);

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender) =>
        Usage
            .Repeat(contender.Seconds, seconds => WithNewTopic(contender, partitions, topic => Pass(contender, topic, seconds)))
            .Throughput;

    private Usage Pass(Contender contender, TopicSet topic, double seconds)
    {
        using var admin = new LoadClient(contender.Port);
        admin.SetConfig(LoadClient.GroupResource, topic.Prefix, "share.auto.offset.reset", "earliest");
        contender.Clients.Open(contender, Setup, topic, Consumers);
        var records = Loads.Produce(contender.Broker, topic, _backlog, contender.Scaled(ScratchTopics.CapacityBytes)).Records;
        var (usage, _) = contender.Clients.Measure(contender, Consumers.ValueBytes, seconds, records);
        contender.Clients.Close();
        return usage;
    }
}

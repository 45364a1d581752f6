namespace Barnabas.Compare.Workloads.Ordinary;

/// <summary>A Java consumer reads what a Java producer has written with its default batching. Owned by the main thread.</summary>
internal sealed class BacklogWorkload(string name, string title, BrokerSetup setup, int partitions) : Workload(name, title, setup)
{
    private const int ValueBytes = 1000,
        Records = 1_000_000;

    private readonly TopicSet _topic = new($"{name}-backlog", Topics: 1, partitions);

    /// <inheritdoc/>
    public override void Prepare(Contender contender)
    {
        _topic.Create(contender.Ports);
        contender.Clients.Open(contender, Setup, _topic, new ClientShape(ValueBytes));
        contender.Clients.Start(records: contender.Scaled(Records));
        contender.Clients.Finish();
        contender.Clients.Close();
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender) =>
        Usage.Repeat(contender.Seconds, _ => Read(contender, Setup, _topic, contender.Scaled(Records))).Throughput;

    /// <inheritdoc/>
    public override void CleanUp(Contender contender) => _topic.Delete(contender.Nodes);

    /// <summary>Reads a backlog of 1 kB records once.</summary>
    public static Usage Read(Contender contender, BrokerSetup setup, TopicSet topic, long records)
    {
        contender.Clients.Open(
            contender,
            setup,
            topic,
            new(ValueBytes)
            {
                Producers = 0,
                Consumers = 1,
                Reading = Reading.Backlog,
            }
        );
        var (usage, _) = contender.Clients.Measure(contender, ValueBytes, Wait.LimitSeconds, records);
        contender.Clients.Close();
        return usage.Records >= records ? usage : throw new InvalidOperationException($"only {usage.Records} of {records} records arrived");
    }
}

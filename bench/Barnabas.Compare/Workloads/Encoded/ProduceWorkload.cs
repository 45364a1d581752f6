namespace Barnabas.Compare.Workloads.Encoded;

/// <summary>Unthrottled producers send pre-encoded requests. Owned by the main thread.</summary>
internal sealed class ProduceWorkload(string name, string title, BrokerSetup setup, int partitions, ProduceShape shape, int topics = 1)
    : Workload(name, title, setup)
{
    /// <inheritdoc/>
    public override void Prepare(Contender contender) => contender.Keep(new ScratchTopics(contender, Name, topics, partitions));

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        Usage Pass(double seconds) =>
            contender.Get<ScratchTopics>().Write((set, bytes) => Loads.Produce(contender.Broker, set, shape, bytes, seconds));
        return Usage.Repeat(contender.Seconds, Pass).Throughput;
    }

    /// <inheritdoc/>
    public override void CleanUp(Contender contender) => contender.Get<ScratchTopics>().Delete();
}

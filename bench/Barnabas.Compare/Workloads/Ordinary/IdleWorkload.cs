namespace Barnabas.Compare.Workloads.Ordinary;

/// <summary>Measures warm brokers that have partitions but no clients. Owned by the main thread.</summary>
internal sealed class IdleWorkload(string name, string title, BrokerSetup setup, int partitions) : Workload(name, title, setup)
{
    /// <inheritdoc/>
    public override void Prepare(Contender contender) =>
        contender.Keep(TopicSet.WithPartitions("idle", contender.Scaled(partitions))).Create(contender.Ports);

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var usage = Usage.Measure(contender.CpuSeconds, valueBytes: 0, () =>
        {
            Wait.For(contender.Seconds);
            return 0;
        });
        return [(Metric.Cores, usage.CpuPercent), .. contender.MeasureMemory()];
    }

    /// <inheritdoc/>
    public override void CleanUp(Contender contender) => contender.Get<TopicSet>().Delete(contender.Nodes);
}

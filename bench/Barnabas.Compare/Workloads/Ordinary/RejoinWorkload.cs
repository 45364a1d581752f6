namespace Barnabas.Compare.Workloads.Ordinary;

/// <summary>Measures an unthrottled producer while a restarted node replicates what it has missed. Owned by the main thread.</summary>
internal sealed class RejoinWorkload(string name, string title, BrokerSetup setup, ClientShape shape) : Workload(name, title, setup)
{
    private const int Partitions = 60,
        MeasuredRecords = 500_000,
        MissedRecords = 3_000_000;

    /// <inheritdoc/>
    public override bool IsTimed => false;

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(scale * 4.5e9);

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender) => WithNewTopic(contender, Partitions, topic =>
        {
            Usage Produce(int records)
            {
                contender.Clients.Open(contender, Setup, topic, shape);
                var (usage, _) = contender.Clients.Measure(contender, shape.ValueBytes, Wait.LimitSeconds, contender.Scaled(records));
                contender.Clients.Close();
                return usage;
            }

            var before = Produce(MeasuredRecords);
            if (contender.IsWarmingUp)
            {
                return before.Throughput;
            }

            var (victim, survivor) = contender.SelectVictim(isController: false);
            victim.Process.StopCleanly();
            Produce(MissedRecords);
            victim.Start();
            var rate = Produce(MeasuredRecords).RecordsPerSecond;
            ClusterState.WaitForFullIsr(survivor);
            return [(Metric.Rate, rate), (Metric.RelativeRate, rate / before.RecordsPerSecond)];
        });
}

namespace Barnabas.Compare.Workloads.Ordinary;

/// <summary>
/// Measures the latency of a steady load on many partitions while a killed node restarts and joins their ISRs again. The failover precedes
/// the measurement. Owned by the main thread.
/// </summary>
internal sealed class FollowerReturnWorkload(string name, string title, BrokerSetup setup, int partitions, ClientShape shape)
    : Workload(name, title, setup)
{
    // A default round then spans three checkpoint intervals of the shared journal.
    private const double DurationFactor = 1.5;

    /// <inheritdoc/>
    public override int MinSeconds => Options.DefaultSeconds;

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender) =>
        WithNewTopic(contender, Math.Max(Setup.Nodes, contender.Scaled(partitions)), topic =>
        {
            (Usage Usage, ClientResult Result) Sustain(Action started)
            {
                contender.Clients.Open(contender, Setup, topic, shape);
                started();
                var measured = contender.Clients.Measure(contender, shape.ValueBytes, DurationFactor * contender.Seconds);
                contender.Clients.Close();
                return measured;
            }

            var (usage, healthy) = Sustain(() => { });
            if (contender.IsWarmingUp)
            {
                return usage.Throughput;
            }

            var (victim, survivor) = contender.SelectVictim(isController: false);
            victim.Process.Kill();
            ClusterState.WaitUntilOutOfSync(survivor, victim);
            var returning = Sustain(victim.Launch).Result;
            ClusterState.WaitForFullIsr(survivor);
            return [(Metric.P50, healthy.P50Ms), (Metric.P99, healthy.P99Ms), (Metric.DisturbedP99, returning.P99Ms)];
        });
}

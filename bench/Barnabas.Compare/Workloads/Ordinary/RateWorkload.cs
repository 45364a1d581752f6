namespace Barnabas.Compare.Workloads.Ordinary;

/// <summary>
/// One point of the plot of latency and CPU use against the offered rate. A cluster that falls behind does not fail the run, because its
/// latency and its delivered rate show the backlog. Owned by the main thread.
/// </summary>
internal sealed class RateWorkload(BrokerSetup setup, int partitions, ClientShape shape)
    : Workload($"rate-{shape.Rate}", $"{shape.Rate:N0} records/s", setup)
{
    /// <summary>The offered records per second, at scale 1.</summary>
    public int Rate => shape.Rate;

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender) => WithNewTopic<(Metric, double)[]>(contender, partitions, topic =>
        {
            contender.Clients.Open(contender, Setup, topic, shape);
            var (usage, result) = contender.Clients.Measure(contender, shape.ValueBytes, contender.Seconds);
            contender.Clients.Close();
            return
            [
                (Metric.Delivered, usage.RecordsPerSecond),
                (Metric.Cores, usage.CpuPercent),
                (Metric.P50, result.P50Ms),
                (Metric.P99, result.P99Ms),
            ];
        });
}

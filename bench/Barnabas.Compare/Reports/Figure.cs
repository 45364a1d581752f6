using Barnabas.Compare.Workloads;

namespace Barnabas.Compare.Reports;

/// <summary>One metric of one workload, as a row of a table or chart. Immutable.</summary>
/// <param name="Workload">The workload.</param>
/// <param name="Metric">The metric.</param>
/// <param name="Barnabas">The values of Barnabas.</param>
/// <param name="Kafka">The values of Kafka or another peer, or null if the workload has none.</param>
internal sealed record Figure(Workload Workload, Metric Metric, Samples Barnabas, Samples? Kafka)
{
    /// <summary>How many times better Barnabas is, or null if there is no such number.</summary>
    public double? Ratio => Kafka is null ? null : Metric.GetRatio(Barnabas, Kafka);

    /// <summary>
    /// Whether Barnabas is worse. A disruption that did not end is worse than any that did, and two such are not compared.
    /// </summary>
    public bool IsLoss =>
        Kafka is { IsLowerBound: false }
        && Metric.IsHigherBetter is { } isHigherBetter
        && (Barnabas.IsLowerBound || (isHigherBetter ? Kafka.Median - Barnabas.Median : Barnabas.Median - Kafka.Median) > Tolerance);

    // An outage has one round, and even an undisturbed client has pauses of a fraction of a second.
    private double Tolerance =>
        Workload.IsIsolated
            ? Math.Max(
                Kafka!.Median / 10,
                Metric.Unit switch
                {
                    " s" => 2,
                    " ms" => 200,
                    _ => 0,
                }
            )
            : 0;

    /// <summary>Returns the figures that were measured, by workload and then by metric. Without metrics, it returns all.</summary>
    public static Figure[] Select(Results results, IEnumerable<Workload> workloads, params Metric[] metrics) =>
        [
            .. from workload in workloads
            from metric in metrics.Length > 0 ? metrics : Metric.All
            let ours = results.Find(workload.Name, Contender.Barnabas, metric)
            where ours is not null
            select new Figure(workload, metric, ours, results.Find(workload.Name, Contender.Kafka, metric)),
        ];
}

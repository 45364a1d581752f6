using Barnabas.Cluster.Schedules;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The metrics of schedule partitions, which only their leaders report. Stateless.</summary>
internal static class ScheduleFamilies
{
    private static readonly MetricFamily<(MetricLabels Labels, ScheduleStatus Status)>[] Families =
    [
        new(
            "barnabas_schedule_waiting",
            MetricKind.Gauge,
            p => p.Status.Waiting,
            "Number of records that wait for their due time; a lower bound if the index does not fit in memory"
        ),
        new("barnabas_schedule_held", MetricKind.Gauge, p => p.Status.Held, "Number of held records that wait for a commit or rollback"),
        new("barnabas_schedule_parked", MetricKind.Gauge, p => p.Status.Parked, "Number of parked records"),
        new(
            "barnabas_schedule_overdue_seconds",
            MetricKind.Gauge,
            p => p.Status.OverdueMs / 1000.0,
            "Time by which the earliest pending release or check is late"
        ),
        new(
            "barnabas_schedule_released_total",
            MetricKind.Counter,
            p => p.Status.Released,
            "Number of records that this broker has released to the target"
        ),
    ];

    /// <summary>Writes the metrics, if this broker leads a schedule partition.</summary>
    public static void Write(PrometheusText text, List<PartitionSample> led)
    {
        var samples = new List<(MetricLabels Labels, ScheduleStatus Status)>();
        foreach (var partition in led)
        {
            if (partition.Replica.Extensions.Find<Scheduler>() is { Status: { } status })
            {
                samples.Add((partition.Labels, status));
            }
        }

        foreach (var family in samples.Count > 0 ? Families : [])
        {
            family.Write(text, samples, sample => sample.Labels);
        }
    }
}

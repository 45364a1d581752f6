namespace Barnabas.Compare.Workloads.Outages;

/// <summary>Runs a <see cref="Saturation"/> alone, and keeps the logs unless it has succeeded without any harm. Immutable.</summary>
internal sealed class SaturationWorkload() : OutageWorkload(Saturation.Create(scale: 1))
{
    private static readonly Metric[] Harm =
    [
        Metric.FailedSends,
        Metric.FailedRequests,
        Metric.Lost,
        Metric.Duplicates,
        Metric.Exits,
        Metric.Demotions,
        Metric.LeaderChanges,
        Metric.IsrShrinks,
    ];

    /// <inheritdoc/>
    public override bool IsIsolated => false;

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        // The working directory is deleted after the run.
        var name = $"{Name}-logs-{DateTime.UtcNow:yyyyMMdd-HHmmss}-{Environment.ProcessId}";
        var logs = Directory.CreateDirectory(Path.Combine(contender.Broker.Folder, "..", name));
        var isHarmless = false;
        try
        {
            var values = Run(contender, logs.FullName);
            isHarmless = !values.Any(each => Harm.Contains(each.Metric) && each.Value > 0);
            return values;
        }
        finally
        {
            if (isHarmless || logs.GetFiles() is [])
            {
                logs.Delete(recursive: true);
            }
            else
            {
                Console.Error.WriteLine($"          {Name}: the logs are in {logs.FullName}");
            }
        }
    }
}

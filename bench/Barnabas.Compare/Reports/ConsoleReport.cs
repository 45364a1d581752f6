using Barnabas.Compare.Workloads;

namespace Barnabas.Compare.Reports;

/// <summary>Prints results to standard output. Stateless.</summary>
internal static class ConsoleReport
{
    private static readonly string[] Others = [Contender.Kafka, Contender.Baseline];

    /// <summary>Prints one line per metric: each broker's median and range, and how many times better Barnabas is.</summary>
    public static void Print(Workload workload, WorkloadResult result)
    {
        foreach (var metric in Metric.All)
        {
            if (result.HasOnlyPeer && result.Find(Contender.Kafka, metric) is { } theirs)
            {
                Console.WriteLine($"{workload.Name, -22} {metric.Title, -41}kafka {metric.FormatWithRange(theirs)}");
            }
            else if (result.Find(Contender.Barnabas, metric) is { } ours)
            {
                var others =
                    from name in Others
                    let other = result.Find(name, metric)
                    where other is not null
                    let label = name == Contender.Kafka ? workload.Setup.Peer?.ToLowerInvariant() : name
                    select $"{label} {metric.FormatWithRange(other), -35} ratio {metric.FormatRatio(ours, other), -7}";
                var cells = $"barnabas {metric.FormatWithRange(ours), -35} {string.Concat(others)}";
                Console.WriteLine($"{workload.Name, -22} {metric.Title, -41}{cells.TrimEnd()}");
            }
        }

        if (result.Barnabas is { } build)
        {
            Console.WriteLine($"{workload.Name, -22} Barnabas {build}");
        }

        if (result.GcPausePercent is { } pauses)
        {
            var warmUp = workload.DescribeWarmUp(result);
            Console.WriteLine(
                $"{workload.Name, -22} Kafka {result.Kafka}: heap {result.HeapMiB} MiB; GC pauses {pauses}%; warm-up: {warmUp}"
            );
        }
    }
}

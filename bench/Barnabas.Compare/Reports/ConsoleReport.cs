namespace Barnabas.Compare.Reports;

/// <summary>Prints results to standard output. Stateless.</summary>
internal static class ConsoleReport
{
    private static readonly string[] Others = [Contender.Kafka, Contender.Baseline];

    /// <summary>Prints one line per metric: each broker's median and range, and how many times better Barnabas is.</summary>
    public static void Print(string workload, WorkloadResult result)
    {
        foreach (var metric in Metric.All)
        {
            if (result.Find(Contender.Barnabas, metric) is { } ours)
            {
                var others =
                    from name in Others
                    let other = result.Find(name, metric)
                    where other is not null
                    select $"{name} {metric.FormatWithRange(other), -35} ratio {metric.FormatRatio(ours, other), -7}";
                Console.WriteLine(
                    $"{workload, -13}{metric.Title, -30}barnabas {metric.FormatWithRange(ours), -35} {string.Concat(others)}".TrimEnd()
                );
            }
        }
    }
}

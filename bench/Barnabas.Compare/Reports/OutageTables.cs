using Barnabas.Compare.Workloads;

namespace Barnabas.Compare.Reports;

/// <summary>Renders the results of the outages, which have too many metrics for one row each. Stateless.</summary>
internal static class OutageTables
{
    private const string NotMeasured = "Not measured";

    private static readonly (Metric Writes, Metric Reads)[] Clients =
    [
        (Metric.LibrdkafkaWrites, Metric.LibrdkafkaReads),
        (Metric.JavaWrites, Metric.JavaReads),
        (Metric.DotNetWrites, Metric.DotNetReads),
    ];

    private static readonly Metric[] StandardPauses =
    [
        Metric.LibrdkafkaWrites,
        Metric.LibrdkafkaReads,
        Metric.JavaWrites,
        Metric.JavaReads,
    ];

    /// <summary>Returns one row for each outage, with the longest pause of the standard clients and the lasting harm.</summary>
    public static string? RenderOverview(Results results, Workload[] workloads) =>
        RenderTable(
            "| Fault | Barnabas | Kafka | `doctor` names the node |\n|---|---|---|---|",
            from workload in workloads
            where results.Workloads.ContainsKey(workload.Name)
            let ours = new Run(results, workload, Contender.Barnabas)
            let kafka = new Run(results, workload, Contender.Kafka)
            let mark = Figure.Select(results, [workload]).Any(figure => figure.IsLoss) ? " **(loss)**" : ""
            select $"| {workload.Label}{mark} | {Summarize(ours)} | {Summarize(kafka)} | {DescribeDiagnosis(ours)} |"
        );

    /// <summary>Returns one row for each outage and program, with all figures.</summary>
    public static string? RenderDetails(Results results, Workload[] workloads) =>
        RenderTable(
            "| Fault | Program | librdkafka | Java client | Barnabas's client | Other effects | Observed |\n|---|---|--:|--:|--:|---|--:|",
            from workload in workloads
            where results.Workloads.ContainsKey(workload.Name)
            from row in new[]
            {
                $"| `{workload.Name}`: {workload.Label} | Barnabas | {ListCells(new(results, workload, Contender.Barnabas))} |",
                $"| | Kafka | {ListCells(new(results, workload, Contender.Kafka))} |",
            }
            select row
        );

    private static string? RenderTable(string header, IEnumerable<string> rows) =>
        rows.ToList() is [_, ..] list ? string.Join('\n', [header, .. list]) : null;

    private static string Summarize(Run run)
    {
        if (StandardPauses.Select(run.Find).OfType<Samples>().ToList() is not [_, ..] pauses)
        {
            return NotMeasured;
        }

        // A pause that did not end can be shorter than another client's.
        var longest = new Samples([pauses.Max(pause => pause.Median)]) { IsLowerBound = pauses.Exists(pause => pause.IsLowerBound) };
        return string.Join("; ", [$"{FormatValue(StandardPauses[0], longest)} s", .. ListHarm(run)]);
    }

    private static string DescribeDiagnosis(Run run) => run.Find(Metric.Diagnosed) is { } named ? (named.Min > 0 ? "Yes" : "No") : "";

    private static string ListCells(Run run)
    {
        if (run.Find(Metric.Observed) is null)
        {
            return $"| | | {NotMeasured} |";
        }

        var pauses = Clients.Select(client =>
            $"{run.Describe(client.Writes, value => value)} / {run.Describe(client.Reads, value => value)}"
        );
        string?[] others =
        [
            run.DescribeIfAny(Metric.FailedSends, value => $"failed sends: {value}"),
            run.Describe(Metric.Recovery, value => $"clients need {value} s after the fault's end"),
            run.Find(Metric.Rewritten) is { Median: > 0 } size ? $"{Metric.Rewritten.Format(size)} rewritten" : null,
        ];
        var effects = string.Join("; ", ListHarm(run).Concat(others.OfType<string>()));
        return string.Join(" | ", [.. pauses, effects, run.Describe(Metric.Observed, value => $"{value} s")]);
    }

    private static IEnumerable<string> ListHarm(Run run) =>
        new[]
        {
            run.DescribeIfAny(Metric.Lost, value => $"lost records: {value}"),
            run.DescribeIfAny(Metric.Duplicates, value => $"duplicates: {value}"),
            run.Describe(Metric.LateP90, value => $"p90 of {value} ms"),
            run.DescribeIfAny(Metric.NewClients, value => $"new clients fail for {value} s"),
            run.DescribeIfAny(Metric.Unreadable, value => $"replays fail for {value} s"),
            run.Describe(Metric.Repair, value => run.Find(Metric.Repair)!.IsLowerBound ? "not repaired" : $"repaired after {value} s"),
            run.Find(Metric.DamagedReplicas) is { Median: > 1 }
                ? run.Describe(Metric.DamagedReplicas, value => $"damaged replicas: {value}")
                : null,
            run.DescribeIfAny(Metric.Exits, value => $"node exits: {value}"),
            run.Describe(Metric.Accepted, value => $"{value} of {run.Describe(Metric.Attempts, attempts => attempts)} attempts accepted"),
        }.OfType<string>();

    // One round on a shared machine does not justify fractions of a second. A lower bound must not be rounded up.
    private static string FormatValue(Metric metric, Samples samples) =>
        samples.IsLowerBound ? $"over {Math.Floor(samples.Median):N0}"
        : metric.Unit == " s" && samples.Median < 1 ? "<1"
        : $"{samples.Median:N0}";

    /// <summary>The figures of one program in one outage.</summary>
    private sealed record Run(Results Results, Workload Workload, string Program)
    {
        public Samples? Find(Metric metric) => Results.Find(Workload.Name, Program, metric);

        /// <summary>Returns the text for a figure, which is bold if Barnabas loses it, or null if it was not measured.</summary>
        public string? Describe(Metric metric, Func<string, string> phrase) =>
            Find(metric) is not { } samples ? null
            : Program == Contender.Barnabas && Figure.Select(Results, [Workload], metric) is [{ IsLoss: true }]
                ? $"**{phrase(FormatValue(metric, samples))}**"
            : phrase(FormatValue(metric, samples));

        public string? DescribeIfAny(Metric metric, Func<string, string> phrase) =>
            Find(metric) is { Median: > 0 } ? Describe(metric, phrase) : null;
    }
}

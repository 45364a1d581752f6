using Barnabas.Compare.Workloads;

namespace Barnabas.Compare.Reports;

/// <summary>Renders the generated blocks of the README, the manual and the full results. Stateless.</summary>
internal static class Tables
{
    private const string Manual = "docs/reference/benchmarks.md";

    // No headline comes from a pre-encoded load, whose ratios an ordinary client does not reach. The ratio of the rates depends on the
    // batch size, so small and large batches both have a row.
    private static readonly (string Label, string Workload, Metric Metric)[] Headlines =
    [
        ("CPU time per GB at 5,000 keyed records/s of 1 kB on 100 partitions", "openmessaging", Metric.Cpu),
        ("p99 end-to-end latency under that load", "openmessaging", Metric.P99),
        ("Resident memory of the three nodes under that load", "openmessaging", Metric.Memory),
        ("Records per second from one producer with default settings", "cluster-defaults", Metric.Rate),
        ("Records per second from one producer with batches of 256 KiB", "cluster-bulk", Metric.Rate),
        ("Time from the start of a single node to its first response", "start", Metric.Start),
    ];

    /// <summary>Returns the text of a block. bench/README.md describes the kinds of blocks.</summary>
    /// <exception cref="InvalidOperationException">The block names an unknown workload or metric.</exception>
    public static string Render(string block, Results results) =>
        block.Split(' ') switch
        {
            ["headlines"] => RenderHeadlines(results),
            ["highest-rates"] => RateReport.DescribeHighestRates(results),
            ["conditions"] => RenderConditions(results),
            ["losses"] => RenderLosses(results),
            ["unmeasured"] => RenderUnmeasured(results),
            [Section.Outages] => OutageTables.RenderOverview(results, Catalog.Select(Section.Outages)) ?? "No result is published.",
            ["summary", .. var selectors] => RenderSummary(results, selectors),
            _ => RenderSection(results, SelectWorkloads(block)),
        };

    private static Workload[] SelectWorkloads(string name) =>
        Catalog.Select(name) is { Length: > 0 } workloads
            ? workloads
            : throw new InvalidOperationException($"a block of a page names the unknown workload or section '{name}'");

    private static Metric GetMetric(string key) =>
        Array.Find(Metric.All, metric => metric.Key == key)
        ?? throw new InvalidOperationException($"a block of a page names the unknown metric '{key}'");

    private static string RenderSection(Results results, Workload[] workloads) =>
        JoinParagraphs(
            workloads[0].IsIsolated ? OutageTables.RenderDetails(results, workloads) : RenderFigures(Figure.Select(results, workloads)),
            results.FindMissing(workloads) is { Length: > 0 } missing ? $"No result is published for {ListNames(missing)}." : null
        );

    private static string RenderSummary(Results results, string[] selectors)
    {
        var selected = (
            from selector in selectors
            let parts = selector.Split(':', ',')
            from workload in SelectWorkloads(parts[0])
            from metric in parts.Length > 1 ? parts[1..].Select(GetMetric) : Metric.All
            select (workload, metric)
        ).ToHashSet();
        Figure[] figures = [.. Figure.Select(results, Catalog.All).Where(figure => selected.Contains((figure.Workload, figure.Metric)))];
        return figures.Length > 0 ? RenderWithConditions(results, figures) : "No result is published.";
    }

    private static string RenderUnmeasured(Results results) =>
        Catalog.Sections.Where(section => results.FindMissing(section.Workloads).Length > 0).ToList() is { Count: > 0 } sections
            ? $"These sections of `bench/compare` lack published results: {ListNames(sections.Select(section => section.Name))}."
            : "Every workload of `bench/compare` has a published result.";

    private static string RenderHeadlines(Results results)
    {
        var rows = (
            from headline in Headlines
            from figure in Figure.Select(results, Catalog.Select(headline.Workload), headline.Metric)
            let run = results.Workloads[headline.Workload]
            let heap = headline.Metric == Metric.Memory ? $" (Kafka's heaps have {run.HeapMiB:N0} MiB each)" : ""
            let warmUp = run.WarmUp is { IsCutShort: true } ? " (Kafka's warm-up was cut short)" : ""
            let kafka = figure.Kafka is { } rounds ? figure.Metric.FormatWithRange(rounds) : "Not measured"
            select (Run: run, Text: $"| {headline.Label}{heap}{warmUp} | {figure.Metric.FormatWithRange(figure.Barnabas)} | {kafka} |")
        ).ToList();
        return JoinParagraphs(
            rows.Count == 0
                ? null
                : string.Join('\n', ["| Median (range) | Barnabas | Kafka |", "|---|--:|--:|", .. rows.Select(row => row.Text)]),
            rows.Count == 0 ? null : DescribePrograms(rows.ConvertAll(row => row.Run)),
            DescribeLosses(results)
        );
    }

    private static string? DescribeLosses(Results results)
    {
        var sentences = new List<string>();
        if (FindLosses(results, areOutages: false) is [var worst, ..])
        {
            var extent = worst.Ratio is { } ratio
                ? $"{1 / ratio:0.0} times worse"
                : $"{worst.Metric.Format(worst.Barnabas)} instead of {worst.Metric.Format(worst.Kafka!)}";
            sentences.Add($"The largest loss is in the workload\n\"{worst.Workload.Label}\", where \"{worst.Metric.Title}\" is {extent}.");
        }

        if (FindLostOutages(results) is { Length: > 0 } outages)
        {
            var compared = Figure.Select(results, Catalog.Select(Section.Outages)).Where(figure => figure.Kafka is not null);
            var count = compared.DistinctBy(figure => figure.Workload).Count();
            sentences.Add($"In {outages.Length} of {count} outages, some figure is worse than Kafka's.");
        }

        return sentences.Count == 0
            ? null
            : $"Barnabas also [loses comparisons]({Manual}#where-barnabas-loses). {string.Join(' ', sentences)}";
    }

    private static string DescribePrograms(List<WorkloadResult> runs)
    {
        var builds =
            from run in runs
            group run.Barnabas?.Commit by run.Barnabas?.Version into same
            let commits = string.Join(", ", same.OfType<string>().Distinct())
            select $"{same.Key ?? "of an unrecorded version"}{(commits.Length == 0 ? "" : $" (checkout {commits})")}";
        var kafka = ListAlternatives(runs.Select(run => run.Kafka));
        return $"Barnabas {ListAlternatives(builds)}{(kafka.Length == 0 ? "" : $" and Kafka {kafka}")} shared one machine with the clients"
            + $"\n({ListAlternatives(runs.Select(run => run.Machine))}).";
    }

    private static string RenderWithConditions(Results results, Figure[] figures)
    {
        var workloads = figures.Select(figure => figure.Workload).Distinct().ToList();
        var runs = workloads.ConvertAll(workload => results.Workloads[workload.Name]);
        var rounds = ListAlternatives(workloads.Zip(runs, DescribeRounds));
        var heaps = ListAlternatives(runs.Select(run => run.HeapMiB).Order().Select(heap => heap is null ? null : $"{heap:N0}"));
        var cutShort = ListNames(workloads.Select(each => each.Name).Where(name => results.Workloads[name].WarmUp is { IsCutShort: true }));
        return JoinParagraphs(
            RenderFigures(figures),
            $"{DescribePrograms(runs)} Rounds: {rounds}."
                + (heaps.Length == 0 ? "" : $" JVM heap: {heaps} MiB.")
                + (cutShort.Length == 0 ? "" : $"\n{workloads[0].Setup.Peer}'s warm-up was cut short in {cutShort}.")
        );
    }

    private static string DescribeRounds(Workload workload, WorkloadResult run) =>
        $"{run.CountRounds()} of {(run.Seconds is { } seconds ? workload.DescribeRound(seconds) : "one pass")}"
        + (run.Parallelism > 1 ? $", up to {run.Parallelism} concurrently" : "");

    private static string ListAlternatives(IEnumerable<string?> values) => string.Join(" or ", values.OfType<string>().Distinct());

    private static string ListNames(IEnumerable<string> names) => string.Join(", ", names.Select(name => $"`{name}`"));

    private static string JoinParagraphs(params string?[] paragraphs) => string.Join("\n\n", paragraphs.OfType<string>());

    // A loss without a ratio has no limit, so it comes first.
    private static Figure[] FindLosses(Results results, bool areOutages) =>
        [
            .. Figure
                .Select(results, Catalog.All.Where(each => each.IsIsolated == areOutages))
                .Where(figure => figure.IsLoss)
                .OrderBy(figure => figure.Ratio ?? 0),
        ];

    // Returns the largest loss of each outage, or the loss of records, which no pause outweighs.
    private static Figure[] FindLostOutages(Results results) =>
        [.. FindLosses(results, areOutages: true).OrderBy(figure => figure.Metric != Metric.Lost).DistinctBy(figure => figure.Workload)];

    private static string RenderLosses(Results results)
    {
        var tables = FindLosses(results, areOutages: false)
            .GroupBy(figure => figure.Workload.Setup.Peer)
            .Select(same => RenderWithConditions(results, [.. same]))
            .ToList();
        if (FindLostOutages(results) is { Length: > 0 } outages)
        {
            tables.AddRange(
                "Each of these outages has one round. Only its largest loss is listed, and small differences are ignored.",
                RenderFigures(outages)!
            );
        }

        return tables.Count > 0 ? JoinParagraphs([.. tables]) : "No median in the stored results is worse than that of the other program.";
    }

    private static string RenderConditions(Results results)
    {
        static string GetCells(Workload workload, WorkloadResult run)
        {
            var rounds = DescribeRounds(workload, run);
            var build = run.Barnabas?.ToString() ?? (run.HasOnlyPeer ? "Not measured" : "Not recorded");
            return $"{run.Machine} | {build} | {rounds} | {run.Scale} | {run.Kafka} | "
                + $"{run.HeapMiB:N0} | {workload.DescribeWarmUp(run)} | {run.GcPausePercent}";
        }

        return string.Join(
            '\n',
            [
                "| Workloads | Machine | Barnabas | Rounds | Scale | Kafka | Heap, MiB | Peer's warm-up | GC pauses, % |",
                "|---|---|---|---|--:|---|--:|---|--:|",
                .. from workload in Catalog.All
                where results.Workloads.ContainsKey(workload.Name)
                group $"`{workload.Name}`" by GetCells(workload, results.Workloads[workload.Name]) into same
                select $"| {string.Join(", ", same)} | {same.Key} |",
            ]
        );
    }

    private static string? RenderFigures(Figure[] figures)
    {
        if (figures.Length == 0)
        {
            return null;
        }

        var peer = figures.FirstOrDefault(figure => figure.Kafka is not null)?.Workload.Setup.Peer;
        var lines = new List<string>
        {
            $"| Workload | Measurement | Barnabas |{(peer is null ? "" : $" {peer} | Ratio |")}",
            $"|---|---|--:|{(peer is null ? "" : "--:|--:|")}",
        };
        foreach (var (index, (workload, metric, ours, other)) in figures.Index())
        {
            var label = index > 0 && figures[index - 1].Workload == workload ? "" : $" `{workload.Name}`: {workload.Label}";
            var comparison = other is null ? " | |" : $" {metric.FormatWithRange(other)} | {metric.FormatRatio(ours, other)} |";
            lines.Add($"|{label} | {metric.Title} | {metric.FormatWithRange(ours)} |{(peer is null ? "" : comparison)}");
        }

        return string.Join('\n', lines);
    }
}

using System.Text.RegularExpressions;
using Barnabas.Compare.Workloads;

namespace Barnabas.Compare.Reports;

/// <summary>Derives the documentation's tables and charts from the stored results. Immutable.</summary>
/// <param name="root">The checkout.</param>
internal sealed partial class Publication(string root)
{
    /// <summary>The published results, relative to the checkout.</summary>
    public const string ResultsFile = "bench/results.json";

    private const string ChartFolder = "docs/reference/charts";
    private static readonly string[] Pages = ["README.md", "docs/reference/benchmarks.md"];

    private static readonly string[] Producing =
    [
        "small",
        "idempotent",
        "lz4",
        "zstd",
        "snappy",
        "gzip",
        "chatty",
        "producers",
        "partitions",
    ];
    private static readonly string[] Consuming = ["read", "fanout", "read-wide"];
    private static readonly string[] Streaming = ["steady", "trickle", "steady-wide"];
    private static readonly string[] Sweep =
    [
        .. Catalog.All.Select(workload => workload.Name).Where(name => name.StartsWith("topics-", StringComparison.Ordinal)),
    ];

    // The other workloads use a load generator, whose ratios an ordinary client does not reach.
    private static readonly (string Label, string Workload, Metric Metric)[] Headlines =
    [
        ("Time from start to the first response", "start", Metric.Start),
        ("Resident memory when idle", "start", Metric.Memory),
        ("Private memory when idle", "start", Metric.PrivateMemory),
    ];

    private string ResultsPath => Path.Combine(root, ResultsFile);

    /// <summary>Merges results into the stored ones, without any baseline, and rewrites the tables and charts.</summary>
    /// <exception cref="InvalidOperationException">A workload lacks Kafka's figures, or ran at a reduced scale.</exception>
    public void Publish(Results results)
    {
        var stored = File.Exists(ResultsPath) ? Results.Load(ResultsPath) : Results.Empty();
        foreach (var workload in Catalog.All.Where(workload => results.Workloads.ContainsKey(workload.Name)))
        {
            var result = stored.Workloads[workload.Name] = results.Workloads[workload.Name];
            result.Rounds.Remove(Contender.Baseline);
            if (result.Scale < 1 || (workload.Setup.IncludesKafka && result.Kafka is null))
            {
                throw new InvalidOperationException($"cannot publish {workload.Name}: it ran without Kafka, or with a scale below 1");
            }
        }

        var files = Render(stored);
        stored.Save(ResultsPath);
        Directory.CreateDirectory(Path.Combine(root, ChartFolder));
        files.ForEach(file => File.WriteAllText(Path.Combine(root, file.Path), file.Text));
    }

    /// <summary>Returns the pages and charts that differ from the stored results.</summary>
    public List<string> FindStaleFiles() =>
        [
            .. from file in Render(Results.Load(ResultsPath))
            where !File.Exists(Path.Combine(root, file.Path)) || Read(file.Path) != file.Text
            select file.Path,
        ];

    private string Read(string path) => File.ReadAllText(Path.Combine(root, path)).ReplaceLineEndings("\n");

    private List<(string Path, string Text)> Render(Results results) =>
        [
            .. Pages.Select(page =>
                (
                    page,
                    Block()
                        .Replace(Read(page), block =>
                            $"{block.Groups["begin"]}{RenderBlock(block.Groups["name"].Value, results)}\n{block.Groups["end"]}"
                        )
                )
            ),
            (
                $"{ChartFolder}/cpu.svg",
                Charts.DrawBars(
                    "Broker CPU time per GB, generated load (lower is better)",
                    Figure.Select(results, [.. Producing, .. Consuming, .. Streaming], Metric.Cpu)
                )
            ),
            (
                $"{ChartFolder}/throughput.svg",
                Charts.DrawBars(
                    "Records per second, generated load (higher is better)",
                    Figure.Select(results, [.. Producing, .. Consuming], Metric.Rate)
                )
            ),
        ];

    private static string RenderBlock(string name, Results results) =>
        name switch
        {
            "headlines" => RenderHeadlines(results),
            "conditions" => RenderConditions(results),
            "start" => RenderTable(Figure.Select(results, ["start"])),
            "produce" => RenderTable(Figure.Select(results, Producing)),
            "consume" => RenderTable(Figure.Select(results, Consuming)),
            "latency" => RenderTable(Figure.Select(results, Streaming)),
            "topics" => RenderTable(Figure.Select(results, Sweep)),
            "fsync" => RenderTable(Figure.Select(results, ["fsync", "fsync-steady"])),
            "cold" => RenderTable(Figure.Select(results, ["cold", "catch-up"])),
            "shares" => RenderTable(Figure.Select(results, ["share-1", "share-16"])),
            "many" => RenderTable(Figure.Select(results, ["many"])),
            _ => throw new InvalidOperationException($"a page contains the unknown block '{name}'"),
        };

    private static string RenderHeadlines(Results results) =>
        string.Join(
            '\n',
            [
                "| | Barnabas | Kafka |",
                "|---|--:|--:|",
                .. from headline in Headlines
                from figure in Figure.Select(results, [headline.Workload], headline.Metric)
                where figure.Kafka is not null
                select $"| {headline.Label} | {figure.Metric.Format(figure.Barnabas)} | {figure.Metric.Format(figure.Kafka!)} |",
            ]
        );

    private static string RenderConditions(Results results)
    {
        var groups = results.Workloads.ToLookup(workload =>
            (
                workload.Value.Machine,
                workload.Value.Scale,
                Rounds: workload.Value.Rounds.GetValueOrDefault(Contender.Barnabas)?.Values.FirstOrDefault()?.Count
            )
        );
        return string.Join(
            '\n',
            [
                "| Workloads | Machine | Kafka | Rounds | Scale |",
                "|---|---|---|--:|--:|",
                .. from same in groups
                let names = groups.Count == 1 ? "All" : string.Join(", ", same.Select(workload => $"`{workload.Key}`"))
                let kafka = string.Join(", ", same.Select(workload => workload.Value.Kafka).OfType<string>().Distinct())
                select $"| {names} | {same.Key.Machine} | {kafka} | {same.Key.Rounds} | {same.Key.Scale} |",
            ]
        );
    }

    private static string RenderTable(Figure[] figures)
    {
        if (figures.Length == 0)
        {
            return "The stored results do not include these workloads.";
        }

        var hasKafka = figures.Any(figure => figure.Kafka is not null);
        var lines = new List<string>
        {
            $"| Workload | Measurement | Barnabas |{(hasKafka ? " Kafka | Ratio |" : "")}",
            $"|---|---|--:|{(hasKafka ? "--:|--:|" : "")}",
        };
        foreach (var (index, (workload, metric, ours, kafka)) in figures.Index())
        {
            var label = index > 0 && figures[index - 1].Workload == workload ? "" : $" `{workload.Name}`: {workload.Title}";
            var comparison = kafka is null ? "" : $" {metric.FormatWithRange(kafka)} | {metric.FormatRatio(ours, kafka)} |";
            lines.Add($"|{label} | {metric.Title} | {metric.FormatWithRange(ours)} |{comparison}");
        }

        return string.Join('\n', lines);
    }

    [GeneratedRegex(@"(?<begin><!-- bench/compare: (?<name>[\w-]+) -->\n).*?(?<end><!-- end -->)", RegexOptions.Singleline)]
    private static partial Regex Block();
}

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

    private string ResultsPath => Path.Combine(root, ResultsFile);

    /// <summary>Merges results into the stored ones, without any baseline, and rewrites the tables and charts.</summary>
    /// <exception cref="InvalidOperationException">A workload lacks its peer's figures, or its run was reduced.</exception>
    public void Publish(Results results)
    {
        var stored = File.Exists(ResultsPath) ? Results.Load(ResultsPath) : Results.Empty();
        foreach (var workload in Catalog.All.Where(workload => results.Workloads.ContainsKey(workload.Name)))
        {
            var result = stored.Workloads[workload.Name] = results.Workloads[workload.Name];
            result.Rounds.Remove(Contender.Baseline);
            if (FindObstacle(workload, result) is { } obstacle)
            {
                throw new InvalidOperationException($"cannot publish {workload.Name}: {obstacle}");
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

    /// <summary>Returns why a run with these parameters cannot be published, or null if it can.</summary>
    public static string? FindObstacle(Workload workload, double scale, int rounds, double? seconds, string? settings)
    {
        return scale < 1 || rounds < workload.Rounds || (workload.IsTimed && seconds < workload.MinSeconds) || settings is not null
            ? $"it needs at least {workload.Rounds} rounds of {workload.MinSeconds} s, a scale of at least 1, and no --settings"
            : null;
    }

    private static string? FindObstacle(Workload workload, WorkloadResult result) =>
        workload.Setup.Peer is { } peer && !result.Rounds.ContainsKey(Contender.Kafka)
            ? $"it ran without {peer}"
            : FindObstacle(workload, result.Scale, result.CountRounds(), result.Seconds, result.Settings);

    private string Read(string path) => File.ReadAllText(Path.Combine(root, path)).ReplaceLineEndings("\n");

    private List<(string Path, string Text)> Render(Results results) =>
        [
            .. Pages.Select(page => (page, Block().Replace(Read(page), block => RenderBlock(block, results)))),
            (
                $"{ChartFolder}/cpu.svg",
                Charts.DrawBars(
                    "Broker CPU time per GB, pre-encoded load (lower is better)",
                    Figure.Select(results, Catalog.Select("produce", "consume", "latency"), Metric.Cpu)
                )
            ),
            (
                $"{ChartFolder}/throughput.svg",
                Charts.DrawBars(
                    "Records per second, pre-encoded load (higher is better)",
                    Figure.Select(results, Catalog.Select("produce", "consume"), Metric.Rate)
                )
            ),
        ];

    // A block without stored results keeps its text, which then states where its figures come from.
    private static string RenderBlock(Match block, Results results) =>
        Tables.Render(block.Groups["name"].Value, results) is { } text
            ? $"{block.Groups["begin"]}{text}\n{block.Groups["end"]}"
            : block.Value;

    [GeneratedRegex(@"(?<begin><!-- bench/compare: (?<name>[\w-]+) -->\n).*?(?<end><!-- end -->)", RegexOptions.Singleline)]
    private static partial Regex Block();
}

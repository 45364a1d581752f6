using System.Text.RegularExpressions;
using Barnabas.Compare.Workloads;

namespace Barnabas.Compare.Reports;

/// <summary>Derives the documentation's tables and charts from the stored results. Immutable.</summary>
/// <param name="root">The checkout.</param>
internal sealed partial class Publication(string root)
{
    /// <summary>The published results, relative to the checkout.</summary>
    public const string ResultsFile = "bench/results.json";

    private const string ChartFolder = "bench/charts";
    private static readonly string[] Pages = ["README.md", "docs/reference/benchmarks.md", "bench/RESULTS.md"];

    // These pages need no block, so a checkout may lack them.
    private static readonly string[] OptionalPages = ["docs/operate/healing.md"];

    private string ResultsPath => Path.Combine(root, ResultsFile);

    /// <summary>Merges results into the stored ones, without any baseline, and rewrites the tables and charts.</summary>
    /// <exception cref="InvalidOperationException">The conditions of a new result do not allow its publication.</exception>
    public void Publish(Results results)
    {
        var stored = File.Exists(ResultsPath) ? Results.Load(ResultsPath) : Results.Empty();
        foreach (var workload in Catalog.All.Where(workload => results.Workloads.ContainsKey(workload.Name)))
        {
            var result = results.Workloads[workload.Name];
            result.Rounds.Remove(Contender.Baseline);
            if (workload.IsIsolated && stored.Workloads.TryGetValue(workload.Name, out var earlier))
            {
                result.Complete(earlier);
            }

            // A published result is exempt, so that the pages can always be regenerated from the stored file.
            if (!stored.Contains(workload.Name, result) && result.GetConditions().FindObstacle(workload) is { } obstacle)
            {
                throw new InvalidOperationException(obstacle);
            }

            stored.Workloads[workload.Name] = result;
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
            .. Pages
                .Concat(OptionalPages.Where(page => File.Exists(Path.Combine(root, page))))
                .Select(page => (page, Block().Replace(Read(page), block => RenderBlock(block, results)))),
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
            ($"{ChartFolder}/rates.svg", RateReport.Draw(results)),
        ];

    private static string RenderBlock(Match block, Results results) =>
        $"{block.Groups["begin"]}{Tables.Render(block.Groups["name"].Value, results)}\n{block.Groups["end"]}";

    [GeneratedRegex(@"(?<begin><!-- bench/compare: (?<name>[^\n]+?) -->\n).*?(?<end><!-- end -->)", RegexOptions.Singleline)]
    private static partial Regex Block();
}

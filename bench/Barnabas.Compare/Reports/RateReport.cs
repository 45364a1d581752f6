using Barnabas.Compare.Workloads.Ordinary;
using static Barnabas.Compare.Reports.Svg;

namespace Barnabas.Compare.Reports;

/// <summary>Plots latency and CPU use against the offered rate, and finds the highest rate with a low latency. Stateless.</summary>
internal static class RateReport
{
    private const int MaxP99Ms = 50;
    private const int Top = 72,
        PanelWidth = 220,
        PanelHeight = 220,
        AxisWidth = 42;

    /// <summary>States the highest rate of each program at which the median round has a p99 below the limit.</summary>
    public static string DescribeHighestRates(Results results)
    {
        var figures = Figure.Select(results, OrdinaryCatalog.Rates, Metric.P99);
        return figures.Length == 0
            ? "No result is published."
            : $"| Records per second, with a p99 limit of {MaxP99Ms} ms | Barnabas | Kafka |\n|---|--:|--:|\n"
                + $"| Highest measured rate below the limit | {DescribeBoth(isBelow: true)} |\n"
                + $"| Lowest measured rate above the limit | {DescribeBoth(isBelow: false)} |";

        string DescribeBoth(bool isBelow) => $"{Describe(each => each.Barnabas, isBelow)} | {Describe(each => each.Kafka, isBelow)}";

        string Describe(Func<Figure, Samples?> select, bool isBelow)
        {
            var matching = figures.Where(figure => select(figure) is { } p99 && (p99.Median < MaxP99Ms) == isBelow);
            return (isBelow ? matching.LastOrDefault() : matching.FirstOrDefault()) is { } found ? $"{GetRate(found):N0}" : "None";
        }
    }

    /// <summary>Draws one panel for each metric.</summary>
    public static string Draw(Results results)
    {
        const string Title = "Three nodes at a rising rate of keyed 1 kB records (lower is better)";
        double[] latencies = [1, 10, 100, 1000, 10_000, 100_000];
        Panel[] panels =
        [
            new(Metric.P50, "p50 latency, ms", latencies, Math.Log),
            new(Metric.P99, "p99 latency, ms", latencies, Math.Log),
            new(Metric.Cores, "CPU use, % of one core", [0, 50, 100, 150, 200], value => value),
        ];
        return Document(
            Title,
            Top + PanelHeight + 44,
            [
                Text(0, 18, Title, bold: true),
                Text(0, 38, "Points are medians, and vertical lines show the range. The rate and latency axes are logarithmic.", size: 12),
                Legend(Width - 190, 18),
                .. panels.SelectMany((panel, index) => DrawPanel(panel, (index * Width / panels.Length) + AxisWidth, results)),
            ]
        );
    }

    private static IEnumerable<string> DrawPanel(Panel panel, int left, Results results)
    {
        var rates = OrdinaryCatalog.Rates;
        double GetX(int rate) => left + (PanelWidth * Math.Log((double)rate / rates[0].Rate, (double)rates[^1].Rate / rates[0].Rate));

        yield return Text(left, Top - 10, panel.Title, size: 12, bold: true);
        yield return Text(left + (PanelWidth / 2), Top + PanelHeight + 36, "Offered records per second", size: 12, anchor: "middle");
        foreach (var tick in panel.Ticks)
        {
            yield return Line(left, panel.GetY(tick), left + PanelWidth, panel.GetY(tick), Ink, width: 0.3);
            yield return Text(left - 4, panel.GetY(tick) + 4, Abbreviate(tick), size: 11, anchor: "end");
        }

        foreach (var workload in rates)
        {
            yield return Text(GetX(workload.Rate), Top + PanelHeight + 17, Abbreviate(workload.Rate), size: 11, anchor: "middle");
        }

        var points =
            from figure in Figure.Select(results, rates, panel.Metric)
            from series in GetSeries(figure)
            group (X: GetX(GetRate(figure)), series.Samples) by series.Color;
        foreach (var curve in points)
        {
            var corners = string.Join(' ', curve.Select(point => $"{point.X:0.#},{panel.GetY(point.Samples.Median):0.#}"));
            yield return $"""<polyline points="{corners}" fill="none" stroke="{curve.Key}" stroke-width="2"/>""";
            foreach (var (x, samples) in curve)
            {
                yield return Line(x, panel.GetY(samples.Min), x, panel.GetY(samples.Max), curve.Key, width: 1);
                yield return $"""<circle cx="{x:0.#}" cy="{panel.GetY(samples.Median):0.#}" r="3" fill="{curve.Key}"/>""";
            }
        }
    }

    private static int GetRate(Figure figure) => ((RateWorkload)figure.Workload).Rate;

    private static string Abbreviate(double value) => value < 1000 ? $"{value}" : $"{value / 1000}k";

    private sealed record Panel(Metric Metric, string Title, double[] Ticks, Func<double, double> Scale)
    {
        public double GetY(double value) =>
            Top + (PanelHeight * (Scale(Ticks[^1]) - Scale(Math.Clamp(value, Ticks[0], Ticks[^1]))) / (Scale(Ticks[^1]) - Scale(Ticks[0])));
    }
}

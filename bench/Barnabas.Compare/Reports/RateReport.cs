using Barnabas.Compare.Workloads.Ordinary;
using static Barnabas.Compare.Reports.Svg;

namespace Barnabas.Compare.Reports;

/// <summary>Plots latency and CPU use against the offered rate, and finds the highest rate with a low latency. Stateless.</summary>
internal static class RateReport
{
    // A round of 20 s that ends one second late delivers this share of its rate.
    private const double MinDeliveredShare = 0.95;
    private const int Top = 72,
        PanelWidth = 220,
        PanelHeight = 220,
        AxisWidth = 42;

    /// <summary>States the highest rate of each program at which the median round has a p99 below each limit.</summary>
    public static string DescribeHighestRates(Results results)
    {
        string Describe(string contender, int limitMs)
        {
            var rates = OrdinaryCatalog.Rates;
            var p99s = Array.ConvertAll(rates, workload => results.Find(workload.Name, contender, Metric.P99));
            var next = Array.FindLastIndex(p99s, p99 => p99?.Median < limitMs) + 1;
            var highest = next > 0 ? $"{rates[next - 1].Rate:N0}" : "None";
            return next == rates.Length ? $"{highest} or more"
                : p99s[next] is { } missed ? $"{highest} ({Metric.P99.Format(missed)} at {rates[next].Rate:N0})"
                : $"{highest} (no result at {rates[next].Rate:N0})";
        }

        if (results.FindMissing(OrdinaryCatalog.Rates).Length == OrdinaryCatalog.Rates.Length)
        {
            return "No highest rate is published.";
        }

        return string.Join(
            '\n',
            [
                "| Highest offered rate, in records per second (and the p99 at the next) | Barnabas | Kafka |",
                "|---|--:|--:|",
                .. from limitMs in (int[])[50, 1000]
                let ours = Describe(Contender.Barnabas, limitMs)
                select $"| With a p99 below {limitMs:N0} ms | {ours} | {Describe(Contender.Kafka, limitMs)} |",
            ]
        );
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
                Text(
                    0,
                    38,
                    "Points are medians, and vertical lines show the range. At a hollow point, the cluster has fallen behind.",
                    size: 12
                ),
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
            let rate = ((RateWorkload)figure.Workload).Rate
            let delivered = results.Find(
                figure.Workload.Name,
                series.Color == Blue ? Contender.Barnabas : Contender.Kafka,
                Metric.Delivered
            )
            group (X: GetX(rate), series.Samples, IsBehind: delivered?.Median < rate * MinDeliveredShare) by series.Color;
        foreach (var curve in points)
        {
            var corners = string.Join(' ', curve.Select(point => $"{point.X:0.#},{panel.GetY(point.Samples.Median):0.#}"));
            yield return $"""<polyline points="{corners}" fill="none" stroke="{curve.Key}" stroke-width="2"/>""";
            foreach (var (x, samples, isBehind) in curve)
            {
                yield return Line(x, panel.GetY(samples.Min), x, panel.GetY(samples.Max), curve.Key, width: 1);
                var (y, fill) = (panel.GetY(samples.Median), isBehind ? "white" : curve.Key);
                yield return $"""<circle cx="{x:0.#}" cy="{y:0.#}" r="3.5" fill="{fill}" stroke="{curve.Key}"/>""";
            }
        }
    }

    private static string Abbreviate(double value) => value < 1000 ? $"{value}" : $"{value / 1000}k";

    private sealed record Panel(Metric Metric, string Title, double[] Ticks, Func<double, double> Scale)
    {
        public double GetY(double value) =>
            Top + (PanelHeight * (Scale(Ticks[^1]) - Scale(Math.Clamp(value, Ticks[0], Ticks[^1]))) / (Scale(Ticks[^1]) - Scale(Ticks[0])));
    }
}

using Barnabas.Compare.Workloads;

namespace Barnabas.Compare.Reports;

/// <summary>
/// Draws SVG charts. The background is transparent, and every color has a contrast of about 4 to 1 against both white and near black, so
/// one file serves light and dark pages. Stateless.
/// </summary>
internal static class Charts
{
    private const string Ink = "#767d86", Blue = "#2b7de0", Orange = "#c9661a";
    private const int Width = 820;

    /// <summary>Draws a pair of bars for each figure. Workloads differ by orders of magnitude, so each pair has its own scale.</summary>
    public static string DrawBars(string title, Figure[] figures)
    {
        const int Top = 62, RowHeight = 40, BarHeight = 14, Left = 310, MaxLength = 410;
        var shapes = new List<string>
        {
            Text(0, 18, title, bold: true),
            Text(0, 38, "Bars are medians, and lines show the range. Each row has its own scale.", size: 12),
            Legend(Width - 190, 18),
        };
        foreach (var (row, figure) in figures.Index())
        {
            var top = Top + (row * RowHeight);
            var scale = MaxLength / Math.Max(Math.Max(figure.Barnabas.Max, figure.Kafka?.Max ?? 0), double.Epsilon);
            shapes.Add(Text(Left - 10, top + BarHeight + 5, figure.Workload.Title, anchor: "end"));
            foreach (var (index, (samples, color)) in GetSeries(figure).Index())
            {
                var (y, end) = (top + (index * (BarHeight + 2)), Left + (samples.Max * scale));
                shapes.Add($"""<rect x="{Left}" y="{y}" width="{samples.Median * scale:0.#}" height="{BarHeight}" fill="{color}"/>""");
                shapes.Add(Line(Left + (samples.Min * scale), y + 7, end, y + 7, Ink, width: 2));
                shapes.Add(Text(end + 6, y + 11, figure.Metric.Format(samples), color, size: 12));
            }
        }

        return Document(title, Top + (figures.Length * RowHeight), shapes);
    }

    /// <summary>Draws throughput and CPU time against the number of topics, side by side.</summary>
    public static string DrawSweep(Figure[] rates, Figure[] costs) => Document("Throughput and CPU time by the number of topics", 340,
    [
        .. DrawLines(0, "Million records per second (higher is better)", rates, divisor: 1e6),
        .. DrawLines(Width / 2, "Broker CPU seconds per GB (lower is better)", costs, divisor: 1),
        Legend((Width / 2) - 85, 332),
    ]);

    private static IEnumerable<string> DrawLines(int left, string title, Figure[] figures, double divisor)
    {
        const int Top = 48, Bottom = 262, AxisLeft = 40, AxisWidth = 345, Inset = 28, LabelHeight = 14;
        yield return Text(left, 18, title, bold: true);
        yield return Text(left + AxisLeft + (AxisWidth / 2), Bottom + 42, "Topics of 8 partitions", anchor: "middle");
        if (figures.Length == 0)
        {
            yield break;
        }

        var highest = figures.SelectMany(GetSeries).Max(series => series.Samples.Max) / divisor;
        var step = GetTickStep(highest);
        var ticks = (int)Math.Ceiling(highest / step);
        double GetY(double value) => Bottom - ((Bottom - Top) * value / divisor / (ticks * step));
        for (var tick = 0; tick <= ticks; tick++)
        {
            var y = GetY(tick * step * divisor);
            yield return Line(left + AxisLeft, y, left + AxisLeft + AxisWidth, y, Ink, width: tick == 0 ? 1 : 0.25);
            yield return Text(left + AxisLeft - 6, y + 4, Metric.FormatNumber(tick * step), size: 12, anchor: "end");
        }

        // The horizontal axis is logarithmic.
        var counts = Array.ConvertAll(figures, figure => ((SpreadWorkload)figure.Workload).Topics.Topics);
        var span = Math.Max(1, Math.Log2((double)counts[^1] / counts[0]));
        double GetX(int index) =>
            left + AxisLeft + Inset + ((AxisWidth - (2 * Inset)) * Math.Log2((double)counts[index] / counts[0]) / span);
        foreach (var (index, figure) in figures.Index())
        {
            var (x, series) = (GetX(index), GetSeries(figure));
            yield return Text(x, Bottom + 22, $"{counts[index]:N0}", size: 12, anchor: "middle");
            foreach (var (number, (samples, color)) in series.Index())
            {
                var y = GetY(samples.Median);
                if (index > 0 && GetSeries(figures[index - 1]).ElementAtOrDefault(number).Samples is { } previous)
                {
                    yield return Line(GetX(index - 1), GetY(previous.Median), x, y, color, width: 2.5);
                }

                yield return Line(x, GetY(samples.Min), x, GetY(samples.Max), color, width: 1);
                yield return $"""<circle cx="{x:0.#}" cy="{y:0.#}" r="4" fill="{color}"/>""";

                // Only the last points have labels, which would collide elsewhere. The upper label makes way for the lower one.
                if (index == figures.Length - 1)
                {
                    var lowestY = series.Max(other => GetY(other.Samples.Median));
                    var labelY = y < lowestY ? Math.Min(y, lowestY - LabelHeight) : y;
                    yield return Text(x + 8, labelY, Metric.FormatNumber(samples.Median / divisor), color, size: 12, bold: true);
                }
            }
        }
    }

    // Returns 1, 2 or 5 times a power of ten, so that at most six steps reach the value.
    private static double GetTickStep(double highest)
    {
        var power = Math.Pow(10, Math.Floor(Math.Log10(highest / 6)));
        return power * Array.Find([1, 2, 5, 10], factor => highest / (power * factor) <= 6);
    }

    private static (Samples Samples, string Color)[] GetSeries(Figure figure) =>
        figure.Kafka is null ? [(figure.Barnabas, Blue)] : [(figure.Barnabas, Blue), (figure.Kafka, Orange)];

    private static string Legend(int x, int y) => string.Join('\n',
        $"""<rect x="{x}" y="{y - 11}" width="12" height="12" fill="{Blue}"/>""", Text(x + 17, y, "Barnabas", Blue, bold: true),
        $"""<rect x="{x + 105}" y="{y - 11}" width="12" height="12" fill="{Orange}"/>""", Text(x + 122, y, "Kafka", Orange, bold: true));

    private static string Line(double x1, double y1, double x2, double y2, string color, double width) =>
        $"""<path d="M{x1:0.#} {y1:0.#}L{x2:0.#} {y2:0.#}" stroke="{color}" stroke-width="{width}"/>""";

    private static string Text(
        double x, double y, string text, string color = Ink, int size = 13, string anchor = "start", bool bold = false) =>
        $"<text x=\"{x:0.#}\" y=\"{y:0.#}\" fill=\"{color}\" font-size=\"{size}\" text-anchor=\"{anchor}\""
        + $"{(bold ? " font-weight=\"bold\"" : "")}>{text}</text>";

    private static string Document(string title, int height, IEnumerable<string> shapes) => $"""
        <svg xmlns="http://www.w3.org/2000/svg" width="{Width}" height="{height}" viewBox="0 0 {Width} {height}" role="img"
          font-family="Helvetica, Arial, sans-serif">
        <title>{title}</title>
        {string.Join('\n', shapes)}
        </svg>

        """;
}

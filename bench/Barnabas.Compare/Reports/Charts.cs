using static Barnabas.Compare.Reports.Svg;

namespace Barnabas.Compare.Reports;

/// <summary>Draws bar charts. Stateless.</summary>
internal static class Charts
{
    /// <summary>Draws a pair of bars for each figure. Workloads differ by orders of magnitude, so each pair has its own scale.</summary>
    public static string DrawBars(string title, Figure[] figures)
    {
        const int Top = 62,
            RowHeight = 40,
            BarHeight = 14,
            Left = 310,
            MaxLength = 410;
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
}

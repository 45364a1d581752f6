namespace Barnabas.Compare.Reports;

/// <summary>
/// Draws SVG charts. The background is transparent, and every color has a contrast of about 4 to 1 against both white and near black, so
/// one file serves light and dark pages. Stateless.
/// </summary>
internal static class Charts
{
    private const string Ink = "#767d86",
        Blue = "#2b7de0",
        Orange = "#c9661a";
    private const int Width = 820;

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

    private static (Samples Samples, string Color)[] GetSeries(Figure figure) =>
        figure.Kafka is null ? [(figure.Barnabas, Blue)] : [(figure.Barnabas, Blue), (figure.Kafka, Orange)];

    private static string Legend(int x, int y) =>
        string.Join(
            '\n',
            $"""<rect x="{x}" y="{y - 11}" width="12" height="12" fill="{Blue}"/>""",
            Text(x + 17, y, "Barnabas", Blue, bold: true),
            $"""<rect x="{x + 105}" y="{y - 11}" width="12" height="12" fill="{Orange}"/>""",
            Text(x + 122, y, "Kafka", Orange, bold: true)
        );

    private static string Line(double x1, double y1, double x2, double y2, string color, double width) =>
        $"""<path d="M{x1:0.#} {y1:0.#}L{x2:0.#} {y2:0.#}" stroke="{color}" stroke-width="{width}"/>""";

    private static string Text(
        double x,
        double y,
        string text,
        string color = Ink,
        int size = 13,
        string anchor = "start",
        bool bold = false
    ) =>
        $"<text x=\"{x:0.#}\" y=\"{y:0.#}\" fill=\"{color}\" font-size=\"{size}\" text-anchor=\"{anchor}\""
        + $"{(bold ? " font-weight=\"bold\"" : "")}>{text}</text>";

    private static string Document(string title, int height, IEnumerable<string> shapes) =>
        $"""
            <svg xmlns="http://www.w3.org/2000/svg" width="{Width}" height="{height}" viewBox="0 0 {Width} {height}" role="img"
              font-family="Helvetica, Arial, sans-serif">
            <title>{title}</title>
            {string.Join('\n', shapes)}
            </svg>

            """;
}

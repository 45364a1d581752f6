namespace Barnabas.Compare.Reports;

/// <summary>
/// The elements of the charts. The background is transparent, and every color has a contrast of about 4 to 1 against both white and near
/// black, so one file serves light and dark pages. Stateless.
/// </summary>
internal static class Svg
{
    public const string Ink = "#767d86",
        Blue = "#2b7de0",
        Orange = "#c9661a";
    public const int Width = 820;

    public static (Samples Samples, string Color)[] GetSeries(Figure figure) =>
        figure.Kafka is null ? [(figure.Barnabas, Blue)] : [(figure.Barnabas, Blue), (figure.Kafka, Orange)];

    public static string Legend(int x, int y) =>
        string.Join(
            '\n',
            $"""<rect x="{x}" y="{y - 11}" width="12" height="12" fill="{Blue}"/>""",
            Text(x + 17, y, "Barnabas", Blue, bold: true),
            $"""<rect x="{x + 105}" y="{y - 11}" width="12" height="12" fill="{Orange}"/>""",
            Text(x + 122, y, "Kafka", Orange, bold: true)
        );

    public static string Line(double x1, double y1, double x2, double y2, string color, double width) =>
        $"""<path d="M{x1:0.#} {y1:0.#}L{x2:0.#} {y2:0.#}" stroke="{color}" stroke-width="{width}"/>""";

    public static string Text(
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

    public static string Document(string title, int height, IEnumerable<string> shapes) =>
        $"""
            <svg xmlns="http://www.w3.org/2000/svg" width="{Width}" height="{height}" viewBox="0 0 {Width} {height}" role="img"
              font-family="Helvetica, Arial, sans-serif">
            <title>{title}</title>
            {string.Join('\n', shapes)}
            </svg>

            """;
}

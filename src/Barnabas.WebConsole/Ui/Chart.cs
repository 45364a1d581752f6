using System.Globalization;
using System.Text;
using Barnabas.Operations.Statistics;

namespace Barnabas.WebConsole.Ui;

/// <summary>A line of a chart. Immutable.</summary>
/// <param name="Name">The label in the legend.</param>
/// <param name="Latest">The last known value.</param>
/// <param name="Line">The SVG path of the line.</param>
/// <param name="Area">The SVG path of the area below it.</param>
/// <param name="Values">The formatted points, separated by <c>|</c>, for the crosshair.</param>
public sealed record ChartLine(string Name, string Latest, string Line, string Area, string Values);

/// <summary>The unit of a chart.</summary>
/// <param name="Format">Formats a value.</param>
/// <param name="Step">The factor between two prefixes of the unit, so that the axis ends at a round value.</param>
internal sealed record ChartUnit(Func<double, string> Format, int Step = 1000)
{
    public static ChartUnit Bytes { get; } = new(value => Figures.Bytes((long)value)!, 1024);

    public static ChartUnit ByteRate { get; } = new(value => Figures.ByteRate(value)!, 1024);

    public static ChartUnit Rate { get; } = new(value => Figures.Rate(value)!);

    public static ChartUnit Count { get; } = new(value => Figures.Compact(value));

    public static ChartUnit Milliseconds { get; } = new(value => Figures.Duration(value / 1000)!);

    public static ChartUnit Seconds { get; } = new(value => Figures.Duration(value)!, 60);
}

/// <summary>
/// A time series chart. Its paths are stretched to the size of the page, and its labels are HTML, so it needs no inline style and no
/// script. Immutable.
/// </summary>
/// <param name="Title">The heading.</param>
/// <param name="Lines">The lines.</param>
/// <param name="ValueLabels">The labels of the vertical axis, from the top.</param>
/// <param name="TimeLabels">The labels of the horizontal axis.</param>
/// <param name="FirstMs">The time of the first point, in Unix milliseconds.</param>
/// <param name="StepMs">The time between two points.</param>
public sealed record Chart(
    string Title,
    IReadOnlyList<ChartLine> Lines,
    IReadOnlyList<string> ValueLabels,
    IReadOnlyList<string> TimeLabels,
    long FirstMs,
    int StepMs
)
{
    /// <summary>The size of the coordinate system of the paths.</summary>
    public const int Width = 1000,
        Height = 200;

    /// <summary>The step of the samples that brokers always take.</summary>
    private const int SampleMs = 10_000;

    /// <summary>Whether no line has a point.</summary>
    public bool IsEmpty => Lines.All(line => line.Line.Length == 0);

    /// <summary>Draws series in which NaN is a gap.</summary>
    internal static Chart Create(string title, TimeGrid grid, ChartUnit unit, params (string Name, double[] Values)[] series)
    {
        series = [.. series.Select(each => (each.Name, Smooth(each.Values, SampleMs / grid.StepMs)))];
        var top = RoundUp(series.SelectMany(each => each.Values).Where(double.IsFinite).DefaultIfEmpty().Max(), unit.Step);
        var span = (long)grid.StepMs * (grid.Count - 1);
        var format =
            span > 86_400_000 ? "MMM d"
            : span > 1_800_000 ? "HH:mm"
            : "HH:mm:ss";
        return new Chart(
            title,
            [
                .. series.Select(each => new ChartLine(
                    each.Name,
                    each.Values.Where(double.IsFinite).Select(unit.Format).LastOrDefault("–"),
                    Draw(each.Values, top, isArea: false, IsBetweenSamples),
                    Draw(each.Values, top, isArea: true, IsBetweenSamples),
                    string.Join('|', each.Values.Select(value => double.IsFinite(value) ? unit.Format(value) : "–"))
                )),
            ],
            [unit.Format(top), unit.Format(top / 2), "0"],
            [
                .. Enumerable
                    .Range(0, 3)
                    .Select(index =>
                        DateTimeOffset
                            .FromUnixTimeMilliseconds(grid.GetTimeMs(0) + (span * index / 2))
                            .ToString(format, CultureInfo.InvariantCulture)
                    ),
            ],
            grid.GetTimeMs(0),
            grid.StepMs
        );

        bool IsBetweenSamples(int index) => grid.GetTimeMs(index) % SampleMs != 0;
    }

    /// <summary>Returns the path of a trend without axes, or null if it has fewer than two points.</summary>
    internal static string? DrawSparkline(IReadOnlyList<double> values) =>
        values.Count(double.IsFinite) < 2 ? null : Draw(values, Math.Max(values.Where(double.IsFinite).Max(), 1), isArea: false);

    // Brokers take one-second samples only while a page is open, and older points repeat a ten-second sample. The mean over the last ten
    // seconds gives both parts the same resolution, and still moves every second.
    private static double[] Smooth(double[] values, int count) =>
        count <= 1
            ? values
            :
            [
                .. values.Select(
                    (value, i) =>
                        double.IsFinite(value) ? values[Math.Max(i + 1 - count, 0)..(i + 1)].Where(double.IsFinite).Average() : value
                ),
            ];

    private static double RoundUp(double value, int step)
    {
        if (value <= 0)
        {
            return 2;
        }

        var unit = Math.Pow(step, Math.Max(Math.Floor(Math.Log(value, step)), 0));
        var magnitude = unit * Math.Pow(10, Math.Floor(Math.Log10(value / unit)));
        return Math.Min(
            magnitude * new[] { 1.2, 1.6, 2, 3, 4, 6, 8, 10.0 }.FirstOrDefault(factor => factor * magnitude >= value, 10),
            unit * step
        );
    }

    private static string Draw(IReadOnlyList<double> values, double top, bool isArea, Func<int, bool>? maySkip = null)
    {
        var path = new StringBuilder();
        for (var i = 0; i < values.Count; i++)
        {
            var isInside = i > 0 && i + 1 < values.Count && double.IsFinite(values[i - 1]) && double.IsFinite(values[i + 1]);
            if (!double.IsFinite(values[i]) || (isInside && maySkip?.Invoke(i) == true))
            {
                continue;
            }

            var x = i * Width / Math.Max(values.Count - 1, 1);
            var y = Math.Round(Height - (values[i] / top * Height), 1);
            if (i == 0 || !double.IsFinite(values[i - 1]))
            {
                // The line to the same point makes an isolated value visible.
                path.Append(CultureInfo.InvariantCulture, $"M{x} {(isArea ? Height : y)}");
            }

            path.Append(CultureInfo.InvariantCulture, $"L{x} {y}");
            path.Append(isArea && (i + 1 == values.Count || !double.IsFinite(values[i + 1])) ? $"V{Height}Z" : "");
        }

        return path.ToString();
    }
}

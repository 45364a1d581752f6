using System.Globalization;

namespace Barnabas.App.KafkaScripts;

/// <summary>A table in the layout of Kafka's tools, with "-" for a missing value. Used by one caller.</summary>
/// <param name="columns">The name and the minimum width of each column.</param>
internal sealed class ToolTable(params (string Name, int Width)[] columns)
{
    private readonly List<string[]> _rows =
    [
        [.. columns.Select(column => column.Name)],
    ];

    /// <summary>Adds a row.</summary>
    public void Add(params object?[] cells) =>
        _rows.Add([.. cells.Select(cell => Convert.ToString(cell, CultureInfo.InvariantCulture) is { Length: > 0 } text ? text : "-")]);

    /// <summary>Prints the table.</summary>
    public void Write(TextWriter output)
    {
        var widths = columns.Select((column, index) => Math.Max(column.Width, _rows.Max(row => row[index].Length))).ToArray();
        foreach (var row in _rows)
        {
            output.WriteLine(string.Join(' ', row.Select((cell, index) => cell.PadRight(widths[index]))).TrimEnd());
        }
    }
}

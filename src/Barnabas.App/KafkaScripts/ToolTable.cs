using System.Globalization;

namespace Barnabas.App.KafkaScripts;

/// <summary>Rows in columns as Kafka's tools print them, with "-" for what is not known. Used by one caller.</summary>
/// <param name="columns">Each with its least width.</param>
internal sealed class ToolTable(params (string Name, int Width)[] columns)
{
    private readonly List<string[]> _rows = [[.. columns.Select(column => column.Name)]];

    /// <summary>Adds a row.</summary>
    public void Add(params object?[] cells) => _rows.Add([.. cells.Select(cell => Convert.ToString(cell, CultureInfo.InvariantCulture) is { Length: > 0 } text ? text : "-")]);

    /// <summary>Prints everything.</summary>
    public void Write(TextWriter output)
    {
        var widths = columns.Select((column, index) => Math.Max(column.Width, _rows.Max(row => row[index].Length))).ToArray();
        foreach (var row in _rows)
        {
            output.WriteLine(string.Join(' ', row.Select((cell, index) => cell.PadRight(widths[index]))).TrimEnd());
        }
    }
}

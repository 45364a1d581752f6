using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Barnabas.Operations.Text;

namespace Barnabas.App.Output;

/// <summary>The tabular output of a command, printed as aligned columns or as JSON. Used by one caller.</summary>
/// <param name="columns">The column names. The JSON property names are their camel-case forms.</param>
internal sealed class Table(params string[] columns)
{
    /// <summary>The help text of <c>-o</c>.</summary>
    public const string FormatHelp = "The output format: table, json (one array) or jsonl (one line per row). Default: table";

    /// <summary>The cell for a value that cannot be determined. It is null in JSON.</summary>
    public static readonly object Unknown = new();

    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private readonly List<object?[]> _rows = [];

    /// <summary>Adds a row of strings, numbers, sizes, Booleans, lists of numbers or strings, or null for missing values.</summary>
    public void Add(params object?[] cells) => _rows.Add(cells);

    /// <summary>Prints the table.</summary>
    /// <exception cref="ArgumentException">The format is unknown.</exception>
    public void Print(string? format, Stream output)
    {
        switch (format)
        {
            case null or "table":
                output.Write(Encoding.UTF8.GetBytes(FormatTable()));
                break;
            case "json":
                using (var json = new Utf8JsonWriter(output, Options with { Indented = true }))
                {
                    json.WriteStartArray();
                    _rows.ForEach(row => WriteRow(json, row));
                    json.WriteEndArray();
                }

                output.Write("\n"u8);
                break;
            case "jsonl":
                foreach (var row in _rows)
                {
                    using (var json = new Utf8JsonWriter(output, Options))
                    {
                        WriteRow(json, row);
                    }

                    output.Write("\n"u8);
                }

                break;
            default:
                throw new ArgumentException($"-o {format}: expected one of table, json, jsonl");
        }
    }

    /// <inheritdoc cref="Print(string, Stream)"/>
    public void Print(string? format, TextWriter output)
    {
        using var buffer = new MemoryStream();
        Print(format, buffer);
        output.Write(Encoding.UTF8.GetString(buffer.GetBuffer(), 0, (int)buffer.Length));
    }

    private string FormatTable()
    {
        var rows = _rows
            .Select(row => row.Select(FormatCell).ToArray())
            .Prepend([.. columns.Select(column => column.ToUpperInvariant())])
            .ToList();
        var widths = columns.Select((_, column) => rows.Max(row => row[column].Length)).ToArray();
        var isNumber = columns.Select((_, column) => _rows.Exists(cells => cells[column] is long or int or double or ByteCount)).ToArray();
        var text = new StringBuilder();
        foreach (var row in rows)
        {
            for (var i = 0; i < row.Length; i++)
            {
                // Numbers are right-aligned.
                text.Append(
                        isNumber[i] ? row[i].PadLeft(widths[i])
                        : i + 1 < row.Length ? row[i].PadRight(widths[i])
                        : row[i]
                    )
                    .Append(i + 1 < row.Length ? "  " : "\n");
            }
        }

        return text.ToString();
    }

    private static string FormatCell(object? cell) =>
        cell switch
        {
            null => "-",
            _ when cell == Unknown => "unknown",
            string text => Terminal.Escape(Encoding.UTF8.GetBytes(text)),
            bool isTrue => isTrue ? "yes" : "no",
            IEnumerable<int> numbers => string.Join(',', numbers),
            string[] texts => FormatCell(string.Join("; ", texts)),
            _ => Convert.ToString(cell, CultureInfo.InvariantCulture)!,
        };

    private void WriteRow(Utf8JsonWriter json, object?[] row)
    {
        json.WriteStartObject();
        for (var i = 0; i < columns.Length; i++)
        {
            json.WritePropertyName(ToPropertyName(columns[i]));
            switch (row[i])
            {
                case var cell when cell is null || cell == Unknown:
                    json.WriteNullValue();
                    break;
                case bool isTrue:
                    json.WriteBooleanValue(isTrue);
                    break;
                case string text:
                    json.WriteStringValue(text);
                    break;
                case ByteCount size:
                    json.WriteNumberValue(size.Bytes);
                    break;
                case double number:
                    json.WriteNumberValue(number);
                    break;
                case IEnumerable<int> numbers:
                    json.WriteStartArray();
                    foreach (var number in numbers)
                    {
                        json.WriteNumberValue(number);
                    }

                    json.WriteEndArray();
                    break;
                case string[] texts:
                    json.WriteStartArray();
                    foreach (var text in texts)
                    {
                        json.WriteStringValue(text);
                    }

                    json.WriteEndArray();
                    break;
                default:
                    json.WriteNumberValue(Convert.ToInt64(row[i], CultureInfo.InvariantCulture));
                    break;
            }
        }

        json.WriteEndObject();
    }

    private static string ToPropertyName(string column) =>
        string.Concat(column.Split(' ').Select((word, index) => index == 0 ? word : char.ToUpperInvariant(word[0]) + word[1..]));
}

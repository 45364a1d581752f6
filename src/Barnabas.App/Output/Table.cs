using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Barnabas.App.Output;

/// <summary>Rows that a command prints: in columns for people, as JSON for programs. Used by one caller.</summary>
/// <param name="columns">Their names; those of JSON are the same in one word.</param>
internal sealed class Table(params string[] columns)
{
    /// <summary>What <c>-o</c> takes.</summary>
    public const string Formats = "table, json (one array) or jsonl (a line for each)";

    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private readonly List<object?[]> _rows = [];

    /// <summary>Adds a row: text, numbers, true or false, lists of numbers, and null for what is not known.</summary>
    public void Add(params object?[] cells) => _rows.Add(cells);

    /// <summary>Prints everything.</summary>
    /// <exception cref="ArgumentException">There is no such format.</exception>
    public void Print(string? format, Stream output)
    {
        switch (format)
        {
            case null or "table":
                output.Write(Encoding.UTF8.GetBytes(Text()));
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
                throw new ArgumentException($"-o {format}: there are {Formats}");
        }
    }

    private string Text()
    {
        var rows = _rows.Select(row => row.Select(TextOf).ToArray()).Prepend([.. columns.Select(column => column.ToUpperInvariant())]).ToList();
        var widths = columns.Select((_, column) => rows.Max(row => row[column].Length)).ToArray();
        var text = new StringBuilder();
        foreach (var row in rows)
        {
            for (var i = 0; i < row.Length; i++)
            {
                // Numbers line up at their end.
                var isNumber = _rows.Exists(each => each[i] is long or int or double);
                text.Append(isNumber ? row[i].PadLeft(widths[i]) : i + 1 < row.Length ? row[i].PadRight(widths[i]) : row[i]).Append(i + 1 < row.Length ? "  " : "\n");
            }
        }

        return text.ToString();
    }

    private static string TextOf(object? cell) => cell switch
    {
        null => "-",
        string text => Terminal.Escape(Encoding.UTF8.GetBytes(text)),
        bool isTrue => isTrue ? "yes" : "no",
        IEnumerable<int> numbers => string.Join(',', numbers),
        _ => Convert.ToString(cell, CultureInfo.InvariantCulture)!,
    };

    private void WriteRow(Utf8JsonWriter json, object?[] row)
    {
        json.WriteStartObject();
        for (var i = 0; i < columns.Length; i++)
        {
            json.WritePropertyName(NameOf(columns[i]));
            switch (row[i])
            {
                case null:
                    json.WriteNullValue();
                    break;
                case bool isTrue:
                    json.WriteBooleanValue(isTrue);
                    break;
                case string text:
                    json.WriteStringValue(text);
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
                default:
                    json.WriteNumberValue(Convert.ToInt64(row[i], CultureInfo.InvariantCulture));
                    break;
            }
        }

        json.WriteEndObject();
    }

    private static string NameOf(string column) =>
        string.Concat(column.Split(' ').Select((word, index) => index == 0 ? word : char.ToUpperInvariant(word[0]) + word[1..]));
}

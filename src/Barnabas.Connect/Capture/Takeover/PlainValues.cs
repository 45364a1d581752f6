using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Barnabas.Connect.Capture.Formats.Debezium;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>Decides whether the capture could have written a JSON value that has no schema. Stateless.</summary>
internal static partial class PlainValues
{
    // As microseconds, these numbers are in the first four months of 1970. As milliseconds, they are the years from 1973 to 2286.
    private const long MinLikelyMilliseconds = 100_000_000_000,
        MaxLikelyMilliseconds = 10_000_000_000_000;

    // As milliseconds, these numbers are after the year 9999, and before the value that stands for infinity.
    private const long MinLikelyMicroseconds = 253_402_300_800_000,
        MaxLikelyMicroseconds = 9_000_000_000_000_000;

    private static readonly string Unavailable = Encoding.UTF8.GetString(DebeziumValues.Unavailable);

    /// <summary>Returns false for a value that a column of several types can have.</summary>
    public static bool ShowsType(JsonElement value) =>
        value.ValueKind == JsonValueKind.String
            ? value.GetString() is not ("" or "NaN" or "NAN" or "Infinity" or "-Infinity") && !value.ValueEquals(Unavailable)
            : value.HasValue();

    /// <summary>Returns what a value is, such as <c>boolean</c>, or null if it fits the capture's schema.</summary>
    public static string? FindMismatch(JsonElement value, ConnectSchema schema, Column? column) =>
        value.ValueKind switch
        {
            _ when !ShowsType(value) => null,
            JsonValueKind.True or JsonValueKind.False => schema.Type == ConnectType.Boolean ? null : "boolean",
            JsonValueKind.Number => CheckNumber(value, schema, column),
            JsonValueKind.String => CheckText(value.GetString()!, schema, column),
            JsonValueKind.Object => schema.Type == ConnectType.Struct ? null : "an object",
            _ when schema.Items is null => "an array",
            _ => value
                .GetItems()
                .Where(item => item.ValueKind != JsonValueKind.Array)
                .Select(item => FindMismatch(item, schema.Items, column?.Element))
                .FirstOrDefault(found => found is not null),
        };

    private static string? CheckNumber(JsonElement value, ConnectSchema schema, Column? column)
    {
        if (schema.Type is not (ConnectType.Int16 or ConnectType.Int32 or ConnectType.Int64))
        {
            return schema.Type is ConnectType.Float or ConnectType.Double ? null : "a number";
        }

        if (!value.TryGetInt64(out var number))
        {
            return value.GetRawText().Contains('.') ? "a fractional number" : null;
        }

        return (column?.Type, schema.Name == ColumnSchemas.MicroTimestamp, number) switch
        {
            (ColumnType.DateTime, true, > MinLikelyMilliseconds and < MaxLikelyMilliseconds) => "in milliseconds",
            (ColumnType.DateTime, false, > MinLikelyMicroseconds and < MaxLikelyMicroseconds) => "in microseconds",
            (ColumnType.Time, _, > uint.MaxValue) when schema.Type == ConnectType.Int32 => "in microseconds",
            _ => null,
        };
    }

    private static string? CheckText(string text, ConnectSchema schema, Column? column) =>
        schema.Type switch
        {
            ConnectType.Bytes => Base64.IsValid(text) ? null : "text",
            not ConnectType.String => "text",
            _ when column?.Type == ColumnType.Decimal && !DecimalText().IsMatch(text) && Base64.IsValid(text) => "Base64",
            _ when column?.TypeText.Split('.')[^1] == "hstore" && text[0] == '{' => "JSON",
            _ => null,
        };

    [GeneratedRegex(@"^-?[0-9.]+(E[-+][0-9]+)?$")]
    private static partial Regex DecimalText();
}

using System.Globalization;
using System.Text;
using System.Text.Json;
using Barnabas.Client.Reading;
using Barnabas.Operations.RecordSearch;

namespace Barnabas.App.Records;

/// <summary>The kind of an object in JSON input.</summary>
internal enum JsonRecordKind
{
    /// <summary>A record to write.</summary>
    Record,

    /// <summary>A transaction marker in a log dump.</summary>
    Marker,

    /// <summary>A record of an aborted transaction in a log dump.</summary>
    Aborted,

    /// <summary>A record in a log dump whose transaction has no marker.</summary>
    Unresolved,
}

/// <summary>Parses the JSON records that <see cref="RecordJson"/>, <c>rpk topic consume</c> and <c>kcat -J</c> write. Stateless.</summary>
internal static class JsonRecordParser
{
    private const string Base64 = RecordJson.Base64;

    /// <summary>Parses one object.</summary>
    /// <exception cref="FormatException">The text is not a valid record.</exception>
    public static (PlainRecord Record, JsonRecordKind Kind) Parse(ReadOnlyMemory<byte> text)
    {
        try
        {
            using var document = JsonDocument.Parse(text);
            return document.RootElement.ValueKind == JsonValueKind.Object
                ? Parse(document.RootElement)
                : throw new FormatException("""expected an object such as {"key":"k","value":"v"}""");
        }
        catch (JsonException exception)
        {
            // Only the first sentence of the parser's message is kept: its line numbers are relative to the object, and its advice is for
            // programmers.
            var cause = text.Span is [(byte)'[', ..] ? "expected one object per line, not an array" : exception.Message.Split(". ")[0];
            throw new FormatException($"invalid JSON at byte {exception.BytePositionInLine + 1}: {cause}", exception);
        }
        catch (InvalidOperationException exception)
        {
            throw new FormatException($"a string is not valid Unicode; put binary data into value{Base64} or key{Base64}", exception);
        }
    }

    private static (PlainRecord, JsonRecordKind) Parse(JsonElement json)
    {
        var record = new PlainRecord(null, -1, -1, -1, null, null, []);
        var kind = JsonRecordKind.Record;
        var hasKey = false;
        var hasValue = false;
        var hasTime = false;
        var hasHeaders = false;
        var isListing = ScheduledRecordJson.IsListing(json);
        foreach (var field in json.EnumerateObject())
        {
            switch (field.Name)
            {
                case "key" or "key" + Base64:
                    record = record with { Key = ReadBytes(Once(field, ref hasKey)) };
                    break;
                case "value" or "value" + Base64 or "payload":
                    record = record with { Value = ReadBytes(Once(field, ref hasValue)) };
                    break;
                case "time" or "timestamp" or "ts":
                    record = record with { TimestampMs = ReadTimestamp(Once(field, ref hasTime)) };
                    break;
                case "headers":
                    record = record with { Headers = ReadHeaders(Once(field, ref hasHeaders).Value) };
                    break;
                case "partition":
                    var isNumber = int.TryParse(field.Value.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var partition);
                    record = record with { Partition = isNumber ? partition : -1 };
                    break;
                case RecordJson.Transaction when field.Value.ToString() is TransactionLabels.Aborted or TransactionLabels.Unresolved:
                    kind = field.Value.ValueEquals(TransactionLabels.Aborted) ? JsonRecordKind.Aborted : JsonRecordKind.Unresolved;
                    break;
                case "type" when field.Value.ToString() is "Commit" or "Abort" && json.TryGetProperty("coordinatorEpoch", out _):
                    return (record, JsonRecordKind.Marker);
                case RecordJson.Journal when json.TryGetProperty("offset", out _):
                    throw new FormatException(
                        "this is a dump of a schedule topic, which also has the records that were already released; "
                            + "export the waiting records with 'barnabas schedule list TOPIC -o jsonl' instead"
                    );
                case "topic":
                    record = record with { Topic = field.Value.ToString() };
                    break;
                case "offset":
                    var isOffset = long.TryParse(field.Value.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var offset);
                    record = record with { Offset = isOffset ? offset : -1 };
                    break;
                case "tstype" or "broker":
                case var name when isListing && ScheduledRecordJson.IsScheduleField(name):
                    break;
                default:
                    throw new FormatException(
                        $"the field '{field.Name}' is unknown; a record has key, value, headers, time, topic, "
                            + "partition and offset. To write each line as a value, remove -i"
                    );
            }
        }

        return (isListing ? record with { Headers = ScheduledRecordJson.Reschedule(json, record.Headers) } : record, kind);
    }

    private static JsonProperty Once(JsonProperty field, ref bool isSeen)
    {
        isSeen = isSeen ? throw new FormatException($"the field '{field.Name}' repeats an earlier field; remove one of them") : true;
        return field;
    }

    private static long ReadTimestamp(JsonProperty field)
    {
        var text = field.Value.ToString();
        return field.Value.ValueKind == JsonValueKind.Null || text == "-1" ? -1
            : (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var ms) || RecordTime.TryParse(text, out ms))
            && ms >= 0
            && ms <= RecordTime.MaxMs
                ? ms
            : throw new FormatException($"'{text}' is not a time since 1970; use Unix milliseconds, or a form like 2026-01-31T10:00:00Z");
    }

    private static List<KeyValuePair<string, byte[]?>> ReadHeaders(JsonElement headers)
    {
        if (headers.ValueKind is JsonValueKind.Null or JsonValueKind.Object)
        {
            return headers.ValueKind == JsonValueKind.Null
                ? []
                : [.. headers.EnumerateObject().Select(header => KeyValuePair.Create(header.Name, ReadText(header.Value)))];
        }

        List<JsonElement> items = headers.ValueKind == JsonValueKind.Array ? [.. headers.EnumerateArray()] : throw InvalidHeaders();
        if (items is not [{ ValueKind: JsonValueKind.String }, ..])
        {
            return items.ConvertAll(ReadHeader);
        }

        // kcat alternates names and values in one array.
        return
        [
            .. items
                .Chunk(2)
                .Select(pair =>
                    pair is [{ ValueKind: JsonValueKind.String } name, var value]
                        ? KeyValuePair.Create(name.GetString()!, ReadText(value))
                        : throw InvalidHeaders()
                ),
        ];
    }

    private static KeyValuePair<string, byte[]?> ReadHeader(JsonElement header)
    {
        var name = (string?)null;
        var value = (byte[]?)null;
        var hasName = false;
        var hasValue = false;
        foreach (var field in header.ValueKind == JsonValueKind.Object ? header.EnumerateObject() : throw InvalidHeaders())
        {
            if (field is { Name: "name" or "key", Value.ValueKind: JsonValueKind.String })
            {
                name = Once(field, ref hasName).Value.GetString();
            }
            else
            {
                value = field.Name is "value" or "value" + Base64 ? ReadBytes(Once(field, ref hasValue)) : throw InvalidHeaders();
            }
        }

        return new(name ?? throw InvalidHeaders(), value);
    }

    private static FormatException InvalidHeaders() => new("""the headers must be [{"name":"h","value":"1"}], ["h","1"] or {"h":"1"}""");

    private static byte[]? ReadBytes(JsonProperty field) =>
        !field.Name.EndsWith(Base64, StringComparison.Ordinal) || field.Value.ValueKind == JsonValueKind.Null ? ReadText(field.Value)
        : field.Value.ValueKind == JsonValueKind.String && field.Value.TryGetBytesFromBase64(out var bytes) ? bytes
        : throw new FormatException($"the field '{field.Name}' is not valid base64");

    // Numbers, arrays and objects are stored as their JSON text.
    private static byte[]? ReadText(JsonElement value) =>
        value.ValueKind == JsonValueKind.Null
            ? null
            : Encoding.UTF8.GetBytes(value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText());
}

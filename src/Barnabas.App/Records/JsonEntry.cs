using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Barnabas.Client;

namespace Barnabas.App.Records;

/// <summary>
/// An object in one of the JSON files of Kafka's tools, which have the form <c>{"version": 1, "LIST": [OBJECT, ...]}</c>. Every error names
/// the file and the entry. Immutable.
/// </summary>
internal sealed class JsonEntry
{
    private const int MaxFileBytes = 256 << 20;

    private readonly string _location;
    private readonly JsonElement _value;

    private JsonEntry(string location, JsonElement value)
    {
        _location = location;
        _value = value.ValueKind == JsonValueKind.Object ? value : throw new InvalidDataException($"{location}: expected an object");
    }

    /// <summary>Reads the entries of a list, from a file in any encoding with a byte order mark, or in UTF-8.</summary>
    /// <exception cref="InvalidDataException">The file has another form.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static async Task<List<JsonEntry>> ReadAsync(string path, string list, CancellationToken cancellationToken)
    {
        using var file = InputFile.Open(path, new InputOptions { Delimiter = [], MaxLineBytes = MaxFileBytes });
        var text = (await file.ReadAsync(cancellationToken).ConfigureAwait(false) ?? default).TrimEnd("\u001a\r\n"u8);
        try
        {
            using var document = JsonDocument.Parse(text, new JsonDocumentOptions { AllowDuplicateProperties = false });
            var root = new JsonEntry(file.Name, document.RootElement.Clone());
            return root._value.TryGetProperty("version", out _) && root.GetNumber("version") != 1
                ? throw root.Fail("\"version\" must be 1")
                :
                [
                    .. root.Get(list, JsonValueKind.Array, "a list")
                        .EnumerateArray()
                        .Select((entry, index) => new JsonEntry($"{file.Name}, entry {index + 1}", entry)),
                ];
        }
        catch (JsonException exception)
        {
            throw new InvalidDataException(
                InputFile.IsBlank(text.Span) ? $"{file.Name} is empty"
                : exception.LineNumber is { } line
                    ? $"{file.Name}, line {line + 1}, column {exception.BytePositionInLine + 1}: this is not valid JSON"
                : $"{file.Name}: {exception.Message}"
            );
        }
    }

    /// <summary>Reads the list <c>partitions</c>, whose entries have a <c>topic</c> and a <c>partition</c>, and must be distinct.</summary>
    /// <inheritdoc cref="ReadAsync"/>
    public static async Task<List<(TopicPartition Partition, JsonEntry Entry)>> ReadPartitionsAsync(
        string path,
        CancellationToken cancellationToken
    )
    {
        var seen = new HashSet<TopicPartition>();
        return (await ReadAsync(path, "partitions", cancellationToken).ConfigureAwait(false)).ConvertAll(entry =>
        {
            var partition = new TopicPartition(
                entry.GetText("topic"),
                entry.ToId("partition", entry.Get("partition", JsonValueKind.Number, "a number"))
            );
            return seen.Add(partition) ? (partition, entry) : throw entry.Fail($"{partition} is listed twice");
        });
    }

    /// <summary>Returns an object as one line.</summary>
    public static string Format(Action<Utf8JsonWriter> writeProperties)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            json.WriteStartObject();
            writeProperties(json);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }

    public string GetText(string name) => ToText(name, Get(name, JsonValueKind.String, "a string"));

    public long GetNumber(string name) =>
        Get(name, JsonValueKind.Number, "a number").TryGetInt64(out var number) ? number : throw Fail($"\"{name}\" must be a whole number");

    /// <summary>Returns a list of numbers that are not negative.</summary>
    public List<int> GetIds(string name) => [.. Get(name, JsonValueKind.Array, "a list").EnumerateArray().Select(item => ToId(name, item))];

    /// <summary>Returns an optional list of strings.</summary>
    public List<string>? GetTextsOrNull(string name) =>
        !_value.TryGetProperty(name, out _)
            ? null
            : [.. Get(name, JsonValueKind.Array, "a list").EnumerateArray().Select(item => ToText(name, item))];

    /// <summary>Creates the error for this entry.</summary>
    public InvalidDataException Fail(string problem) => new($"{_location}: {problem}");

    private JsonElement Get(string name, JsonValueKind kind, string expected) =>
        !_value.TryGetProperty(name, out var value) ? throw Fail($"\"{name}\" is missing")
        : value.ValueKind == kind ? value
        : throw Fail($"\"{name}\" must be {expected}");

    private int ToId(string name, JsonElement value) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out var id) && id >= 0
            ? id
            : throw Fail($"\"{name}\" has {value.GetRawText()}, but needs a whole number from 0");

    private string ToText(string name, JsonElement value)
    {
        try
        {
            return value.GetString() is { Length: > 0 } text ? text : throw Fail($"\"{name}\" must not be empty");
        }
        catch (InvalidOperationException)
        {
            // The value is no string, or has half of a surrogate pair.
            throw Fail($"\"{name}\" has {value.GetRawText()}, but needs text");
        }
    }
}

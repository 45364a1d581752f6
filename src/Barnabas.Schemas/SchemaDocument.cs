using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Barnabas.Schemas;

/// <summary>The JSON text of an Avro or JSON schema. Its strings are valid Unicode, and its objects have unique keys. Immutable.</summary>
internal sealed class SchemaDocument
{
    private readonly byte[] _bytes;
    private bool _repeatsKeys;

    /// <summary>With <paramref name="mergesKeys"/>, a repeated key has its last value instead of being an error.</summary>
    /// <exception cref="InvalidSchemaException">The text is not JSON, or is nested too deeply.</exception>
    public SchemaDocument(string text, bool mergesKeys = false)
    {
        _bytes = Encoding.UTF8.GetBytes(text);
        try
        {
            Validate(mergesKeys);
        }
        catch (JsonException e)
        {
            throw new InvalidSchemaException(
                (e.LineNumber ?? 0) + 1,
                (e.BytePositionInLine ?? 0) + 1,
                $"the text is not valid JSON: {e.Message.Split(" LineNumber:")[0]}"
            );
        }

        Root = Parse();
        if (_repeatsKeys)
        {
            _bytes = Encoding.UTF8.GetBytes(Format(json => Write(json, Root, KeepLastValues)));
            Root = Parse();
        }
    }

    public JsonElement Root { get; }

    /// <summary>Returns compact JSON that escapes few characters.</summary>
    public static string Format(Action<Utf8JsonWriter> write)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(bytes, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        write(json);
        json.Flush();
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    /// <summary>Writes a value with the keys of all its objects in ordinal order.</summary>
    public static void WriteSorted(Utf8JsonWriter json, JsonElement value) =>
        Write(json, value, each => each.EnumerateObject().OrderBy(property => property.Name, StringComparer.Ordinal));

    /// <summary>Returns an exception with the position of an element of this document.</summary>
    public InvalidSchemaException CreateError(JsonElement element, string problem) =>
        CreateError(_bytes.AsSpan().Overlaps(JsonMarshal.GetRawUtf8Value(element), out var position) ? position : 0, problem);

    private static IEnumerable<JsonProperty> KeepLastValues(JsonElement value) =>
        value.EnumerateObject().GroupBy(property => property.Name).Select(values => values.Last());

    private static void Write(Utf8JsonWriter json, JsonElement value, Func<JsonElement, IEnumerable<JsonProperty>> listProperties)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                json.WriteStartObject();
                foreach (var property in listProperties(value))
                {
                    json.WritePropertyName(property.Name);
                    Write(json, property.Value, listProperties);
                }

                json.WriteEndObject();
                break;
            case JsonValueKind.Array:
                json.WriteStartArray();
                foreach (var item in value.EnumerateArray())
                {
                    Write(json, item, listProperties);
                }

                json.WriteEndArray();
                break;
            default:
                value.WriteTo(json);
                break;
        }
    }

    // The document is not disposed, because schemas keep its elements.
    private JsonElement Parse() =>
        JsonDocument.Parse(_bytes, new() { MaxDepth = SchemaLimits.MaxDepth, CommentHandling = JsonCommentHandling.Skip }).RootElement;

    private InvalidSchemaException CreateError(long position, string problem)
    {
        var before = _bytes.AsSpan(0, (int)position);
        return new(before.Count((byte)'\n') + 1, Encoding.UTF8.GetCharCount(before[(before.LastIndexOf((byte)'\n') + 1)..]) + 1, problem);
    }

    private void Validate(bool mergesKeys)
    {
        var reader = new Utf8JsonReader(
            _bytes,
            new JsonReaderOptions { MaxDepth = SchemaLimits.MaxDepth, CommentHandling = JsonCommentHandling.Skip }
        );
        Stack<HashSet<string>> keys = [];
        try
        {
            while (reader.Read())
            {
                switch (reader.TokenType)
                {
                    case JsonTokenType.StartObject:
                        keys.Push([]);
                        break;
                    case JsonTokenType.EndObject:
                        keys.Pop();
                        break;
                    case JsonTokenType.PropertyName when !keys.Peek().Add(reader.GetString()!):
                        if (!mergesKeys)
                        {
                            throw CreateError(reader.TokenStartIndex, $"the object has the key '{reader.GetString()}' twice");
                        }

                        _repeatsKeys = true;
                        break;
                    case JsonTokenType.String when reader.ValueIsEscaped:
                        _ = reader.GetString();
                        break;
                }
            }
        }
        catch (InvalidOperationException)
        {
            throw CreateError(reader.TokenStartIndex, "the string has an unpaired surrogate");
        }
    }
}

using System.Buffers.Binary;
using System.Text.Json;
using Barnabas.Connect.Capture.Config.Output;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>An existing key or value, in the encoding that its bytes show. Immutable.</summary>
internal sealed record RecordPart(RecordEncoding Encoding, byte[] Bytes)
{
    /// <summary>The data in JSON, which is undefined in the other encodings.</summary>
    public JsonElement Payload { get; private init; }

    public int? SchemaId { get; private init; }

    /// <summary>The exact text of the schema, or null if it is not known.</summary>
    public string? SchemaText { get; init; }

    public DeclaredType? Type { get; init; }

    public string[] FieldNames => Type?.FieldNames ?? Payload.GetNames();

    /// <summary>Returns null for a null, in any encoding.</summary>
    public static RecordPart? Parse(byte[]? bytes)
    {
        if (bytes is null or [0, _, _, _, _, ..])
        {
            return bytes is null
                ? null
                : new(RecordEncoding.Avro, bytes) { SchemaId = BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(1)) };
        }

        var json = JsonAccess.Parse(bytes);
        var schema = json.Find("schema");
        RecordPart part =
            json.GetNames() is ["schema", "payload"] && (!schema.HasValue() || schema.Find("type").HasValue())
                ? new(RecordEncoding.JsonWithSchema, bytes)
                {
                    Payload = json.Find("payload"),
                    SchemaText = schema.GetRawText(),
                    Type = DeclaredType.FromConnect(schema),
                }
                : new(json.HasValue() ? RecordEncoding.Json : RecordEncoding.String, bytes) { Payload = json };
        return part.Payload.ValueKind == JsonValueKind.Null ? null : part;
    }

    /// <summary>Returns why the part cannot be compared with the capture's, or null.</summary>
    /// <param name="noun">The word <c>key</c> or <c>value</c>.</param>
    /// <param name="configured">The capture's encoding.</param>
    public string? CompareEncoding(string noun, RecordEncoding configured)
    {
        if (Encoding != configured)
        {
            return $"they have the encoding {GetName(Encoding)}, but {noun}.encoding is {GetName(configured)}";
        }

        return SchemaId is { } id && Type is null
            ? $"they have the schema ID {id}, which is not an Avro schema of the topic's {noun} subject (correct registry.url)"
            : null;
    }

    private static string GetName(RecordEncoding encoding) =>
        encoding == RecordEncoding.JsonWithSchema ? "json-with-schema" : encoding.ToString().ToLowerInvariant();
}

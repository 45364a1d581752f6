using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Barnabas.Base;

namespace Barnabas.Cluster.Schemas;

/// <summary>A version that a schema uses under a name. Immutable.</summary>
public readonly record struct SchemaReference(string Name, string Subject, int Version);

/// <summary>Everything that a schema ID stands for. Immutable.</summary>
/// <param name="Type">AVRO, PROTOBUF or JSON, or any other type that another registry has stored.</param>
/// <param name="Text">The schema.</param>
/// <param name="References">The direct references.</param>
/// <param name="Metadata">A JSON object that the registry only preserves, or null.</param>
/// <param name="RuleSet">Another such object, or null.</param>
public sealed record SchemaContent(string Type, string Text, SchemaReference[] References, string? Metadata = null, string? RuleSet = null)
{
    /// <summary>The type of a schema that names none.</summary>
    public const string DefaultType = "AVRO";

    /// <summary>Reads the fields that requests and stored values share.</summary>
    /// <exception cref="MalformedException">A field is missing or has the wrong type.</exception>
    public static SchemaContent Read(JsonElement value) =>
        Read(value, value.FindString("schema") ?? throw new MalformedException("the field 'schema' is missing"));

    /// <summary>Returns a hash, which a caller could make collide. Only <see cref="HasSameFields"/> proves equality.</summary>
    public Guid ComputeFingerprint() => ComputeFingerprint(Text);

    /// <summary>Returns the fingerprint that this content would have with another text.</summary>
    internal Guid ComputeFingerprint(ReadOnlySpan<char> text)
    {
        var references = References.Select(each => $"{each.Name.Length}:{each.Name}{each.Subject.Length}:{each.Subject}{each.Version};");
        var others = $"{Type.Length}:{Type}{Metadata?.Length}:{Metadata}{RuleSet?.Length}:{RuleSet}{string.Concat(references)}";
        var seed = (long)XxHash3.HashToUInt64(MemoryMarshal.AsBytes(others.AsSpan()));
        return new(XxHash128.Hash(MemoryMarshal.AsBytes(text), seed));
    }

    public bool HasSameFields(SchemaContent other) =>
        References.SequenceEqual(other.References) && this == other with { References = References };

    public void WriteFields(Utf8JsonWriter json)
    {
        WriteFieldsExceptText(json);
        json.WriteString("schema", Text);
    }

    internal void WriteFieldsExceptText(Utf8JsonWriter json)
    {
        if (Type != DefaultType)
        {
            json.WriteString("schemaType", Type);
        }

        if (References is not [])
        {
            json.WriteStartArray("references");
            foreach (var (name, subject, version) in References)
            {
                json.WriteStartObject();
                json.WriteString("name", name);
                json.WriteString("subject", subject);
                json.WriteNumber("version", version);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }

        WriteObject("metadata", Metadata);
        WriteObject("ruleSet", RuleSet);

        void WriteObject(string name, string? value)
        {
            if (value is not null)
            {
                json.WritePropertyName(name);
                json.WriteRawValue(value);
            }
        }
    }

    /// <summary>Reads all fields except the text.</summary>
    public static SchemaContent Read(JsonElement value, string text) =>
        new(
            value.FindString("schemaType") is { Length: > 0 } type ? type : DefaultType,
            text,
            [
                .. SchemaJson
                    .Find(value, "references", "an array", each => each.ValueKind == JsonValueKind.Array)
                    ?.EnumerateArray()
                    .Select(ReadReference)
                    ?? [],
            ],
            ReadObject(value, "metadata"),
            ReadObject(value, "ruleSet")
        );

    private static SchemaReference ReadReference(JsonElement value) =>
        value.ValueKind == JsonValueKind.Object
        && (value.FindString("name"), value.FindString("subject"), value.FindInt("version")) is ({ } name, { } subject, { } version)
            ? new(name, subject, version)
            : throw new MalformedException("each reference needs a name, a subject and a version");

    private static string? ReadObject(JsonElement parent, string name) =>
        SchemaJson.Find(parent, name, "an object", each => each.ValueKind == JsonValueKind.Object) is { } value
            ? Encoding.UTF8.GetString(SchemaJson.WriteObject(json => WriteCanonicalFields(json, value)))
            : null;

    // Clients differ in the order of the fields, and in whether they send null ones.
    private static void WriteCanonicalFields(Utf8JsonWriter json, JsonElement value)
    {
        foreach (var field in value.EnumerateObject().OrderBy(field => field.Name, StringComparer.Ordinal))
        {
            if (field.Value.ValueKind == JsonValueKind.Object)
            {
                json.WriteStartObject(field.Name);
                WriteCanonicalFields(json, field.Value);
                json.WriteEndObject();
            }
            else if (field.Value.ValueKind != JsonValueKind.Null)
            {
                field.WriteTo(json);
            }
        }
    }
}

using System.Buffers;
using System.Text.Json;
using Barnabas.Base;

namespace Barnabas.Cluster.Schemas;

/// <summary>One version of a subject. Immutable.</summary>
/// <param name="Subject">The subject.</param>
/// <param name="Version">The version, from 1.</param>
/// <param name="Id">The schema ID.</param>
public sealed record SchemaVersion(string Subject, int Version, int Id)
{
    private const string MapEntriesField = "keepsMapEntries";

    public SchemaKey Key => new(SchemaKey.Schema, Subject, Version);

    /// <summary>The offset of the last valid record of this version, which is the one that compaction keeps.</summary>
    public long Offset { get; init; }

    /// <summary>Whether the version is soft-deleted.</summary>
    public bool IsDeleted { get; init; }

    /// <summary>The stored GUID, or else the fingerprint.</summary>
    public Guid Guid { get; private init; }

    /// <inheritdoc cref="SchemaContent.ComputeFingerprint"/>
    public Guid Fingerprint { get; private init; }

    public SchemaReference[] References { get; private init; } = [];

    /// <summary>The size of the stored value.</summary>
    public int ValueLength { get; private init; }

    // This takes less memory than the parsed fields, and preserves unknown ones.
    private byte[] CompressedValue { get; init; } = [];

    // Empty if the value must be parsed whole.
    private StoredText Text { get; init; }

    // True if the text is the only field of the content, so that a lookup parses nothing.
    private bool HasOnlyText { get; init; }

    private byte[] Value
    {
        get
        {
            var value = new byte[ValueLength];
            ValueCompression.Decompress(CompressedValue, value);
            return value;
        }
    }

    public static SchemaVersion Create(
        string subject,
        int version,
        int id,
        Guid guid,
        SchemaContent content,
        bool keepsMapEntries = false
    ) =>
        Parse(
            new(SchemaKey.Schema, subject, version),
            SchemaJson.WriteObject(json =>
            {
                json.WriteString("subject", subject);
                json.WriteNumber("version", version);
                json.WriteNumber("id", id);
                json.WriteString("guid", guid);
                if (keepsMapEntries)
                {
                    json.WriteBoolean(MapEntriesField, true);
                }

                content.WriteFields(json);
                json.WriteBoolean("deleted", false);
            })
        );

    public SchemaContent ReadContent() => Read(SchemaContent.Read);

    /// <summary>Reads the stored value, with the fields that only other registries know.</summary>
    public T Read<T>(Func<JsonElement, T> convert) => SchemaJson.Read(Value, convert);

    /// <summary>Returns whether a Protobuf text is known to have the map entries that its registration declared.</summary>
    public bool KeepsMapEntries() => Read(value => value.TryGetProperty(MapEntriesField, out _));

    /// <summary>Writes the fields of the content. It usually copies the text, which is faster than decoding and escaping it.</summary>
    public void WriteContent(Utf8JsonWriter json)
    {
        if (Text.Length == 0)
        {
            ReadContent().WriteFields(json);
            return;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(ValueLength);
        var value = buffer.AsSpan(0, ValueLength);
        ValueCompression.Decompress(CompressedValue, value);
        if (!HasOnlyText)
        {
            SchemaJson.Read(Text.RemoveFrom(value), SchemaContent.Read).WriteFieldsExceptText(json);
        }

        json.WritePropertyName("schema"u8);
        json.WriteRawValue(Text.GetQuoted(value), skipInputValidation: true);
        ArrayPool<byte>.Shared.Return(buffer);
    }

    public SchemaRecord ToRecord() => new(Key.ToBytes(), IsDeleted ? SchemaJson.Merge(Value, """{"deleted":true}"""u8.ToArray()) : Value);

    /// <exception cref="MalformedException">The value is invalid.</exception>
    internal static SchemaVersion Parse(SchemaKey key, byte[] bytes)
    {
        var decoded = ArrayPool<char>.Shared.Rent(bytes.Length);
        try
        {
            return
                StoredText.TryDecode(bytes, decoded, out var text, out var length)
                && VersionFields.TryRead(text.RemoveFrom(bytes), text) is { } fields
                ? Create(key, bytes, fields, text, decoded.AsSpan(0, length))
                : Create(key, bytes, SchemaJson.Read(bytes, VersionFields.Read), default, []);
        }
        finally
        {
            ArrayPool<char>.Shared.Return(decoded);
        }
    }

    private static SchemaVersion Create(SchemaKey key, byte[] bytes, VersionFields fields, StoredText text, ReadOnlySpan<char> decoded)
    {
        var content = fields.Content;
        var fingerprint = content.ComputeFingerprint(text.Length == 0 ? content.Text : decoded);
        return new SchemaVersion(key.Subject!, key.Version, fields.Id)
        {
            IsDeleted = fields.IsDeleted,
            Guid = Guid.TryParse(fields.Guid, out var guid) ? guid : fingerprint,
            Fingerprint = fingerprint,
            References = content.References,
            Text = text,
            HasOnlyText = content is { Type: SchemaContent.DefaultType, References: [], Metadata: null, RuleSet: null },
            ValueLength = bytes.Length,
            CompressedValue = ValueCompression.Compress(bytes),
        };
    }
}

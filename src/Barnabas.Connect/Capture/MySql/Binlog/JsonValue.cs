using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>The type codes of MySQL's binary JSON.</summary>
internal enum JsonType : byte
{
    SmallObject,
    LargeObject,
    SmallArray,
    LargeArray,
    Literal,
    Int16,
    UInt16,
    Int32,
    UInt32,
    Int64,
    UInt64,
    Double,
    String,

    /// <summary>A value of a column type, such as DECIMAL or DATETIME.</summary>
    Opaque = 15,
}

/// <summary>A member of an object, or an element of an array, whose key is empty.</summary>
internal readonly record struct JsonMember(ReadOnlyMemory<byte> Key, JsonValue Value);

/// <summary>
/// A value in MySQL's binary JSON. A container has a count, a size, a table of keys and a table of values, which point into its bytes.
/// Its members throw <see cref="InvalidDataException"/> for invalid bytes.
/// </summary>
/// <param name="Type">The type.</param>
/// <param name="Data">The bytes from the start of the value. They may extend beyond its end.</param>
/// <param name="Edited">The members of a container that a partial update has changed. They replace <paramref name="Data"/>.</param>
internal readonly record struct JsonValue(JsonType Type, ReadOnlyMemory<byte> Data, List<JsonMember>? Edited = null)
{
    public bool IsObject => Type is JsonType.SmallObject or JsonType.LargeObject;

    public bool IsArray => Type is JsonType.SmallArray or JsonType.LargeArray;

    /// <summary>The number of members of a container.</summary>
    public int Count =>
        Edited?.Count
        ?? (
            ReadNumber(0, OffsetBytes) is var count && count <= Data.Length / 3
                ? (int)count
                : throw new InvalidDataException($"a JSON container of {Data.Length} bytes declares {count} members")
        );

    private int OffsetBytes => Type is JsonType.LargeObject or JsonType.LargeArray ? 4 : 2;

    /// <summary>Returns the root of a document. The server reads an empty value, which INSERT IGNORE can store, as JSON null.</summary>
    public static JsonValue Parse(ReadOnlyMemory<byte> document) =>
        document.IsEmpty ? new JsonValue(JsonType.Literal, new byte[1]) : new JsonValue((JsonType)document.Span[0], document[1..]);

    public JsonMember GetMember(int index)
    {
        if (Edited is not null)
        {
            return Edited[index];
        }

        long width = OffsetBytes,
            keyEntry = (2 * width) + (index * (width + 2));
        var key = IsObject ? Slice(ReadNumber(keyEntry, OffsetBytes), ReadNumber(keyEntry + width, 2)) : default;
        var entry = (2 * width) + (IsObject ? Count * (width + 2) : 0) + (index * (width + 1));
        var type = (JsonType)ReadNumber(entry, 1);
        var isInline =
            type is JsonType.Literal or JsonType.Int16 or JsonType.UInt16 || (width == 4 && type is JsonType.Int32 or JsonType.UInt32);
        var start = isInline ? entry + 1 : ReadNumber(entry + 1, OffsetBytes);
        return new JsonMember(key, new JsonValue(type, Slice(start, Data.Length - start)));
    }

    private long ReadNumber(long offset, int bytes) => (long)new FieldReader(Slice(offset, bytes).Span).ReadUnsigned(bytes);

    private ReadOnlyMemory<byte> Slice(long offset, long length) =>
        length >= 0 && offset + length <= Data.Length
            ? Data.Slice((int)offset, (int)length)
            : throw new InvalidDataException($"a JSON container of {Data.Length} bytes refers to offset {offset}");
}

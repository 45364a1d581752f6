using System.Diagnostics.CodeAnalysis;
using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Messages.Wire;

/// <summary>
/// The primitives of the generated codecs: lengths, nulls, structs and tagged fields. <c>f</c> is whether the version is flexible. Flexible
/// versions encode a length as the unsigned varint length + 1; others use a fixed-size integer, with -1 for null.
/// </summary>
internal static class Codec
{
    /// <summary>The maximum number of array elements, as in Kafka 4.4.</summary>
    public const int MaxArrayCount = 1_000_000;

    /// <summary>The maximum size of a string, in every version.</summary>
    public const int MaxStringBytes = short.MaxValue;

    /// <summary>The maximum number of tagged fields in a struct, as in Kafka 4.4.</summary>
    public const int MaxTagCount = 10_000;

    /// <summary>Throws if the version to be read does not exist.</summary>
    public static void CheckReadable(short v, short lowest, short highest, string name)
    {
        if (v < lowest || v > highest)
        {
            throw new MalformedException($"{name} has no version {v}");
        }
    }

    /// <summary>Throws if the version to be written does not exist.</summary>
    public static void CheckWritable(short v, short lowest, short highest, string name)
    {
        if (v < lowest || v > highest)
        {
            throw new UnsupportedVersionException($"{name} has no version {v}");
        }
    }

    /// <summary>Throws for a field that is set although the version does not have it.</summary>
    [DoesNotReturn]
    public static void ThrowNotInVersion(string field, short v) => throw new UnsupportedVersionException($"{field} is not in version {v}");

    [DoesNotReturn]
    public static void ThrowNull() => throw new MalformedException("a non-nullable field is null");

    [DoesNotReturn]
    public static void ThrowNullWritten() => throw new UnsupportedVersionException("a field is null, but is not nullable in this version");

    // Strings and bytes

    /// <summary>Reads a string's length, or -1 for null. Flexible versions could encode longer strings, but Kafka rejects them.</summary>
    public static int ReadStringLength(ref ByteReader r, bool f)
    {
        if (!f)
        {
            return ValidateLength(r.ReadInt16());
        }

        var length = ReadCompactLength(ref r);
        return length <= MaxStringBytes ? length : throw Malformed("a string of {0} bytes exceeds the maximum length", length);
    }

    /// <summary>Reads the length of bytes or records, or -1 for null.</summary>
    public static int ReadBytesLength(ref ByteReader r, bool f) => f ? ReadCompactLength(ref r) : ValidateLength(r.ReadInt32());

    public static string ReadString(ref ByteReader r, bool f)
    {
        var length = ReadStringLength(ref r, f);
        if (length < 0)
        {
            ThrowNull();
        }

        return length == 0 ? "" : r.ReadUtf8(length);
    }

    public static string? ReadNullableString(ref ByteReader r, bool f, bool nullable)
    {
        var length = ReadStringLength(ref r, f);
        if (length < 0)
        {
            return nullable ? null : throw new MalformedException("a non-nullable string is null");
        }

        return length == 0 ? "" : r.ReadUtf8(length);
    }

    public static byte[] ReadBytes(ref ByteReader r, bool f)
    {
        var length = ReadBytesLength(ref r, f);
        if (length < 0)
        {
            ThrowNull();
        }

        return r.ReadSpan(length).ToArray();
    }

    public static byte[]? ReadNullableBytes(ref ByteReader r, bool f, bool nullable)
    {
        var length = ReadBytesLength(ref r, f);
        if (length < 0)
        {
            return nullable ? null : throw new MalformedException("a non-nullable bytes field is null");
        }

        return r.ReadSpan(length).ToArray();
    }

    public static void WriteString(ByteWriter w, string value, bool f) => WriteNullableString(w, value, f, nullable: false);

    public static void WriteNullableString(ByteWriter w, string? value, bool f, bool nullable)
    {
        if (value is null)
        {
            WriteNullLength(w, f, nullable, lengthBytes: 2);
            return;
        }

        var length = System.Text.Encoding.UTF8.GetByteCount(value);
        if (length > MaxStringBytes)
        {
            throw new UnsupportedVersionException($"a string of {length} bytes exceeds the maximum of {MaxStringBytes}");
        }

        if (f)
        {
            w.WriteUVarInt((uint)length + 1);
        }
        else
        {
            w.WriteInt16((short)length);
        }

        System.Text.Encoding.UTF8.GetBytes(value, w.Take(length));
    }

    public static void WriteBytes(ByteWriter w, byte[] value, bool f) => WriteNullableBytes(w, value, f, nullable: false);

    public static void WriteNullableBytes(ByteWriter w, byte[]? value, bool f, bool nullable)
    {
        if (value is null)
        {
            WriteNullLength(w, f, nullable, lengthBytes: 4);
            return;
        }

        WriteCount(w, value.Length, f);
        w.WriteSpan(value);
    }

    // Arrays

    /// <summary>
    /// Reads an array's count, or -1 for null. The count is checked against the remaining bytes, given that each element takes at least
    /// <paramref name="minElementBytes"/>.
    /// </summary>
    public static int ReadCount(ref ByteReader r, bool f, int minElementBytes)
    {
        var count = f ? ReadCompactLength(ref r) : ValidateLength(r.ReadInt32());
        if (count > 0 && (count > r.Remaining / minElementBytes || count > MaxArrayCount))
        {
            throw Malformed("an array of {0} elements is too large ({1} bytes remain)", count, r.Remaining);
        }

        return count;
    }

    /// <summary>Writes the count of an array or the length of bytes.</summary>
    public static void WriteCount(ByteWriter w, int count, bool f)
    {
        if (f)
        {
            w.WriteUVarInt((uint)count + 1);
        }
        else
        {
            w.WriteInt32(count);
        }
    }

    /// <summary>Writes null for an array, a string or bytes.</summary>
    public static void WriteNullLength(ByteWriter w, bool f, bool nullable, int lengthBytes)
    {
        if (!nullable)
        {
            ThrowNullWritten();
        }

        if (f)
        {
            w.WriteUInt8(0);
        }
        else
        {
            w.Take(lengthBytes).Fill(0xFF);
        }
    }

    /// <summary>Reads a list of structs. Returns null for an empty list.</summary>
    public static List<T>? ReadList<T>(ref ByteReader r, short v, bool f, int minElementBytes)
        where T : IStruct<T>
    {
        var list = ReadNullableList<T>(ref r, v, f, minElementBytes, nullable: false)!;
        return list.Count == 0 ? null : list;
    }

    public static List<T>? ReadNullableList<T>(ref ByteReader r, short v, bool f, int minElementBytes, bool nullable)
        where T : IStruct<T>
    {
        var count = ReadCount(ref r, f, minElementBytes);
        if (count < 0)
        {
            return nullable ? null : throw new MalformedException("a non-nullable array is null");
        }

        var list = new List<T>(count);
        for (var i = 0; i < count; i++)
        {
            list.Add(T.Read(ref r, v));
        }

        return list;
    }

    /// <summary>Writes a list of structs. Null is written as an empty list.</summary>
    public static void WriteList<T>(ByteWriter w, List<T>? list, short v, bool f)
        where T : IStruct<T>
    {
        if (list is null)
        {
            WriteCount(w, 0, f);
        }
        else
        {
            WriteNullableList(w, list, v, f, nullable: false);
        }
    }

    public static void WriteNullableList<T>(ByteWriter w, List<T>? list, short v, bool f, bool nullable)
        where T : IStruct<T>
    {
        if (list is null)
        {
            WriteNullLength(w, f, nullable, lengthBytes: 4);
            return;
        }

        WriteCount(w, list.Count, f);
        foreach (var item in list)
        {
            item.Write(w, v);
        }
    }

    // Nullable structs. A tagged struct is preceded by an unsigned varint (0 for null), and an untagged struct by an int8 (negative for
    // null).

    public static T? ReadNullableStruct<T>(ref ByteReader r, short v, bool isTagged, bool nullable)
        where T : class, IStruct<T>
    {
        if (!nullable)
        {
            return T.Read(ref r, v);
        }

        return ReadPresence(ref r, isTagged) ? T.Read(ref r, v) : null;
    }

    /// <summary>Reads the prefix of a nullable struct, and returns whether the struct is present.</summary>
    public static bool ReadPresence(ref ByteReader r, bool isTagged) => isTagged ? r.ReadUVarInt() > 0 : r.ReadInt8() >= 0;

    public static void WriteNullableStruct<T>(ByteWriter w, T? value, short v, bool isTagged, bool nullable)
        where T : class, IStruct<T>
    {
        if (value is null)
        {
            if (!nullable)
            {
                ThrowNullWritten();
            }

            w.WriteInt8(isTagged ? (sbyte)0 : (sbyte)-1);
            return;
        }

        if (nullable)
        {
            w.WriteInt8(1);
        }

        value.Write(w, v);
    }

    private static int ReadCompactLength(ref ByteReader r)
    {
        var length = r.ReadUVarInt();
        return length > int.MaxValue ? throw new MalformedException("a length exceeds 31 bits") : (int)length - 1;
    }

    private static int ValidateLength(int length) => length >= -1 ? length : throw Malformed("invalid length {0}", length);

    // Formatting messages in the callers would enlarge their stack frames and prevent inlining.
    private static MalformedException Malformed(string format, long first, long second = 0) =>
        new(string.Format(System.Globalization.CultureInfo.InvariantCulture, format, first, second));

    // Tagged fields

    /// <summary>Reads the number of tagged fields, each of which takes at least two bytes.</summary>
    public static int ReadTagCount(ref ByteReader r)
    {
        var count = r.ReadUVarInt();
        return count <= (uint)r.Remaining / 2 && count <= MaxTagCount
            ? (int)count
            : throw Malformed("{0} tagged fields are too many ({1} bytes remain)", count, r.Remaining);
    }

    /// <summary>Reads one tagged field, and returns a reader over only its bytes.</summary>
    public static ByteReader ReadTag(scoped ref ByteReader r, out uint tag)
    {
        tag = r.ReadUVarInt();
        var size = r.ReadUVarInt();
        return size <= (uint)r.Remaining
            ? new ByteReader(r.ReadSpan((int)size))
            : throw new MalformedException("a tagged field exceeds the remaining bytes");
    }

    /// <summary>Skips all tagged fields.</summary>
    public static void SkipTags(ref ByteReader r)
    {
        for (var n = ReadTagCount(ref r); n > 0; n--)
        {
            ReadTag(ref r, out _);
        }
    }

    /// <summary>Throws if a known tagged field has bytes left after its value.</summary>
    public static void EndTag(ByteReader t, uint tag)
    {
        if (t.Remaining != 0)
        {
            throw new MalformedException($"tag {tag} has {t.Remaining} trailing bytes");
        }
    }

    /// <summary>Appends an unknown tagged field to the list, in input order.</summary>
    public static List<UnknownTag> KeepTag(List<UnknownTag>? tags, uint tag, ByteReader t)
    {
        tags ??= [];
        tags.Add(new UnknownTag(tag, t.Bytes.ToArray()));
        return tags;
    }

    /// <summary>Writes the tagged fields of a struct whose schema declares none.</summary>
    public static void WriteUnknownTags(ByteWriter w, List<UnknownTag>? tags)
    {
        var next = 0;
        w.WriteUVarInt((uint)(tags?.Count ?? 0));
        WriteTagsBelow(w, tags, ref next, uint.MaxValue);
    }

    /// <summary>Starts a tagged field, after writing the unknown fields with lower tags. Returns the position of its value.</summary>
    public static int BeginTag(ByteWriter w, List<UnknownTag>? tags, ref int next, uint tag)
    {
        WriteTagsBelow(w, tags, ref next, tag);
        w.WriteUVarInt(tag);
        return w.Length;
    }

    /// <summary>
    /// Writes the unknown tagged fields that start at index <paramref name="next"/>, up to and including tag number <paramref name="tag"/>.
    /// </summary>
    public static void WriteTagsBelow(ByteWriter w, List<UnknownTag>? tags, ref int next, uint tag)
    {
        while (tags is not null && next < tags.Count && tags[next].Tag <= tag)
        {
            w.WriteUVarInt(tags[next].Tag);
            w.WriteUVarInt((uint)tags[next].Bytes.Length);
            w.WriteSpan(tags[next].Bytes);
            next++;
        }
    }
}

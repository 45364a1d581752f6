using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Barnabas.Protocol.Records;

/// <summary>The reason that a record cannot be parsed.</summary>
internal enum RecordParseError : byte
{
    None,

    /// <summary>The record's length exceeds the available bytes.</summary>
    Incomplete,

    /// <summary>A length, count or varint violates the format or the topic's limit, or the fields do not fill the record.</summary>
    Malformed,

    /// <summary>The record's length varint does not terminate. Kafka returns a different error for this case.</summary>
    LengthOverlong,
}

/// <summary>
/// The positions of one record's fields in a buffer of uncompressed records. Parsing validates every length, including those of headers, so
/// the fields can be sliced without further checks.
/// </summary>
internal struct RecordFields
{
    public sbyte Attributes;
    public int OffsetDelta,
        KeyAt,
        KeyLength,
        ValueAt,
        ValueLength,
        HeadersAt,
        HeaderCount,
        End;
    public long TimestampDelta;

    /// <summary>
    /// Parses the record at <paramref name="position"/>, and rejects it if its length exceeds <paramref name="maxBytes"/>. Any negative key
    /// or value length means null, and is normalized to -1.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static RecordParseError Read(ReadOnlySpan<byte> bytes, int position, int maxBytes, ref RecordFields record)
    {
        var lengthBytes = bytes.Length - position >= 5 ? 5 : bytes.Length - position;
        ref var start = ref MemoryMarshal.GetReference(bytes);
        if (!TryVarInt(ref start, ref position, position + lengthBytes, out var length))
        {
            return lengthBytes < 5 ? RecordParseError.Incomplete
                : Unsafe.Add(ref start, position - 1) < 0x80 ? RecordParseError.Malformed
                : RecordParseError.LengthOverlong;
        }

        if (length < 0 || length > maxBytes)
        {
            return RecordParseError.Malformed;
        }

        if (length > bytes.Length - position)
        {
            return RecordParseError.Incomplete;
        }

        var end = position + length;
        record.End = end;
        if (position == end)
        {
            return RecordParseError.Malformed;
        }

        record.Attributes = (sbyte)Unsafe.Add(ref start, position++);
        if (
            !TryVarLong(ref start, ref position, end, out record.TimestampDelta)
            || !TryVarInt(ref start, ref position, end, out record.OffsetDelta)
            || !TryField(ref start, ref position, end, out record.KeyAt, out record.KeyLength)
            || !TryField(ref start, ref position, end, out record.ValueAt, out record.ValueLength)
        )
        {
            return RecordParseError.Malformed;
        }

        // Most records have no headers, and end with a single zero byte.
        if (end - position == 1 && Unsafe.Add(ref start, position) == 0)
        {
            record.HeadersAt = end;
            record.HeaderCount = 0;
            return RecordParseError.None;
        }

        if (!TryVarInt(ref start, ref position, end, out record.HeaderCount))
        {
            return RecordParseError.Malformed;
        }

        record.HeadersAt = position;
        return AreHeadersValid(ref start, position, end, record.HeaderCount) ? RecordParseError.None : RecordParseError.Malformed;
    }

    /// <summary>
    /// Reads one header of a record that <see cref="Read"/> has validated, and advances <paramref name="position"/> past it.
    /// </summary>
    public static void ReadHeader(ReadOnlySpan<byte> bytes, scoped ref int position, out OptionalBytes key, out OptionalBytes value)
    {
        ref var start = ref MemoryMarshal.GetReference(bytes);
        TryField(ref start, ref position, bytes.Length, out var keyAt, out var keyLength);
        TryField(ref start, ref position, bytes.Length, out var valueAt, out var valueLength);
        key = Slice(bytes, keyAt, keyLength);
        value = Slice(bytes, valueAt, valueLength);
    }

    /// <summary>Returns the bytes of a field, or null for a negative length.</summary>
    public static OptionalBytes Slice(ReadOnlySpan<byte> bytes, int position, int length) =>
        length < 0 ? OptionalBytes.Null : bytes.Slice(position, length);

    private static bool AreHeadersValid(ref byte start, int position, int end, int count)
    {
        if (count < 0 || count > end - position)
        {
            return false;
        }

        for (var i = 0; i < count; i++)
        {
            if (
                !TryField(ref start, ref position, end, out _, out var keyLength)
                || keyLength < 0
                || !TryField(ref start, ref position, end, out _, out _)
            )
            {
                return false;
            }
        }

        return position == end;
    }

    /// <summary>Reads a varint length and skips that many bytes. A negative length has no bytes, and is normalized to -1.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryField(ref byte start, scoped ref int position, int end, out int fieldAt, out int length)
    {
        if (!TryVarInt(ref start, ref position, end, out length))
        {
            fieldAt = 0;
            return false;
        }

        fieldAt = position;
        if (length < 0)
        {
            length = -1;
            return true;
        }

        if (length > end - position)
        {
            return false;
        }

        position += length;
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryVarInt(ref byte start, ref int position, int end, out int value)
    {
        if (TryShort(ref start, ref position, end, out value))
        {
            return true;
        }

        var isValid = TryLong(ref start, ref position, end, maxBits: 32, out var wide);
        value = (int)wide;
        return isValid;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryVarLong(ref byte start, ref int position, int end, out long value)
    {
        var isShort = TryShort(ref start, ref position, end, out var narrow);
        value = narrow;
        return isShort || TryLong(ref start, ref position, end, maxBits: 64, out value);
    }

    /// <summary>Reads a varint of one or two bytes, which covers lengths up to 8 KiB and the deltas in a typical batch.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryShort(ref byte start, ref int position, int end, out int value)
    {
        if (position + 1 < end)
        {
            int bits = Unsafe.Add(ref start, position);
            if (bits < 0x80)
            {
                position++;
                value = (bits >> 1) ^ -(bits & 1);
                return true;
            }

            int second = Unsafe.Add(ref start, position + 1);
            if (second < 0x80)
            {
                position += 2;
                value = ((bits & 0x7E) >> 1 | second << 6) ^ -(bits & 1);
                return true;
            }
        }

        value = 0;
        return false;
    }

    /// <summary>Reads a varint of any length. Its last byte must not overflow the type.</summary>
    /// <remarks>This rare path is inlined because a real call would take the position by reference, which would prevent the caller from
    /// keeping the position in a register.</remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryLong(ref byte start, ref int position, int end, int maxBits, out long value)
    {
        ulong bits = 0;
        for (var shift = 0; shift < maxBits && position < end; shift += 7)
        {
            var b = Unsafe.Add(ref start, position++);
            bits |= (ulong)(b & 0x7F) << shift;
            if (b < 0x80)
            {
                value = (long)(bits >> 1) ^ -(long)(bits & 1);
                return shift + 7 <= maxBits || b >> (maxBits - shift) == 0;
            }
        }

        value = 0;
        return false;
    }
}

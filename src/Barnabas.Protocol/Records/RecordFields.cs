using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Barnabas.Protocol.Records;

/// <summary>The reason that a record cannot be parsed.</summary>
internal enum RecordFault : byte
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
    public int OffsetDelta, KeyAt, KeyLength, ValueAt, ValueLength, HeadersAt, HeaderCount, End;
    public long TimestampDelta;

    /// <summary>
    /// Parses the record at <paramref name="at"/>, and rejects it if its length exceeds <paramref name="bytesMax"/>. Any negative key or
    /// value length means null, and is normalized to -1.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static RecordFault Read(ReadOnlySpan<byte> bytes, int at, int bytesMax, ref RecordFields record)
    {
        var lengthBytes = bytes.Length - at >= 5 ? 5 : bytes.Length - at;
        ref var start = ref MemoryMarshal.GetReference(bytes);
        if (!TryVarInt(ref start, ref at, at + lengthBytes, out var length))
        {
            return lengthBytes < 5 ? RecordFault.Incomplete
                : Unsafe.Add(ref start, at - 1) < 0x80 ? RecordFault.Malformed : RecordFault.LengthOverlong;
        }

        if (length < 0 || length > bytesMax)
        {
            return RecordFault.Malformed;
        }

        if (length > bytes.Length - at)
        {
            return RecordFault.Incomplete;
        }

        var end = at + length;
        record.End = end;
        if (at == end)
        {
            return RecordFault.Malformed;
        }

        record.Attributes = (sbyte)Unsafe.Add(ref start, at++);
        if (!TryVarLong(ref start, ref at, end, out record.TimestampDelta)
            || !TryVarInt(ref start, ref at, end, out record.OffsetDelta)
            || !TryField(ref start, ref at, end, out record.KeyAt, out record.KeyLength)
            || !TryField(ref start, ref at, end, out record.ValueAt, out record.ValueLength))
        {
            return RecordFault.Malformed;
        }

        // Most records have no headers, and end with a single zero byte.
        if (end - at == 1 && Unsafe.Add(ref start, at) == 0)
        {
            (record.HeadersAt, record.HeaderCount) = (end, 0);
            return RecordFault.None;
        }

        if (!TryVarInt(ref start, ref at, end, out record.HeaderCount))
        {
            return RecordFault.Malformed;
        }

        record.HeadersAt = at;
        return HeadersFill(ref start, at, end, record.HeaderCount) ? RecordFault.None : RecordFault.Malformed;
    }

    /// <summary>Reads one header of a record that <see cref="Read"/> has validated, and advances <paramref name="at"/> past it.</summary>
    public static void ReadHeader(ReadOnlySpan<byte> bytes, scoped ref int at, out OptionalBytes key, out OptionalBytes value)
    {
        ref var start = ref MemoryMarshal.GetReference(bytes);
        TryField(ref start, ref at, bytes.Length, out var keyAt, out var keyLength);
        TryField(ref start, ref at, bytes.Length, out var valueAt, out var valueLength);
        key = Slice(bytes, keyAt, keyLength);
        value = Slice(bytes, valueAt, valueLength);
    }

    /// <summary>Returns the bytes of a field, or null for a negative length.</summary>
    public static OptionalBytes Slice(ReadOnlySpan<byte> bytes, int at, int length) =>
        length < 0 ? OptionalBytes.Null : bytes.Slice(at, length);

    private static bool HeadersFill(ref byte start, int at, int end, int count)
    {
        if (count < 0 || count > end - at)
        {
            return false;
        }

        for (var i = 0; i < count; i++)
        {
            if (!TryField(ref start, ref at, end, out _, out var keyLength)
                || keyLength < 0
                || !TryField(ref start, ref at, end, out _, out _))
            {
                return false;
            }
        }

        return at == end;
    }

    /// <summary>Reads a varint length and skips that many bytes. A negative length has no bytes, and is normalized to -1.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryField(ref byte start, scoped ref int at, int end, out int fieldAt, out int length)
    {
        if (!TryVarInt(ref start, ref at, end, out length))
        {
            fieldAt = 0;
            return false;
        }

        fieldAt = at;
        if (length < 0)
        {
            length = -1;
            return true;
        }

        if (length > end - at)
        {
            return false;
        }

        at += length;
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryVarInt(ref byte start, ref int at, int end, out int value)
    {
        if (TryShort(ref start, ref at, end, out value))
        {
            return true;
        }

        var isGood = TryLong(ref start, ref at, end, bitsMax: 32, out var wide);
        value = (int)wide;
        return isGood;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryVarLong(ref byte start, ref int at, int end, out long value)
    {
        var isShort = TryShort(ref start, ref at, end, out var narrow);
        value = narrow;
        return isShort || TryLong(ref start, ref at, end, bitsMax: 64, out value);
    }

    /// <summary>Reads a varint of one or two bytes, which covers lengths up to 8 KiB and the deltas in a typical batch.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryShort(ref byte start, ref int at, int end, out int value)
    {
        if (at + 1 < end)
        {
            int bits = Unsafe.Add(ref start, at);
            if (bits < 0x80)
            {
                at++;
                value = (bits >> 1) ^ -(bits & 1);
                return true;
            }

            int second = Unsafe.Add(ref start, at + 1);
            if (second < 0x80)
            {
                at += 2;
                value = ((bits & 0x7E) >> 1 | second << 6) ^ -(bits & 1);
                return true;
            }
        }

        value = 0;
        return false;
    }

    /// <summary>Reads a varint of any length. Its last byte must not overflow the type.</summary>
    /// <remarks>This rare path is inlined because a call that takes the position by reference would keep it out of a register in the whole
    /// caller.</remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool TryLong(ref byte start, ref int at, int end, int bitsMax, out long value)
    {
        ulong bits = 0;
        for (var shift = 0; shift < bitsMax && at < end; shift += 7)
        {
            var b = Unsafe.Add(ref start, at++);
            bits |= (ulong)(b & 0x7F) << shift;
            if (b < 0x80)
            {
                value = (long)(bits >> 1) ^ -(long)(bits & 1);
                return shift + 7 <= bitsMax || b >> (bitsMax - shift) == 0;
            }
        }

        value = 0;
        return false;
    }
}

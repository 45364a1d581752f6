using System.Numerics;
using System.Runtime.CompilerServices;

namespace Barnabas.Client.Producing;

/// <summary>Encodes one record in message format v2, into memory that the caller has reserved. Stateless.</summary>
internal static unsafe class RecordEncoder
{
    /// <summary>
    /// The maximum size of a record excluding its key, value and headers: six five-byte varints, one ten-byte varint, and the attributes.
    /// </summary>
    public const int MaxOverhead = 41;

    /// <summary>Writes a record, and returns the address after it.</summary>
    public static byte* Write(byte* cursor, int offsetDelta, long timestampDelta, in SerializedRecord record)
    {
        ReadOnlySpan<byte> key = record.Key.Span,
            value = record.Value.Span;
        int keyLength = record.Key.Length,
            valueLength = record.Value.Length;
        var size =
            1
            + Size(Zigzag(timestampDelta))
            + Size(Zigzag(offsetDelta))
            + Size(Zigzag(keyLength))
            + key.Length
            + Size(Zigzag(valueLength))
            + value.Length
            + Size(Zigzag(record.HeaderCount))
            + record.Headers.Length;
        cursor = WriteVar(cursor, Zigzag(size));
        *cursor++ = 0;
        cursor = WriteVar(cursor, Zigzag(timestampDelta));
        cursor = WriteVar(cursor, Zigzag(offsetDelta));
        cursor = WriteVar(cursor, Zigzag(keyLength));
        cursor = WriteBytes(cursor, key);
        cursor = WriteVar(cursor, Zigzag(valueLength));
        cursor = WriteBytes(cursor, value);
        cursor = WriteVar(cursor, Zigzag(record.HeaderCount));
        return WriteBytes(cursor, record.Headers);
    }

    private static ulong Zigzag(long value) => (ulong)((value << 1) ^ (value >> 63));

    private static int Size(ulong bits) => (BitOperations.Log2(bits | 1) / 7) + 1;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static byte* WriteVar(byte* cursor, ulong bits)
    {
        while (bits >= 0x80)
        {
            *cursor++ = (byte)(bits | 0x80);
            bits >>= 7;
        }

        *cursor = (byte)bits;
        return cursor + 1;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static byte* WriteBytes(byte* cursor, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(new Span<byte>(cursor, bytes.Length));
        return cursor + bytes.Length;
    }
}

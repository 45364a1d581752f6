using System.Numerics;
using System.Runtime.CompilerServices;

namespace Barnabas.Client.Producing;

/// <summary>Encodes one record in message format v2, into memory that the caller has reserved. Stateless.</summary>
internal static unsafe class RecordEncoder
{
    /// <summary>
    /// The maximum size of a record besides its key, value and headers: six five-byte varints, one ten-byte varint, and the attributes.
    /// </summary>
    public const int OverheadMax = 41;

    /// <summary>Writes a record, and returns the address after it.</summary>
    public static byte* Write(byte* at, int offsetDelta, long timestampDelta, in OutgoingBytes record)
    {
        ReadOnlySpan<byte> key = record.Key.Span, value = record.Value.Span;
        int keyLength = record.Key.Length, valueLength = record.Value.Length;
        var size = 1 + Size(Zigzag(timestampDelta)) + Size(Zigzag(offsetDelta)) + Size(Zigzag(keyLength)) + key.Length
            + Size(Zigzag(valueLength)) + value.Length + Size(Zigzag(record.HeaderCount)) + record.Headers.Length;
        at = WriteVar(at, Zigzag(size));
        *at++ = 0;
        at = WriteVar(at, Zigzag(timestampDelta));
        at = WriteVar(at, Zigzag(offsetDelta));
        at = WriteVar(at, Zigzag(keyLength));
        at = WriteBytes(at, key);
        at = WriteVar(at, Zigzag(valueLength));
        at = WriteBytes(at, value);
        at = WriteVar(at, Zigzag(record.HeaderCount));
        return WriteBytes(at, record.Headers);
    }

    private static ulong Zigzag(long value) => (ulong)((value << 1) ^ (value >> 63));

    private static int Size(ulong bits) => (BitOperations.Log2(bits | 1) / 7) + 1;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static byte* WriteVar(byte* at, ulong bits)
    {
        while (bits >= 0x80)
        {
            *at++ = (byte)(bits | 0x80);
            bits >>= 7;
        }

        *at = (byte)bits;
        return at + 1;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static byte* WriteBytes(byte* at, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(new Span<byte>(at, bytes.Length));
        return at + bytes.Length;
    }
}

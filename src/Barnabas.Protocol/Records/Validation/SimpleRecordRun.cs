using System.Runtime.CompilerServices;

namespace Barnabas.Protocol.Records.Validation;

/// <summary>
/// A run of simple records, for the fast path of validation. A simple record is complete, has a value and no headers, has the next
/// consecutive offset, and has only varints between 0 and <see cref="MaxVarint"/>. Finding the run takes less than half the instructions of
/// a full parse. The scan rejects nothing; <see cref="RecordFields"/> parses the record that ends the run. Immutable.
/// </summary>
/// <param name="SizeBytes">The total size of the run, or 0 if it is empty.</param>
/// <param name="NextIndex">The index of the first record after the run.</param>
/// <param name="MaxTimestampDelta">The largest timestamp delta in the run, in milliseconds.</param>
internal readonly record struct SimpleRecordRun(int SizeBytes, int NextIndex, int MaxTimestampDelta)
{
    /// <summary>The largest value of a two-byte zigzag varint.</summary>
    public const int MaxVarint = 8191;

    // Varints are compared without zigzag decoding: the encoded value is doubled, and is odd if the number is negative.
    private const nuint SimpleBits = MaxVarint << 1,
        NoKey = 1;

    // The length, attributes, timestamp delta, offset delta and key length are read without bounds checks, and take at most this many
    // bytes.
    private const int MaxPrefixBytes = 9;

    /// <summary>
    /// Returns the run at the start of <paramref name="bytes"/>. <paramref name="index"/> is the index of the first record in those bytes,
    /// and <paramref name="count"/> is the number of records in the batch.
    /// </summary>
    public static unsafe SimpleRecordRun Scan(ReadOnlySpan<byte> bytes, int index, int count, bool keysRequired)
    {
        fixed (byte* start = bytes)
        {
            var record = start;
            var limit = start + bytes.Length;
            var offset = (nuint)index << 1;
            var offsetEnd = (nuint)count << 1;
            var noKey = keysRequired ? 0 : NoKey;
            nuint maxTime = 0;
            for (; offset < offsetEnd && limit - record >= MaxPrefixBytes; offset += 2)
            {
                var at = record;
                var length = ReadVarint(ref at);
                var end = at + (length >> 1);
                at++;
                var time = ReadVarint(ref at);
                if (!IsSimple(length | time | offset) || end > limit || ReadVarint(ref at) != offset)
                {
                    break;
                }

                var key = ReadVarint(ref at);
                at += key >> 1;
                if ((!IsSimple(key) && key != noKey) || at + 2 > end)
                {
                    break;
                }

                var value = ReadVarint(ref at);
                if (!IsSimple(value) || at + (value >> 1) + 1 != end || end[-1] != 0)
                {
                    break;
                }

                maxTime = Math.Max(maxTime, time);
                record = end;
            }

            return new SimpleRecordRun((int)(record - start), (int)(offset >> 1), (int)(maxTime >> 1));
        }
    }

    private static bool IsSimple(nuint number) => (number & ~SimpleBits) == 0;

    /// <summary>Reads up to two bytes of a varint. A longer varint yields a value too large for the fast path.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static unsafe nuint ReadVarint(ref byte* at)
    {
        nuint bits = *at++;
        if (bits >= 0x80)
        {
            bits += ((nuint)(*at++) << 7) - 0x80;
        }

        return bits;
    }
}

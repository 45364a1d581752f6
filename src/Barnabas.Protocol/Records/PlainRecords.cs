using System.Runtime.CompilerServices;

namespace Barnabas.Protocol.Records;

/// <summary>
/// A run of records as most are: whole, with a value and without headers, each at its offset, and all their numbers between 0 and
/// <see cref="NumberMax"/>. Finding it takes less than half the instructions of reading them, and judges nothing: what ends the run is for
/// <see cref="RecordFields"/>. Immutable.
/// </summary>
/// <param name="SizeBytes">Of all of them; 0 for none.</param>
/// <param name="NextIndex">Of the record behind them.</param>
/// <param name="TimestampDeltaMax">The largest among them, milliseconds.</param>
internal readonly record struct PlainRecords(int SizeBytes, int NextIndex, int TimestampDeltaMax)
{
    /// <summary>What a varint of two bytes can say.</summary>
    public const int NumberMax = 8191;

    // Numbers stay as they are written, which is doubled, and odd for negative ones.
    private const nuint PlainBits = NumberMax << 1, NoKey = 1;

    // Length, attributes, time, offset and the length of the key: read before any of them is believed.
    private const int FrontBytesMax = 9;

    /// <summary>The run that <paramref name="bytes"/> begin with, where record <paramref name="index"/> of <paramref name="count"/> lies.</summary>
    public static unsafe PlainRecords AtFrontOf(ReadOnlySpan<byte> bytes, int index, int count, bool keysRequired)
    {
        fixed (byte* start = bytes)
        {
            var record = start;
            var limit = start + bytes.Length;
            var (offset, offsetEnd) = ((nuint)index << 1, (nuint)count << 1);
            var noKey = keysRequired ? 0 : NoKey;
            nuint timeMax = 0;
            for (; offset < offsetEnd && limit - record >= FrontBytesMax; offset += 2)
            {
                var at = record;
                var length = Number(ref at);
                var end = at + (length >> 1);
                at++;
                var time = Number(ref at);
                if (!IsPlain(length | time | offset) || end > limit || Number(ref at) != offset)
                {
                    break;
                }

                var key = Number(ref at);
                at += key >> 1;
                if ((!IsPlain(key) && key != noKey) || at + 2 > end)
                {
                    break;
                }

                var value = Number(ref at);
                if (!IsPlain(value) || at + (value >> 1) + 1 != end || end[-1] != 0)
                {
                    break;
                }

                timeMax = Math.Max(timeMax, time);
                record = end;
            }

            return new PlainRecords((int)(record - start), (int)(offset >> 1), (int)(timeMax >> 1));
        }
    }

    private static bool IsPlain(nuint number) => (number & ~PlainBits) == 0;

    /// <summary>One or two bytes of a varint; one that goes on comes out too large to be plain.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static unsafe nuint Number(ref byte* at)
    {
        nuint bits = *at++;
        if (bits >= 0x80)
        {
            bits += ((nuint)(*at++) << 7) - 0x80;
        }

        return bits;
    }
}

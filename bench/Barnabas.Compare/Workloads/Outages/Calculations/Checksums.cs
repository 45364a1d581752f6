using System.Buffers.Binary;
using System.Numerics;

namespace Barnabas.Compare.Workloads.Outages.Calculations;

/// <summary>Verifies segments without the code of either broker. Stateless.</summary>
internal static class Checksums
{
    /// <summary>Returns whether all complete batches of a segment have valid checksums. A broker may be appending the last one.</summary>
    public static bool AreValid(ReadOnlySpan<byte> segment)
    {
        const int LengthEnd = 12,
            ChecksumEnd = 21;
        while (
            segment.Length > ChecksumEnd
            && LengthEnd + BinaryPrimitives.ReadInt32BigEndian(segment[8..]) is > ChecksumEnd and var size
            && size <= segment.Length
        )
        {
            var checksum = uint.MaxValue;
            foreach (var value in segment[ChecksumEnd..size])
            {
                checksum = BitOperations.Crc32C(checksum, value);
            }

            if (~checksum != BinaryPrimitives.ReadUInt32BigEndian(segment[(ChecksumEnd - sizeof(uint))..]))
            {
                return false;
            }

            segment = segment[size..];
        }

        return true;
    }
}

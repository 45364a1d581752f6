using System.IO.Hashing;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Partitioners;

/// <summary>
/// The hash function that maps a record's key to a partition. All producers of a topic must use the same one to keep a key in one
/// partition.
/// </summary>
public enum KeyHash
{
    /// <summary>murmur2, the default of the Java client. An empty key is hashed like any other.</summary>
    Murmur2,

    /// <summary>CRC-32, as in librdkafka's default partitioner, <c>consistent_random</c>. An empty key counts as no key.</summary>
    Crc32,

    /// <summary>Keys are ignored (<c>partitioner.ignore.keys=true</c>), and all records are spread like those without a key.</summary>
    None,

    /// <summary>32-bit FNV-1a, as in librdkafka's <c>fnv1a_random</c>. An empty key is hashed like any other.</summary>
    Fnv1a,
}

/// <summary>Maps keys to partitions. Stateless.</summary>
internal static class KeyPartitioner
{
    /// <summary>Returns the partition of a key, or -1 if the key does not determine one.</summary>
    public static int GetPartition(OptionalBytes key, KeyHash hash, int partitions) =>
        hash switch
        {
            KeyHash.Murmur2 when key.HasValue => (int)((Murmur2.Hash(key.Span) & int.MaxValue) % (uint)partitions),
            KeyHash.Crc32 when key.Length > 0 => (int)(Crc32.HashToUInt32(key.Span) % (uint)partitions),
            KeyHash.Fnv1a when key.HasValue => (int)(Math.Abs((long)HashFnv1a(key.Span)) % partitions),
            _ => -1,
        };

    private static int HashFnv1a(ReadOnlySpan<byte> key)
    {
        var hash = 2166136261;
        foreach (var each in key)
        {
            hash = unchecked((hash ^ each) * 16777619);
        }

        return unchecked((int)hash);
    }
}

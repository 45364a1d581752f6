using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.CompilerServices;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Groups;

/// <summary>
/// Computes the metadata hash with which a group detects topic changes. The hash equals Kafka's, so moving a group between Kafka
/// and Barnabas does not trigger a new assignment. Stateless.
/// </summary>
public static class TopicHash
{
    private const byte Magic = 0;

    // Every join of a group hashes the same topics. Images are immutable, so cached hashes are valid on any loop.
    private static readonly ConditionalWeakTable<TopicImage, CachedHash> Cache = [];

    /// <summary>Returns the hash of a group's topics, which must be in ordinal name order, or 0 for no topics.</summary>
    public static long HashGroup(IReadOnlyCollection<TopicImage> topics, MetadataImage image)
    {
        if (topics.Count == 0)
        {
            return 0;
        }

        var bytes = new ArrayBufferWriter<byte>(8 * topics.Count);
        foreach (var topic in topics)
        {
            Write(bytes, HashTopic(topic, image));
        }

        return (long)XxHash3.HashToUInt64(bytes.WrittenSpan);
    }

    // Returns the cached hash of one topic in an image.
    private static long HashTopic(TopicImage topic, MetadataImage image)
    {
        if (Cache.TryGetValue(topic, out var known) && ReferenceEquals(known.Brokers, image.Brokers))
        {
            return known.Hash;
        }

        var hash = HashTopic(topic, partition => GetRacks(topic.Partitions[partition], image));
        Cache.AddOrUpdate(topic, new CachedHash(image.Brokers, hash));
        return hash;
    }

    /// <summary>Returns the hash of a topic's ID, name, partitions, and sorted replica racks.</summary>
    public static long HashTopic(TopicImage topic, Func<int, IEnumerable<string>> racks)
    {
        var bytes = new ArrayBufferWriter<byte>(256);
        bytes.Write([Magic]);
        Write(bytes, (long)topic.Id.High);
        Write(bytes, (long)topic.Id.Low);
        Write(bytes, topic.Name);
        Write(bytes, topic.Partitions.Length);
        for (var i = 0; i < topic.Partitions.Length; i++)
        {
            Write(bytes, i);
            foreach (var rack in racks(i))
            {
                Write(bytes, rack.Length);
                Write(bytes, rack);
            }
        }

        return (long)XxHash3.HashToUInt64(bytes.WrittenSpan);
    }

    /// <summary>Returns the racks of a partition's replicas in ordinal order, one for each replica whose broker has a rack.</summary>
    public static IEnumerable<string> GetRacks(PartitionImage partition, MetadataImage image)
    {
        var racks = new List<string>(partition.Replicas.Length);
        foreach (var replica in partition.Replicas)
        {
            if (image.Brokers.Find(replica)?.Rack is { } rack)
            {
                racks.Add(rack);
            }
        }

        racks.Sort(StringComparer.Ordinal);
        return racks;
    }

    private static void Write(ArrayBufferWriter<byte> bytes, long value)
    {
        BinaryPrimitives.WriteInt64LittleEndian(bytes.GetSpan(8), value);
        bytes.Advance(8);
    }

    private static void Write(ArrayBufferWriter<byte> bytes, int value)
    {
        BinaryPrimitives.WriteInt32LittleEndian(bytes.GetSpan(4), value);
        bytes.Advance(4);
    }

    // Writes the UTF-16 code units, then their count.
    private static void Write(ArrayBufferWriter<byte> bytes, string text)
    {
        foreach (var unit in text)
        {
            BinaryPrimitives.WriteUInt16LittleEndian(bytes.GetSpan(2), unit);
            bytes.Advance(2);
        }

        Write(bytes, text.Length);
    }

    /// <summary>A topic's hash for one set of brokers. Immutable.</summary>
    private sealed record CachedHash(PersistentMap<int, BrokerImage> Brokers, long Hash);
}

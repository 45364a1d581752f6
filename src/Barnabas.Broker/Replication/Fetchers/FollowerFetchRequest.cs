using System.Runtime.InteropServices;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Replication.FollowerAppends;

namespace Barnabas.Broker.Replication.Fetchers;

/// <summary>
/// A follower's Fetch request. Unlike the generated message, it is reused and allocates nothing, because a follower sends about one request
/// per small batch. Owned by its fetcher's loop.
/// </summary>
internal sealed class FollowerFetchRequest(int nodeId, ReplicationConfig config)
{
    /// <summary>The versions that have this encoding. The first has the broker epoch (KIP-903).</summary>
    public const short MinVersion = 15,
        MaxVersion = 18;

    private const uint ReplicaStateTag = 1,
        ReplicaStateBytes = 13;

    private readonly List<Entry> _fetched = [],
        _forgotten = [];

    public long BrokerEpoch { get; set; }

    public int MaxWaitMs { get; set; }

    public (int Id, int Epoch) Session { get; set; }

    /// <summary>Removes all partitions.</summary>
    public void Clear()
    {
        _fetched.Clear();
        _forgotten.Clear();
    }

    /// <summary>Adds a new or changed partition. The leader fills a full response in this order.</summary>
    public void Add(Uuid topicId, int partition, in FollowerPosition position) => _fetched.Add(new(topicId, partition, position));

    /// <summary>Removes a partition from the fetch session.</summary>
    public void Forget(Uuid topicId, int partition) => _forgotten.Add(new(topicId, partition, default));

    /// <summary>Writes the body.</summary>
    public void Write(ByteWriter writer)
    {
        writer.WriteInt32(MaxWaitMs);
        writer.WriteInt32(config.MinFetchBytes);
        writer.WriteInt32(config.MaxResponseBytes);
        writer.WriteInt8(0); // The isolation level.
        writer.WriteInt32(Session.Id);
        writer.WriteInt32(Session.Epoch);
        WriteTopics(writer, CollectionsMarshal.AsSpan(_fetched), hasPositions: true);
        WriteTopics(writer, CollectionsMarshal.AsSpan(_forgotten), hasPositions: false);
        writer.WriteUInt8(1); // An empty rack.
        writer.WriteUInt8(1); // One tagged field.
        writer.WriteUVarInt(ReplicaStateTag);
        writer.WriteUVarInt(ReplicaStateBytes);
        writer.WriteInt32(nodeId);
        writer.WriteInt64(BrokerEpoch);
        WriteNoTags(writer);
    }

    private static void WriteNoTags(ByteWriter writer) => writer.WriteUInt8(0);

    private static int CountSameTopic(ReadOnlySpan<Entry> entries)
    {
        var count = 1;
        while (count < entries.Length && entries[count].TopicId == entries[0].TopicId)
        {
            count++;
        }

        return count;
    }

    // A topic is repeated for each run of its partitions, because grouping them would undo the fetcher's rotation.
    private void WriteTopics(ByteWriter writer, ReadOnlySpan<Entry> entries, bool hasPositions)
    {
        var topics = 0u;
        for (var rest = entries; !rest.IsEmpty; rest = rest[CountSameTopic(rest)..])
        {
            topics++;
        }

        writer.WriteUVarInt(topics + 1);
        while (!entries.IsEmpty)
        {
            var count = CountSameTopic(entries);
            writer.WriteUuid(entries[0].TopicId);
            writer.WriteUVarInt((uint)count + 1);
            foreach (ref readonly var entry in entries[..count])
            {
                writer.WriteInt32(entry.Partition);
                if (hasPositions)
                {
                    WritePosition(writer, entry.Position);
                }
            }

            WriteNoTags(writer);
            entries = entries[count..];
        }
    }

    private void WritePosition(ByteWriter writer, in FollowerPosition position)
    {
        writer.WriteInt32(position.LeaderEpoch);
        writer.WriteInt64(position.EndOffset);
        writer.WriteInt32(position.LastEpoch);
        writer.WriteInt64(position.StartOffset);
        writer.WriteInt32(config.MaxPartitionBytes);
        WriteNoTags(writer);
    }

    private readonly record struct Entry(Uuid TopicId, int Partition, FollowerPosition Position);
}

using System.Diagnostics.CodeAnalysis;
using System.Text;
using Barnabas.Base;
using Barnabas.Cluster.LogManagement;
namespace Barnabas.Cluster.Partitions;

/// <summary>
/// One topic's local replicas, in a copy-on-write array indexed by partition, so that any thread can read it. Owned by the
/// <see cref="ReplicaTable"/>.
/// </summary>
public sealed class TopicReplicas(string name, Uuid id)
{
    private Replica?[] _replicas = [];

    public string Name { get; } = name;

    public Uuid Id { get; } = id;

    /// <summary>Returns the replica of a partition, or null. Thread-safe, and does not allocate.</summary>
    public Replica? Find(int partition)
    {
        var replicas = Volatile.Read(ref _replicas);
        return (uint)partition < (uint)replicas.Length ? replicas[partition] : null;
    }

    /// <summary>All local replicas, in partition order. Thread-safe.</summary>
    public IEnumerable<Replica> All => Volatile.Read(ref _replicas).OfType<Replica>();

    internal byte[] NameUtf8 { get; } = Encoding.UTF8.GetBytes(name);

    internal bool IsEmpty => !_replicas.Any(r => r is not null);

    internal void Set(int partition, Replica? replica)
    {
        var replicas = _replicas;
        var copy = new Replica?[Math.Max(replicas.Length, partition + 1)];
        replicas.CopyTo(copy, 0);
        copy[partition] = replica;
        Volatile.Write(ref _replicas, copy);
    }
}

/// <summary>
/// A lock-free lookup of replicas by topic name or ID. Owned by <see cref="LocalReplicas"/>, the only writer, with one volatile write per
/// bucket; any thread may read.
/// </summary>
public sealed class ReplicaTable
{
    private const int Buckets = 1024;
    private readonly TopicReplicas[]?[] _byName = new TopicReplicas[]?[Buckets];
    private readonly TopicReplicas[]?[] _byId = new TopicReplicas[]?[Buckets];

    /// <summary>Finds a topic by its UTF-8 name, as it appears in a request.</summary>
    public bool TryFind(ReadOnlySpan<byte> nameUtf8, [MaybeNullWhen(false)] out TopicReplicas topic)
    {
        foreach (var candidate in Volatile.Read(ref _byName[GetBucket(nameUtf8)]) ?? [])
        {
            if (nameUtf8.SequenceEqual(candidate.NameUtf8))
            {
                topic = candidate;
                return true;
            }
        }

        topic = null;
        return false;
    }

    public bool TryFind(Uuid id, [MaybeNullWhen(false)] out TopicReplicas topic)
    {
        foreach (var candidate in Volatile.Read(ref _byId[GetBucket(id)]) ?? [])
        {
            if (candidate.Id == id)
            {
                topic = candidate;
                return true;
            }
        }

        topic = null;
        return false;
    }

    public Replica? Find(string name, int partition) =>
        TryFind(Encoding.UTF8.GetBytes(name), out var topic) ? topic.Find(partition) : null;

    public Replica? Find(Uuid topicId, int partition) => TryFind(topicId, out var topic) ? topic.Find(partition) : null;

    /// <summary>Returns all replicas, ordered by topic name and partition.</summary>
    public IReadOnlyList<Replica> Snapshot()
    {
        var topics = new List<TopicReplicas>();
        for (var i = 0; i < Buckets; i++)
        {
            if (Volatile.Read(ref _byId[i]) is { } bucket)
            {
                topics.AddRange(bucket);
            }
        }

        return [.. topics.OrderBy(t => t.Name, StringComparer.Ordinal).SelectMany(t => t.All)];
    }

    /// <summary>Returns the replicas in one log directory, ordered by topic name and partition.</summary>
    public IReadOnlyList<Replica> Snapshot(DirectoryHealth directory) => [.. Snapshot().Where(r => r.Shard.Health == directory)];

    internal void Add(Replica replica)
    {
        var partition = replica.Partition;
        if (!TryFind(replica.TopicId, out var topic))
        {
            topic = new TopicReplicas(partition.Topic, replica.TopicId);
            topic.Set(partition.Partition, replica);
            AddToBucket(_byId, GetBucket(topic.Id), topic);
            AddToBucket(_byName, GetBucket(topic.NameUtf8), topic);
            return;
        }

        topic.Set(partition.Partition, replica);
    }

    internal void Remove(Replica replica)
    {
        if (!TryFind(replica.TopicId, out var topic))
        {
            return;
        }

        topic.Set(replica.Partition.Partition, null);
        if (topic.IsEmpty)
        {
            RemoveFromBucket(_byId, GetBucket(topic.Id), topic);
            RemoveFromBucket(_byName, GetBucket(topic.NameUtf8), topic);
        }
    }

    // Newest first, so that a recreated topic is found before the remains of the deleted topic.
    private static void AddToBucket(TopicReplicas[]?[] buckets, int bucket, TopicReplicas topic) =>
        Volatile.Write(ref buckets[bucket], [topic, .. buckets[bucket] ?? []]);

    private static void RemoveFromBucket(TopicReplicas[]?[] buckets, int bucket, TopicReplicas topic) =>
        Volatile.Write(ref buckets[bucket], Array.FindAll(buckets[bucket] ?? [], t => !ReferenceEquals(t, topic)));

    private static int GetBucket(Uuid id) => (int)((id.High ^ id.Low ^ (id.Low >> 32)) % Buckets);

    // FNV-1a.
    private static int GetBucket(ReadOnlySpan<byte> name)
    {
        var hash = 2166136261u;
        foreach (var b in name)
        {
            hash = (hash ^ b) * 16777619u;
        }

        return (int)(hash % Buckets);
    }
}

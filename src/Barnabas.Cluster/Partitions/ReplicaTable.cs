using System.Diagnostics.CodeAnalysis;
using System.Text;
using Barnabas.Base;
using Barnabas.Cluster.Partitions.DiskHealth;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// One topic's local replicas, in an array indexed by partition. Owned by the <see cref="ReplicaTable"/>; any thread may read it.
/// </summary>
public sealed class TopicReplicas(string name, Uuid id)
{
    private Replica?[] _replicas = [];
    private int _count;

    public string Name { get; } = name;

    public Uuid Id { get; } = id;

    /// <summary>Returns the replica of a partition, or null. Thread-safe, and does not allocate.</summary>
    public Replica? Find(int partition)
    {
        var replicas = Volatile.Read(ref _replicas);
        return (uint)partition < (uint)replicas.Length ? Volatile.Read(ref replicas[partition]) : null;
    }

    /// <summary>All local replicas, in partition order. Thread-safe.</summary>
    public IEnumerable<Replica> All => Volatile.Read(ref _replicas).OfType<Replica>();

    internal byte[] NameUtf8 { get; } = Encoding.UTF8.GetBytes(name);

    internal bool IsEmpty => _count == 0;

    internal void Set(int partition, Replica? replica)
    {
        var replicas = _replicas;
        if (partition >= replicas.Length)
        {
            Array.Resize(ref replicas, Math.Max(2 * replicas.Length, partition + 1));
        }

        _count += (replica is null ? 0 : 1) - (replicas[partition] is null ? 0 : 1);
        Volatile.Write(ref replicas[partition], replica);
        Volatile.Write(ref _replicas, replicas);
    }
}

/// <summary>
/// A lock-free lookup of replicas by topic name or ID. Owned by <c>LocalReplicas</c>, the only writer, with one volatile write per
/// bucket; any thread may read.
/// </summary>
public sealed class ReplicaTable
{
    private const int Buckets = 1024;
    private readonly Entry[]?[] _byName = new Entry[]?[Buckets];
    private readonly Entry[]?[] _byId = new Entry[]?[Buckets];

    // Replaced after every change, so that a list that a reader built concurrently is not used again.
    private Snapshots _snapshots = new();

    /// <summary>Finds a topic by its UTF-8 name, as it appears in a request.</summary>
    public bool TryFind(ReadOnlySpan<byte> nameUtf8, [MaybeNullWhen(false)] out TopicReplicas topic)
    {
        var hash = GetHash(nameUtf8);
        foreach (var (candidateHash, candidate) in Volatile.Read(ref _byName[hash % Buckets]) ?? [])
        {
            if (candidateHash == hash && nameUtf8.SequenceEqual(candidate.NameUtf8))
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
        var hash = GetHash(id);
        foreach (var (candidateHash, candidate) in Volatile.Read(ref _byId[hash % Buckets]) ?? [])
        {
            if (candidateHash == hash && candidate.Id == id)
            {
                topic = candidate;
                return true;
            }
        }

        topic = null;
        return false;
    }

    public Replica? Find(string name, int partition) => TryFind(Encoding.UTF8.GetBytes(name), out var topic) ? topic.Find(partition) : null;

    public Replica? Find(Uuid topicId, int partition) => TryFind(topicId, out var topic) ? topic.Find(partition) : null;

    /// <summary>Returns all replicas, ordered by topic name and partition. The list is reused until the table changes.</summary>
    public IReadOnlyList<Replica> Snapshot() => GetAll(Volatile.Read(ref _snapshots));

    /// <summary>Like <see cref="Snapshot()"/>, for the replicas in one log directory.</summary>
    public IReadOnlyList<Replica> Snapshot(DirectoryHealth directory)
    {
        var snapshots = Volatile.Read(ref _snapshots);
        return (
            snapshots.ByDirectory ??= GetAll(snapshots)
                .GroupBy(replica => replica.Shard.Health)
                .ToDictionary(replicas => replicas.Key, replicas => replicas.ToArray())
        ).GetValueOrDefault(directory, []);
    }

    internal void Add(Replica replica)
    {
        var partition = replica.Partition;
        if (!TryFind(replica.TopicId, out var topic))
        {
            topic = new TopicReplicas(partition.Topic, replica.TopicId);
            topic.Set(partition.Partition, replica);
            AddToBucket(_byId, GetHash(topic.Id), topic);
            AddToBucket(_byName, GetHash(topic.NameUtf8), topic);
        }
        else
        {
            topic.Set(partition.Partition, replica);
        }

        Volatile.Write(ref _snapshots, new Snapshots());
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
            RemoveFromBucket(_byId, GetHash(topic.Id), topic);
            RemoveFromBucket(_byName, GetHash(topic.NameUtf8), topic);
        }

        Volatile.Write(ref _snapshots, new Snapshots());
    }

    private Replica[] GetAll(Snapshots snapshots) =>
        snapshots.All ??= [
            .. Enumerable
                .Range(0, Buckets)
                .SelectMany(bucket => Volatile.Read(ref _byId[bucket]) ?? [])
                .Select(entry => entry.Topic)
                .OrderBy(topic => topic.Name, StringComparer.Ordinal)
                .SelectMany(topic => topic.All),
        ];

    // Newest first, so that a recreated topic is found before the remains of the deleted topic.
    private static void AddToBucket(Entry[]?[] buckets, uint hash, TopicReplicas topic) =>
        Volatile.Write(ref buckets[hash % Buckets], [new Entry(hash, topic), .. buckets[hash % Buckets] ?? []]);

    private static void RemoveFromBucket(Entry[]?[] buckets, uint hash, TopicReplicas topic) =>
        Volatile.Write(ref buckets[hash % Buckets], Array.FindAll(buckets[hash % Buckets] ?? [], entry => entry.Topic != topic));

    private static uint GetHash(Uuid id) => (uint)(id.High ^ id.Low ^ (id.Low >> 32));

    // FNV-1a.
    private static uint GetHash(ReadOnlySpan<byte> name)
    {
        var hash = 2166136261u;
        foreach (var b in name)
        {
            hash = (hash ^ b) * 16777619u;
        }

        return hash;
    }

    /// <summary>A topic with its hash, so that a lookup does not load the other topics of the bucket from memory.</summary>
    private readonly record struct Entry(uint Hash, TopicReplicas Topic);

    /// <summary>The lists that readers have built since the last change. Thread-safe, because any reader's result will do.</summary>
    private sealed class Snapshots
    {
        public Replica[]? All { get; set; }

        public Dictionary<DirectoryHealth, Replica[]>? ByDirectory { get; set; }
    }
}

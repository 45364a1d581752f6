using System.Collections.Immutable;
using Barnabas.Base;

namespace Barnabas.Cluster.Metadata;

/// <summary>
/// A topic and its partitions, numbered from 0 without gaps. Immutable; an unchanged partition keeps its identity, so changes can be found
/// by reference comparison.
/// </summary>
public sealed record TopicImage(string Name, Uuid Id, ImmutableArray<PartitionImage> Partitions)
{
    /// <summary>Returns the partition, or null if the index is out of range.</summary>
    public PartitionImage? Find(int partition) => (uint)partition < (uint)Partitions.Length ? Partitions[partition] : null;
}

/// <summary>All topics, indexed by ID and by name. Immutable; any thread may read it.</summary>
public sealed class TopicsImage
{
    public static readonly TopicsImage Empty = new(
        PersistentMap<Uuid, TopicImage>.Empty(Comparer<Uuid>.Default),
        PersistentMap<string, TopicImage>.Empty(StringComparer.Ordinal),
        0
    );

    private readonly PersistentMap<Uuid, TopicImage> _byId;
    private readonly PersistentMap<string, TopicImage> _byName;

    private TopicsImage(PersistentMap<Uuid, TopicImage> byId, PersistentMap<string, TopicImage> byName, int partitionCount)
    {
        _byId = byId;
        _byName = byName;
        PartitionCount = partitionCount;
    }

    public int Count => _byId.Count;

    /// <summary>The total number of partitions.</summary>
    public int PartitionCount { get; }

    /// <summary>All topics in ordinal order of their names.</summary>
    public IEnumerable<TopicImage> All => _byName.Values;

    public TopicImage? Find(Uuid id) => _byId.Find(id);

    public TopicImage? Find(string name) => _byName.Find(name);

    /// <summary>Returns the topics from <paramref name="firstName"/> on, in ordinal order.</summary>
    public IEnumerable<TopicImage> From(string firstName) => _byName.ValuesFrom(firstName);

    /// <summary>Returns the IDs of the topics that differ in <paramref name="after"/>.</summary>
    internal IReadOnlyCollection<Uuid> ChangesTo(TopicsImage after) =>
        [.. _byId.ChangesTo(after._byId).Select(change => (change.After ?? change.Before)!.Id)];

    internal TopicsImage With(TopicImage topic)
    {
        var before = _byId.Find(topic.Id)?.Partitions.Length ?? 0;
        var count = PartitionCount - before + topic.Partitions.Length;
        return new TopicsImage(_byId.Set(topic.Id, topic), _byName.Set(topic.Name, topic), count);
    }

    internal TopicsImage Without(TopicImage topic) =>
        new(_byId.Remove(topic.Id), _byName.Remove(topic.Name), PartitionCount - topic.Partitions.Length);
}

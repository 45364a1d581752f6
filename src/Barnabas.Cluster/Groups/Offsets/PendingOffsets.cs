using Barnabas.Cluster.Budgets;

namespace Barnabas.Cluster.Groups.Offsets;

/// <summary>The offsets committed in open transactions, by producer. Owned by the coordinator's loop.</summary>
internal sealed class PendingOffsets
{
    private const int OffsetBytes = 256;

    private readonly SortedDictionary<long, Dictionary<(string Group, string Topic, int Partition), StoredOffset>> _byProducer = [];

    /// <summary>The number of producers with a pending offset for each partition. Zero counts are removed.</summary>
    private readonly Dictionary<(string Group, string Topic, int Partition), int> _producers = [];

    private readonly Dictionary<string, int> _groups = [];

    /// <summary>Estimates the memory of one pending offset. After a load, each has its own copy of the names.</summary>
    public static long MeasureOffset(string group, string topic, string? metadata) =>
        OffsetBytes + StateSize.Measure(group) + StateSize.Measure(topic) + StateSize.Measure(metadata);

    /// <summary>Estimates the memory of all pending offsets.</summary>
    public long Measure() =>
        _byProducer.Values.Sum(offsets =>
            OffsetBytes + offsets.Sum(each => MeasureOffset(each.Key.Group, each.Key.Topic, each.Value.Value.Metadata))
        );

    public void Put(long producerId, string group, string topic, int partition, StoredOffset stored)
    {
        if (!_byProducer.TryGetValue(producerId, out var offsets))
        {
            _byProducer[producerId] = offsets = [];
        }

        if (!offsets.ContainsKey((group, topic, partition)))
        {
            Count(_producers, (group, topic, partition), 1);
            Count(_groups, group, 1);
        }

        offsets[(group, topic, partition)] = stored;
    }

    /// <summary>Whether an open transaction may change the group's offset for the partition.</summary>
    public bool Contains(string group, string topic, int partition) => _producers.ContainsKey((group, topic, partition));

    /// <summary>Whether an open transaction may change any of the group's offsets.</summary>
    public bool HasAny(string group) => _groups.ContainsKey(group);

    /// <summary>Returns the group's partitions that have a pending offset, in order.</summary>
    public IReadOnlyList<(string Topic, int Partition)> GetPartitions(string group) =>
        !HasAny(group)
            ? []
            :
            [
                .. _producers
                    .Keys.Where(key => key.Group == group)
                    .Select(key => (key.Topic, key.Partition))
                    .OrderBy(key => key.Topic, StringComparer.Ordinal)
                    .ThenBy(key => key.Partition),
            ];

    /// <summary>Removes and returns a producer's pending offsets. The order does not matter, because each partition occurs once.</summary>
    public IEnumerable<(string Group, string Topic, int Partition, StoredOffset Stored)> Take(long producerId)
    {
        if (!_byProducer.Remove(producerId, out var offsets))
        {
            yield break;
        }

        foreach (var (key, stored) in offsets)
        {
            Count(_producers, key, -1);
            Count(_groups, key.Group, -1);
            yield return (key.Group, key.Topic, key.Partition, stored);
        }
    }

    /// <summary>Removes a deleted offset from every open transaction.</summary>
    public void Remove(string group, string topic, int partition)
    {
        foreach (var offsets in _byProducer.Values)
        {
            if (offsets.Remove((group, topic, partition)))
            {
                Count(_producers, (group, topic, partition), -1);
                Count(_groups, group, -1);
            }
        }
    }

    public void Clear()
    {
        _byProducer.Clear();
        _producers.Clear();
        _groups.Clear();
    }

    private static void Count<TKey>(Dictionary<TKey, int> counts, TKey key, int delta)
        where TKey : notnull
    {
        var count = counts.GetValueOrDefault(key) + delta;
        if (count == 0)
        {
            counts.Remove(key);
        }
        else
        {
            counts[key] = count;
        }
    }
}

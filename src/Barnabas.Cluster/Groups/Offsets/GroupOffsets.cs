using Barnabas.Cluster.Budgets;

namespace Barnabas.Cluster.Groups.Offsets;

/// <summary>
/// A committed offset and the log offset of the record that stores it. The log offset determines which of two commits is later. Immutable.
/// </summary>
internal readonly record struct StoredOffset(CommittedOffset Value, long RecordOffset);

/// <summary>One group's committed offsets, ordered by topic name and partition. Owned by the coordinator's loop.</summary>
internal sealed class GroupOffsets
{
    /// <summary>The memory of an instance without offsets.</summary>
    public const int EmptyBytes = 192;

    private const int TopicBytes = 256,
        OffsetBytes = 112;

    /// <summary>The offsets by topic name and partition. Every topic has at least one partition.</summary>
    public SortedDictionary<string, SortedList<int, StoredOffset>> Topics { get; } = new(StringComparer.Ordinal);

    /// <summary>The estimated memory. It is kept current, because a group may have many thousands of offsets.</summary>
    public long SizeBytes { get; private set; } = EmptyBytes;

    public static long MeasureTopic(string topic) => TopicBytes + StateSize.Measure(topic);

    public static long MeasureOffset(string? metadata) => OffsetBytes + StateSize.Measure(metadata);

    public CommittedOffset? Find(string topic, int partition) => TryGet(topic, partition, out var stored) ? stored.Value : null;

    public bool TryGet(string topic, int partition, out StoredOffset stored)
    {
        stored = default;
        return Topics.TryGetValue(topic, out var partitions) && partitions.TryGetValue(partition, out stored);
    }

    public void Put(string topic, int partition, StoredOffset stored)
    {
        if (!Topics.TryGetValue(topic, out var partitions))
        {
            Topics[topic] = partitions = [];
            SizeBytes += MeasureTopic(topic);
        }

        var index = partitions.IndexOfKey(partition);
        SizeBytes += MeasureOffset(stored.Value.Metadata);
        if (index < 0)
        {
            partitions.Add(partition, stored);
        }
        else
        {
            SizeBytes -= MeasureOffset(partitions.GetValueAtIndex(index).Value.Metadata);
            partitions.SetValueAtIndex(index, stored);
        }
    }

    public void Remove(string topic, int partition)
    {
        if (!Topics.TryGetValue(topic, out var partitions) || !partitions.Remove(partition, out var removed))
        {
            return;
        }

        SizeBytes -= MeasureOffset(removed.Value.Metadata);
        if (partitions.Count == 0)
        {
            Topics.Remove(topic);
            SizeBytes -= MeasureTopic(topic);
        }
    }
}

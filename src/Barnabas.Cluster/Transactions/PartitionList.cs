using Barnabas.Log;

namespace Barnabas.Cluster.Transactions;

/// <summary>A set of partitions, sorted by topic and index. Immutable.</summary>
public sealed class PartitionList
{
    public static readonly PartitionList Empty = new([]);

    private static readonly Comparer<TopicPartition> Order = Comparer<TopicPartition>.Create(
        (a, b) => string.CompareOrdinal(a.Topic, b.Topic) is var byTopic and not 0 ? byTopic : a.Partition.CompareTo(b.Partition)
    );

    private readonly TopicPartition[] _sorted;

    private PartitionList(TopicPartition[] sorted) => _sorted = sorted;

    public IReadOnlyList<TopicPartition> All => _sorted;

    public int Count => _sorted.Length;

    /// <summary>Creates a list from partitions in any order, removing duplicates.</summary>
    public static PartitionList From(IEnumerable<TopicPartition> partitions) => Empty.With([.. partitions]);

    public bool Contains(TopicPartition partition) => Array.BinarySearch(_sorted, partition, Order) >= 0;

    /// <summary>Returns a list that also contains the given partitions, or this list if it already does.</summary>
    public PartitionList With(IReadOnlyCollection<TopicPartition> added)
    {
        var all = new SortedSet<TopicPartition>(_sorted, Order);
        all.UnionWith(added);
        return all.Count == Count ? this : new PartitionList([.. all]);
    }
}

using Barnabas.Base;

namespace Barnabas.Cluster.Groups;

/// <summary>A partition identified by topic ID. Ordered by topic ID, then by index.</summary>
public readonly record struct TopicIdPartition(Uuid TopicId, int Partition) : IComparable<TopicIdPartition>
{
    /// <inheritdoc/>
    public int CompareTo(TopicIdPartition other) =>
        TopicId.CompareTo(other.TopicId) is var topics and not 0 ? topics : Partition.CompareTo(other.Partition);
}

/// <summary>
/// A partition that a member owns. The member may not commit offsets for it with a member epoch below <paramref name="Epoch"/>.
/// </summary>
/// <param name="Partition">The partition.</param>
/// <param name="Epoch">The epoch of the target assignment that gave it to the member.</param>
internal readonly record struct HeldPartition(TopicIdPartition Partition, int Epoch);

namespace Barnabas.Client;

/// <summary>A partition of a topic.</summary>
/// <param name="Topic">The topic name.</param>
/// <param name="Partition">The zero-based partition number.</param>
public readonly record struct TopicPartition(string Topic, int Partition) : IComparable<TopicPartition>
{
    /// <summary>Compares by topic name (ordinal), then by partition number.</summary>
    public int CompareTo(TopicPartition other)
    {
        var topics = string.CompareOrdinal(Topic, other.Topic);
        return topics != 0 ? topics : Partition.CompareTo(other.Partition);
    }

    /// <summary>Returns the partition in Kafka's format, such as <c>orders-3</c>.</summary>
    public override string ToString() => $"{Topic}-{Partition}";
}

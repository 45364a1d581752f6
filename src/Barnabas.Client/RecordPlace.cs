namespace Barnabas.Client;

/// <summary>The position of a written record (Kafka's <c>RecordMetadata</c>).</summary>
/// <param name="Topic">The topic name.</param>
/// <param name="Partition">The zero-based partition number.</param>
/// <param name="Offset">The offset, or -1 if the broker did not report it: with <c>acks=0</c>, or for a duplicate of a much earlier
/// attempt.</param>
public readonly record struct RecordPlace(string Topic, int Partition, long Offset)
{
    /// <summary>Returns the position in Kafka's format, such as <c>orders-3@42</c>.</summary>
    public override string ToString() => FormattableString.Invariant($"{Topic}-{Partition}@{Offset}");
}

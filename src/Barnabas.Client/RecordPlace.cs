namespace Barnabas.Client;

/// <summary>Where a record lies.</summary>
/// <param name="Topic">The topic.</param>
/// <param name="Partition">The partition, from 0.</param>
/// <param name="Offset">The offset; -1 where the broker did not say: with acks 0, or for a record that it had from an earlier attempt.</param>
public readonly record struct RecordPlace(string Topic, int Partition, long Offset)
{
    /// <summary>As Kafka writes it: <c>orders-3@42</c>.</summary>
    public override string ToString() => FormattableString.Invariant($"{Topic}-{Partition}@{Offset}");
}

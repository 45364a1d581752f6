namespace Barnabas.Client;

/// <summary>Acknowledgements that the broker did not confirm. Their records may be delivered again, to any consumer of the group.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Offsets">The offsets of the records, in ascending order.</param>
/// <param name="Type">The acknowledgement that failed.</param>
/// <param name="Error">The cause.</param>
public sealed record AcknowledgementFailure(
    TopicPartition Partition,
    IReadOnlyList<long> Offsets,
    AcknowledgeType Type,
    BarnabasException Error
)
{
    /// <summary>Returns a message for a log.</summary>
    public override string ToString() =>
        $"Cannot {$"{Type}".ToLowerInvariant()} "
        + (
            Offsets is [var first, .., var last]
                ? $"{Offsets.Count} records of {Partition} at offsets {first} to {last}"
                : $"{Partition} at offset {string.Join(", ", Offsets)}"
        )
        + $", which may be delivered again: {Error.Message}";
}

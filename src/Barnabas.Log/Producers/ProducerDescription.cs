namespace Barnabas.Log.Producers;

/// <summary>A producer's state as DescribeProducers reports it. Unknown values are -1.</summary>
public readonly record struct ProducerDescription(
    long ProducerId,
    int Epoch,
    int LastSequence,
    long LastTimestampMs,
    int CoordinatorEpoch,
    long TransactionFirstOffset
)
{
    internal static ProducerDescription FromEntry(ProducerEntry entry) =>
        new(entry.ProducerId, entry.Epoch, entry.LastSequence, entry.LastTimestampMs, entry.CoordinatorEpoch, entry.TransactionFirstOffset);
}

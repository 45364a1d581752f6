using Barnabas.Log;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>The numbers of records by outcome since a share partition was loaded. Owned by that partition; a copy is immutable.</summary>
public record struct DeliveryCounts(
    long Delivered,
    long Accepted,
    long Released,
    long Rejected,
    long Renewed,
    long TimedOut,
    long OverLimit,
    long DeadLetters,
    long DroppedLetters
);

/// <summary>The figures of a loaded share partition. Immutable.</summary>
/// <param name="GroupId">The share group.</param>
/// <param name="Partition">The topic partition.</param>
/// <param name="InFlight">The number of offsets from the start offset to the end offset, which the record lock limit applies to.</param>
/// <param name="Acquired">The number of records that members hold.</param>
/// <param name="Counts">The outcomes so far.</param>
public sealed record SharePartitionStatus(string GroupId, TopicPartition Partition, long InFlight, long Acquired, DeliveryCounts Counts);

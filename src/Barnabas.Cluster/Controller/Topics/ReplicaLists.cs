using Barnabas.Base;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>
/// What the replica lists of a request must cover: consecutive partitions, each on the same number of brokers. Creating a topic, adding
/// partitions and reassigning one differ only in these values. Every violation has the same error code, so the rules are independent of
/// their order. Immutable.
/// </summary>
/// <param name="FirstPartition">The lowest partition that needs a list.</param>
/// <param name="PartitionCount">The number of partitions that need a list.</param>
/// <param name="ReplicationFactor">The length of each list.</param>
internal sealed record ReplicaLists(int FirstPartition, int PartitionCount, int ReplicationFactor)
{
    /// <summary>The brokers that already have a replica, and may keep it although they are cordoned.</summary>
    public IReadOnlyList<int> CurrentBrokers { get; init; } = [];

    /// <summary>Returns INVALID_REPLICA_ASSIGNMENT with one of the violations, if there is any.</summary>
    public ApiError Validate(MetadataImage image, IReadOnlyList<(int Partition, List<int> Brokers)> lists) =>
        FindBrokerViolations(image, lists.SelectMany(list => list.Brokers)).Concat(FindShapeViolations(lists)).FirstOrDefault()
            is { } violation
            ? new ApiError(ErrorCode.InvalidReplicaAssignment, violation)
            : ApiError.None;

    private IEnumerable<string> FindBrokerViolations(MetadataImage image, IEnumerable<int> named)
    {
        var usable = image.Brokers.Values.Where(broker =>
            CurrentBrokers.Contains(broker.Id) || !ReplicaPlacement.IsCordoned(image, broker)
        );
        return from id in named.Except(usable.Select(broker => broker.Id))
            select image.Brokers.Find(id) is null
                ? $"Broker {id} is not in the cluster. Assign replicas only to registered brokers."
                : $"Broker {id} accepts no new replica, because it is cordoned. Choose another broker, or remove its cordoned.log.dirs.";
    }

    private IEnumerable<string> FindShapeViolations(IReadOnlyList<(int Partition, List<int> Brokers)> lists)
    {
        var unmatched = Enumerable.Range(FirstPartition, PartitionCount).ToHashSet();
        unmatched.SymmetricExceptWith(lists.Select(list => list.Partition));
        if (unmatched.Count > 0)
        {
            yield return $"The replica list of partition {unmatched.Min()} is missing or unexpected. "
                + $"Give one list for each partition from {FirstPartition} to {FirstPartition + PartitionCount - 1}.";
        }

        var needed = Math.Max(1, ReplicationFactor);
        foreach (var (partition, brokers) in lists)
        {
            if ((brokers.Count, brokers.Distinct().Count()) is var (length, distinct) && (length, distinct) != (needed, needed))
            {
                yield return $"Partition {partition} has {length} replica(s) on {distinct} broker(s). "
                    + $"List {needed}, each on a different broker.";
            }
        }
    }
}

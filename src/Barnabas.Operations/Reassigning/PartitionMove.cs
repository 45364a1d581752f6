using Barnabas.Client;

namespace Barnabas.Operations.Reassigning;

/// <summary>A change of one partition's replicas, of their log directories, or only of its leader. Immutable.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="From">The current broker IDs.</param>
/// <param name="To">The new broker IDs. The first becomes the leader.</param>
/// <param name="SizeBytes">The size of one replica.</param>
internal sealed record PartitionMove(TopicPartition Partition, IReadOnlyList<int> From, IReadOnlyList<int> To, long SizeBytes)
{
    /// <summary>The new log directory of a replica, by broker ID.</summary>
    public IReadOnlyDictionary<int, string> LogDirs { get; init; } = new Dictionary<int, string>();

    /// <summary>Whether the cluster has started the move already.</summary>
    public bool IsRunning { get; init; }

    /// <summary>The brokers that receive a replica.</summary>
    public IEnumerable<int> Adding => To.Except(From);

    /// <summary>The brokers that copy the partition, from the leader or between their own directories.</summary>
    public IEnumerable<int> Copying => Adding.Union(LogDirs.Keys);

    /// <summary>The number of bytes that the move copies.</summary>
    public long BytesToCopy => SizeBytes * Copying.Count();

    /// <summary>Returns the moves in progress, between brokers and between log directories, sorted by partition.</summary>
    public static List<PartitionMove> FindRunning(ClusterSnapshot cluster)
    {
        var futures = cluster
            .LogDirs.SelectMany(dir => dir.Replicas.Where(each => each.IsFuture), (dir, each) => (each.Partition, dir))
            .ToLookup(each => each.Partition, each => each.dir);
        return
        [
            .. cluster
                .Reassignments.Keys.Union(futures.Select(each => each.Key).Where(cluster.Partitions.ContainsKey))
                .Order()
                .Select(name => new PartitionMove(
                    name,
                    cluster.Reassignments.TryGetValue(name, out var running)
                        ? [.. running.Replicas.Except(running.Adding)]
                        : cluster.Partitions[name].Replicas,
                    cluster.GetTargetReplicas(name),
                    cluster.Replicas.GetSizeBytes(name)
                )
                {
                    IsRunning = true,
                    LogDirs = futures[name].DistinctBy(dir => dir.Broker).ToDictionary(dir => dir.Broker, dir => dir.Path),
                }),
        ];
    }
}

/// <summary>The replicas that an operator requests for a partition. Immutable.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Replicas">The distinct broker IDs, with the preferred leader first.</param>
/// <param name="LogDirs">The log directory of a replica, by broker ID. A broker that is missing chooses the directory.</param>
internal sealed record Assignment(TopicPartition Partition, IReadOnlyList<int> Replicas, IReadOnlyDictionary<int, string> LogDirs);

/// <summary>Moves that belong to one operation. Immutable.</summary>
/// <param name="Cluster">The state from which the plan was computed.</param>
/// <param name="Moves">The moves, sorted by partition.</param>
/// <param name="Problems">The reasons why the plan must not run.</param>
internal sealed record MovePlan(ClusterSnapshot Cluster, IReadOnlyList<PartitionMove> Moves, IReadOnlyList<string> Problems)
{
    /// <summary>Facts that the operator should know, but that do not prevent the plan.</summary>
    public IReadOnlyList<string> Notes { get; init; } = [];
}

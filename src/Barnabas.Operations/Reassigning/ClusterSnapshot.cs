using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Operations.Reassigning;

/// <summary>The replicas, leaders and bytes on one broker.</summary>
/// <param name="Broker">The broker ID.</param>
/// <param name="Replicas">The number of replicas.</param>
/// <param name="Leaders">The number of partitions that the broker leads.</param>
/// <param name="Bytes">The size of the replicas, measured at the largest replica of each partition.</param>
internal sealed record BrokerLoad(int Broker, int Replicas, int Leaders, long Bytes);

/// <summary>The brokers, partitions, disks and reassignments of a cluster at one time. Immutable.</summary>
internal sealed class ClusterSnapshot
{
    private static readonly TimeSpan BrokerCheckInterval = TimeSpan.FromSeconds(1);

    public ClusterSnapshot(
        ClusterInfo cluster,
        IReadOnlyList<TopicInfo> topics,
        IReadOnlyList<LogDirInfo> logDirs,
        IReadOnlyList<Reassignment> reassignments
    )
    {
        Cluster = cluster;
        LogDirs = logDirs;
        Reassignments = reassignments.ToDictionary(each => each.Partition);
        Topics = [.. topics.Select(topic => topic.WithReassignments(Reassignments))];
        Partitions = Topics
            .SelectMany(topic => topic.Partitions, (topic, partition) => (topic.Name, Info: partition))
            .ToDictionary(each => new TopicPartition(each.Name, each.Info.Partition), each => each.Info);
        Replicas = new ReplicaLocations(logDirs);
        LiveBrokers = GetLiveBrokers(cluster);
        BrokerIds = [.. cluster.Brokers.Select(broker => broker.Id).Union(Partitions.Values.SelectMany(each => each.Replicas)).Order()];
    }

    public ClusterInfo Cluster { get; }

    /// <summary>The topics that the principal may describe.</summary>
    public IReadOnlyList<TopicInfo> Topics { get; }

    public IReadOnlyDictionary<TopicPartition, PartitionInfo> Partitions { get; }

    /// <summary>The log directories of the live brokers.</summary>
    public IReadOnlyList<LogDirInfo> LogDirs { get; }

    /// <summary>The replicas in <see cref="LogDirs"/>.</summary>
    public ReplicaLocations Replicas { get; }

    /// <summary>The reassignments in progress.</summary>
    public IReadOnlyDictionary<TopicPartition, Reassignment> Reassignments { get; }

    public IReadOnlySet<int> LiveBrokers { get; }

    /// <summary>The brokers that are registered or have replicas, in ascending order.</summary>
    public IReadOnlyList<int> BrokerIds { get; }

    /// <summary>Those of <see cref="BrokerIds"/> that are not live.</summary>
    public IEnumerable<int> DownBrokers => BrokerIds.Where(id => !LiveBrokers.Contains(id));

    /// <summary>Reads the state of the cluster.</summary>
    /// <exception cref="BarnabasException">The cluster rejects a request, or does not respond.</exception>
    public static async Task<ClusterSnapshot> ReadAsync(Admin admin, CancellationToken cancellationToken)
    {
        // During a reassignment, metadata lists the old and the new replicas together. A reassignment that starts or ends between the
        // requests would therefore look like a higher replication factor, so both lists count.
        var before = await admin.Replicas.ListReassignmentsAsync(cancellationToken).ConfigureAwait(false);
        var topics = await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false);
        var after = await admin.Replicas.ListReassignmentsAsync(cancellationToken).ConfigureAwait(false);
        var (cluster, logDirs) = await ReadBrokersAsync(admin, cancellationToken).ConfigureAwait(false);
        return new ClusterSnapshot(cluster, topics, logDirs, [.. after.UnionBy(before, each => each.Partition)]);
    }

    /// <summary>Returns the online log directories of a broker that are not cordoned.</summary>
    public List<LogDirInfo> GetOpenDirs(int broker) => [.. LogDirs.Where(dir => dir.Broker == broker && !dir.IsFailed && !dir.IsCordoned)];

    /// <summary>Returns the replicas that a partition has once its reassignment, if any, is complete.</summary>
    public IReadOnlyList<int> GetTargetReplicas(TopicPartition partition) =>
        Reassignments.TryGetValue(partition, out var running)
            ? [.. running.Replicas.Except(running.Removing)]
            : Partitions[partition].Replicas;

    /// <summary>Returns the load of each of <see cref="BrokerIds"/> after some moves.</summary>
    public List<BrokerLoad> GetLoads(IEnumerable<PartitionMove> moves)
    {
        var targets = moves.ToDictionary(move => move.Partition, move => move.To);
        var loads = BrokerIds.ToDictionary(id => id, id => new BrokerLoad(id, 0, 0, 0));
        foreach (var (name, partition) in Partitions)
        {
            var target = targets.GetValueOrDefault(name);
            var size = Replicas.GetSizeBytes(name);
            foreach (var id in (target ?? partition.Replicas).Where(loads.ContainsKey))
            {
                var load = loads[id];
                loads[id] = new(id, load.Replicas + 1, load.Leaders + (id == (target?[0] ?? partition.Leader) ? 1 : 0), load.Bytes + size);
            }
        }

        return [.. loads.Values];
    }

    private static HashSet<int> GetLiveBrokers(ClusterInfo cluster) =>
        [.. cluster.Brokers.Where(broker => !broker.IsFenced).Select(broker => broker.Id)];

    // A broker that has just stopped is listed as live until the controller fences it, and would never respond.
    private static async Task<(ClusterInfo, IReadOnlyList<LogDirInfo>)> ReadBrokersAsync(Admin admin, CancellationToken cancellationToken)
    {
        var cluster = await admin.Cluster.DescribeBrokersAsync(cancellationToken).ConfigureAwait(false);
        while (true)
        {
            var live = GetLiveBrokers(cluster);
            var logDirs = admin.Replicas.ListLogDirsAsync(live, null, cancellationToken);

            // The interval grows to limit the requests to a slow cluster.
            for (var interval = BrokerCheckInterval; live.SetEquals(GetLiveBrokers(cluster)); interval += BrokerCheckInterval)
            {
                var hasEnded = await Task.WhenAny(logDirs, Task.Delay(interval, cancellationToken)).ConfigureAwait(false) == logDirs;
                if (!logDirs.IsCompletedSuccessfully)
                {
                    // After a failure, this finds a broker that was fenced during the last interval.
                    cluster = await admin.Cluster.DescribeBrokersAsync(cancellationToken).ConfigureAwait(false);
                }

                if (hasEnded && live.SetEquals(GetLiveBrokers(cluster)))
                {
                    return (cluster, await logDirs.ConfigureAwait(false));
                }
            }
        }
    }
}

using Barnabas.Client;
using Barnabas.Operations.ReplicaBalancing;
using Barnabas.Operations.Text;

namespace Barnabas.Operations.Reassigning;

/// <summary>
/// Turns an operator's request into a checked plan, without changing the cluster. A plan includes the running moves that serve the same
/// request, so that repeating an interrupted request continues it. Immutable.
/// </summary>
/// <param name="cluster">The state of the cluster.</param>
/// <param name="ignoresRacks">True to treat all brokers as one rack.</param>
internal sealed class MovePlanner(ClusterSnapshot cluster, bool ignoresRacks = false)
{
    /// <summary>Evens out replicas, leaders and bytes over all brokers.</summary>
    /// <param name="swapsForBytes">True to even out bytes even if that takes many more moves.</param>
    public MovePlan Rebalance(bool swapsForBytes)
    {
        var plan = Place(
            cluster.Partitions.Keys,
            cluster.BrokerIds,
            null,
            swapsForBytes ? BalanceGoal.EvenBytes : BalanceGoal.EvenCounts,
            _ => false,
            electsLeaders: true
        );
        var loads = cluster.GetLoads(plan.Moves);
        var cordoned = cluster.LiveBrokers.Where(id => cluster.GetOpenDirs(id).Count == 0).Order().ToList();
        var notes = cordoned.ConvertAll(id => $"broker {id} receives no replicas, because its log directories are cordoned or offline");
        if (plan.Problems.Count == 0 && cordoned.Count == 0 && loads.Max(load => load.Replicas) > loads.Min(load => load.Replicas) + 1)
        {
            notes.Add("the replica counts stay uneven, because each partition is spread over racks that have different numbers of brokers");
        }

        if (
            plan.Problems.Count == 0
            && !swapsForBytes
            && Rebalance(swapsForBytes: true) is { Problems: [] } swapped
            && GetByteRange(cluster.GetLoads(swapped.Moves)) is var narrower
            && narrower < GetByteRange(loads)
        )
        {
            notes.Add(
                $"the brokers differ by up to {new ByteCount(GetByteRange(loads))}; with --bytes, more moves reduce that to "
                    + $"{new ByteCount(narrower)}"
            );
        }

        return plan with
        {
            Notes = notes,
        };
    }

    /// <summary>Moves all replicas off some brokers, which may be down, and leaves the other replicas in place.</summary>
    public MovePlan Drain(IReadOnlyCollection<int> brokers) =>
        cluster.Partitions.Values.Any(partition => partition.Replicas.Any(brokers.Contains))
            ? Place(cluster.Partitions.Keys, [.. cluster.BrokerIds.Except(brokers)], null, BalanceGoal.RequiredMoves, move =>
                move.From.Any(brokers.Contains) && !move.To.Any(brokers.Contains)
            )
            : new MovePlan(cluster, [], []);

    /// <summary>Changes the replication factor of partitions, spreads them evenly over some brokers, or both.</summary>
    /// <param name="partitions">The partitions, which must exist.</param>
    /// <param name="brokers">The brokers to use; null to use all, and to move only what the replication factor requires.</param>
    /// <param name="factor">The new replication factor, or null to keep it.</param>
    public MovePlan Reassign(IReadOnlyCollection<TopicPartition> partitions, IReadOnlyList<int>? brokers, int? factor)
    {
        var selected = partitions.ToHashSet();

        // A lower factor needs no new replica, so it drops those on brokers that are down instead of waiting for them.
        var counts = partitions.Select(partition => cluster.GetTargetReplicas(partition).Count).ToList();
        var isLowering = counts.TrueForAll(count => count >= factor) && counts.Exists(count => count > factor);
        IReadOnlyList<int> all = isLowering ? [.. cluster.LiveBrokers.Order()] : cluster.BrokerIds;
        return Place(partitions, brokers ?? all, factor, brokers is null ? BalanceGoal.RequiredMoves : BalanceGoal.EvenCounts, move =>
            selected.Contains(move.Partition)
            && move.To.Count == (factor ?? move.To.Count)
            && (brokers is null || move.To.All(brokers.Contains))
        );
    }

    /// <summary>Gives partitions exactly the requested replicas.</summary>
    public MovePlan Assign(IReadOnlyList<Assignment> assignments)
    {
        if (assignments.Where(each => !cluster.Partitions.ContainsKey(each.Partition)).ToList() is [_, ..] unknown)
        {
            return new MovePlan(cluster, [], [$"the cluster has no partition {Wording.List(unknown.Select(each => each.Partition))}"]);
        }

        var moves = assignments.Select(each =>
            CreateMove(each.Partition, each.Replicas) with
            {
                LogDirs = each.LogDirs.Where(dir => cluster.Replicas.FindPath(each.Partition, dir.Key) != dir.Value).ToDictionary(),
            }
        );
        var requested = assignments.ToDictionary(each => each.Partition, each => each.Replicas);
        return Complete(moves.Where(move => !move.From.SequenceEqual(move.To) || move.LogDirs.Count > 0), move =>
            requested.TryGetValue(move.Partition, out var replicas) && replicas.ToHashSet().SetEquals(move.To)
        );
    }

    private static long GetByteRange(List<BrokerLoad> loads) => loads.Max(load => load.Bytes) - loads.Min(load => load.Bytes);

    private PartitionMove CreateMove(TopicPartition partition, IReadOnlyList<int> replicas) =>
        new(partition, cluster.GetTargetReplicas(partition), replicas, cluster.Replicas.GetSizeBytes(partition));

    private MovePlan Place(
        IEnumerable<TopicPartition> names,
        IReadOnlyList<int> brokerIds,
        int? factor,
        BalanceGoal goal,
        Predicate<PartitionMove> isOwn,
        bool electsLeaders = false
    )
    {
        var replicaCounts = cluster.GetLoads([]).ToDictionary(load => load.Broker, load => load.Replicas);
        var brokers = cluster
            .Cluster.Brokers.Where(broker => brokerIds.Contains(broker.Id))
            .OrderBy(broker => replicaCounts[broker.Id])
            .Select(broker => new PlannedBroker(broker.Id, ignoresRacks ? null : broker.Rack, cluster.GetOpenDirs(broker.Id).Count > 0))
            .ToList();
        var planner = new ReplicaPlanner(brokers, goal);
        var partitions = names
            .Order()
            .Select(name => (Name: name, Replicas: cluster.GetTargetReplicas(name)))
            .Select(each => new PlannedPartition(
                each.Name,
                each.Replicas,
                factor ?? each.Replicas.Count,
                cluster.Replicas.GetSizeBytes(each.Name)
            ))
            .ToList();
        var problems = MoveChecks.CheckBrokers(cluster, brokerIds).ToList();
        if (problems.Count == 0)
        {
            problems.AddRange(MoveChecks.CheckPlacement(cluster, planner, brokers, partitions));
        }

        if (problems.Count > 0)
        {
            return new MovePlan(cluster, [], problems);
        }

        bool NeedsElection(PartitionMove move) =>
            electsLeaders
            && cluster.Partitions[move.Partition] is var partition
            && partition.Leader != move.To[0]
            && partition.Isr.Contains(move.To[0]);
        return Complete(
            partitions
                .Zip(planner.Plan(partitions), (partition, replicas) => CreateMove(partition.Name, replicas))
                .Where(move => !move.From.SequenceEqual(move.To) || NeedsElection(move)),
            isOwn
        );
    }

    private MovePlan Complete(IEnumerable<PartitionMove> planned, Predicate<PartitionMove> isOwn)
    {
        var running = PartitionMove.FindRunning(cluster);
        List<PartitionMove> moves = [.. running.FindAll(isOwn).UnionBy(planned, move => move.Partition).OrderBy(move => move.Partition)];
        return new MovePlan(cluster, moves, [.. MoveChecks.CheckMoves(cluster, moves, running.FindAll(move => !isOwn(move)))]);
    }
}

using System.Globalization;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.ClusterMembership;
using Barnabas.Operations.ReplicaBalancing;
using Barnabas.Operations.Statistics;
using Barnabas.Operations.Text;

namespace Barnabas.Operations.Reassigning;

/// <summary>Finds the reasons why a plan must not run. Each message says what to do. Stateless.</summary>
internal static class MoveChecks
{
    private const string MinIsrKey = "min.insync.replicas";

    /// <summary>The share of a disk that must stay free after a plan, because producers keep writing during the moves.</summary>
    private const int ReservePercent = 2;

    /// <summary>Reports the brokers that are unknown or down.</summary>
    public static IEnumerable<string> CheckBrokers(ClusterSnapshot cluster, IEnumerable<int> brokers) =>
        brokers
            .Where(id => !cluster.LiveBrokers.Contains(id))
            .Distinct()
            .Order()
            .Select(id =>
                cluster.BrokerIds.Contains(id)
                    ? $"broker {id} is down: start it or, if it is permanently gone, run {GetRemovalCommand(cluster.DownBrokers)}"
                    : $"the cluster has no broker {id}; it has {string.Join(", ", cluster.BrokerIds)}"
            );

    /// <summary>Returns the command that removes the brokers that are down. It names all, because each would block the plan.</summary>
    public static ShellCommand GetRemovalCommand(IEnumerable<int> down) => new("cluster decommission", [.. down.Select(id => $"{id}")]);

    /// <summary>Describes each change of a replication factor, which a list of replicas only implies.</summary>
    public static IEnumerable<string> DescribeFactorChanges(IEnumerable<PartitionMove> moves) =>
        moves
            .Where(move => move.From.Count != move.To.Count)
            .GroupBy(move => (From: move.From.Count, To: move.To.Count))
            .Select(group =>
                $"the replication factor of {Wording.List(group.Select(move => move.Partition))} changes from {group.Key.From} "
                + $"to {group.Key.To}"
                + (group.Key.To == 1 ? ", so the loss of one disk loses records" : "")
            );

    /// <summary>Reports what keeps the planner from placing the partitions.</summary>
    public static IEnumerable<string> CheckPlacement(
        ClusterSnapshot cluster,
        ReplicaPlanner planner,
        IReadOnlyList<PlannedBroker> brokers,
        IReadOnlyList<PlannedPartition> partitions
    )
    {
        if (
            brokers.Any(broker => broker.Rack is not null)
            && brokers.Where(broker => broker.Rack is null).MinBy(broker => broker.Id) is { } rackless
        )
        {
            yield return $"broker {rackless.Id} has no rack, although other brokers have one: set its broker.rack, or pass --ignore-racks";
        }

        var closed = brokers.Where(broker => !broker.AcceptsReplicas).Select(broker => broker.Id).Order().ToList();
        foreach (
            var group in partitions
                .Where(each => each.ReplicationFactor > planner.CountCandidates(each))
                .GroupBy(each => each.ReplicationFactor)
        )
        {
            yield return $"the replication factor {group.Key} of {Wording.List(group.Select(each => each.Name.Topic).Distinct())} needs "
                + $"{Wording.Count(group.Key, "broker")}, but the plan can use only {group.Min(planner.CountCandidates)}"
                + (closed.Count > 0 ? $" (cordoned or without a working log directory: {string.Join(", ", closed)})" : "")
                + $": add a broker{SuggestLowerFactor(cluster, brokers, [.. group.Select(each => each.Name.Topic).Distinct()])}";
        }
    }

    /// <summary>Reports what keeps the cluster from completing the moves.</summary>
    /// <param name="cluster">The state of the cluster.</param>
    /// <param name="moves">The moves of the plan.</param>
    /// <param name="foreign">The running moves that do not belong to the plan.</param>
    public static IEnumerable<string> CheckMoves(ClusterSnapshot cluster, IReadOnlyList<PartitionMove> moves, List<PartitionMove> foreign)
    {
        if (foreign.Count > 0)
        {
            yield return $"another reassignment is moving {Wording.List(foreign.Select(move => move.Partition))}: wait for it with "
                + "'barnabas cluster reassign --wait', or cancel it with 'barnabas cluster reassign --cancel'";
        }

        if (moves.Where(move => cluster.Partitions.GetValueOrDefault(move.Partition) is { Leader: null }).ToList() is [_, ..] offline)
        {
            yield return $"there is no leader to copy {Wording.List(offline.Select(move => move.Partition))} from: start a broker that has "
                + "a replica or, if the records are lost, run 'barnabas cluster elect --unclean' or delete the topic";
        }

        var pending = moves.Where(move => !move.IsRunning).ToList();
        var arrivals = pending
            .SelectMany(move => move.Copying, (move, broker) => (Move: move, Broker: broker))
            .Where(each => cluster.LiveBrokers.Contains(each.Broker))
            .OrderBy(each => each.Broker)
            .ToList();
        var diskProblems = arrivals
            .Where(each => each.Move.LogDirs.ContainsKey(each.Broker))
            .GroupBy(each => (each.Broker, Path: each.Move.LogDirs[each.Broker]), each => each.Move.SizeBytes)
            .Select(group => CheckDirectory(cluster, group.Key.Broker, group.Key.Path, group.Sum()))
            .Concat(
                arrivals
                    .Where(each => !each.Move.From.Contains(each.Broker))
                    .GroupBy(each => each.Broker, each => each.Move.SizeBytes)
                    .Select(group => CheckSpace($"broker {group.Key}", cluster.GetOpenDirs(group.Key), group.Sum()))
            );
        foreach (var problem in CheckBrokers(cluster, pending.SelectMany(move => move.To)).Concat(diskProblems.OfType<string>()))
        {
            yield return problem;
        }
    }

    /// <summary>Adds the problems that depend on the configuration of topics and brokers.</summary>
    /// <exception cref="BarnabasException">The cluster does not respond.</exception>
    public static async Task<MovePlan> CheckConfigAsync(Admin admin, MovePlan plan, MoveLimits limits, CancellationToken cancellationToken)
    {
        var shrinking = plan
            .Moves.Where(move => !move.IsRunning && move.To.Count < move.From.Count)
            .GroupBy(move => move.Partition.Topic, move => move.To.Count)
            .ToList();
        var values =
            shrinking.Count == 0
                ? []
                : await admin
                    .Configs.GetTopicValuesAsync(shrinking.Select(topic => topic.Key), [MinIsrKey], cancellationToken)
                    .ConfigureAwait(false);
        var problems = shrinking.Select(topic =>
            !int.TryParse(values.GetValueOrDefault((topic.Key, MinIsrKey)), CultureInfo.InvariantCulture, out var minIsr)
                ? $"cannot read {MinIsrKey} of {topic.Key}: lowering the replication factor needs DescribeConfigs on the topic"
            : topic.Min() < minIsr
                ? $"{topic.Key} would have {Wording.Count(topic.Min(), "replica")}, but its {MinIsrKey} is {minIsr}: first run "
                    + new ShellCommand("config set", "topic", topic.Key, $"{MinIsrKey}={topic.Min()}")
            : null
        );
        var storeProblems = await CheckStoresAsync(admin, plan, cancellationToken).ConfigureAwait(false);
        plan = plan with { Problems = [.. plan.Problems, .. problems.OfType<string>(), .. storeProblems] };
        return limits.BytesPerSecond is { } rate
            ? await new MoveThrottle(admin).CheckAsync(plan, rate, cancellationToken).ConfigureAwait(false)
            : plan;
    }

    /// <summary>Returns a message if some brokers store topics that metadata hides from the principal, and null otherwise.</summary>
    /// <exception cref="BarnabasException">The cluster does not respond.</exception>
    public static async Task<string?> CheckHiddenTopicsAsync(Admin admin, ClusterSnapshot cluster, CancellationToken cancellationToken)
    {
        // A topic that was created or deleted a moment ago is missing from the metadata too, but for another reason.
        string[] missing =
        [
            .. cluster
                .LogDirs.SelectMany(dir => dir.Replicas)
                .Select(replica => replica.Partition.Topic)
                .Except(cluster.Topics.Select(topic => topic.Name)),
        ];
        var view = await admin.Calls.GetMetadataAsync(missing, admin.Calls.Begin(cancellationToken)).ConfigureAwait(false);
        return missing.Count(topic => view.Topics[topic].Error == ErrorCode.TopicAuthorizationFailed) is > 0 and var hidden
            ? $"the cluster has {Wording.Count(hidden, "topic")} that this principal may not see: it needs Describe on every topic"
            : null;
    }

    private static string SuggestLowerFactor(ClusterSnapshot cluster, IReadOnlyList<PlannedBroker> brokers, string[] topics)
    {
        var open = brokers.Where(broker => broker.AcceptsReplicas).Select(broker => broker.Id).Order().ToList();
        if (open.Count == 0)
        {
            return "";
        }

        // The controller restores the replicas of internal topics on every running broker that is not cordoned.
        var hasInternal = cluster.Topics.Any(topic => topic.IsInternal && topics.Contains(topic.Name));
        var cordons = cluster
            .LiveBrokers.Except(open)
            .Where(id => hasInternal && cluster.GetOpenDirs(id).Count > 0)
            .Order()
            .Select(id => new ShellCommand("config set", "broker", $"{id}", $"{LeavingNodes.CordonKey}=*"));
        var reassign = new ShellCommand("cluster reassign", topics)
            .With("--replication-factor", open.Count)
            .With("--to", string.Join(',', open));
        return $", or lower the factor with {string.Join(" and then ", cordons.Append(reassign))}";
    }

    private static string? CheckDirectory(ClusterSnapshot cluster, int broker, string path, long bytes)
    {
        var dirs = cluster.LogDirs.Where(dir => dir.Broker == broker).ToList();
        return dirs.Exists(dir => dir.Path == path)
            ? CheckSpace($"directory {path} of broker {broker}", cluster.GetOpenDirs(broker).FindAll(dir => dir.Path == path), bytes)
            : $"broker {broker} has no log directory {path}; it has {string.Join(", ", dirs.Select(dir => dir.Path))}";
    }

    // Replicas that leave do not count, because they are deleted only after their own moves.
    private static string? CheckSpace(string target, List<LogDirInfo> openDirs, long bytes) =>
        openDirs.Count == 0 ? $"{target} accepts no replicas, because it is cordoned (cordoned.log.dirs) or its disk is offline"
        : openDirs.TrueForAll(dir => dir.UsableBytes is not null)
        && openDirs.Sum(dir => Math.Max(dir.UsableBytes!.Value - ((dir.TotalBytes ?? 0) / 100 * ReservePercent), 0)) is var free
        && bytes > free
            ? $"{target} would receive {new ByteCount(bytes)}, but has space for {new ByteCount(free)}: free some space, or add a disk"
        : null;

    private static async Task<IEnumerable<string>> CheckStoresAsync(Admin admin, MovePlan plan, CancellationToken cancellationToken)
    {
        var arrivals = plan
            .Moves.Where(move => !move.IsRunning)
            .SelectMany(move => move.Adding, (move, broker) => (Broker: broker, move.Partition.Topic))
            .ToLookup(each => each.Broker, each => each.Topic);
        if (arrivals.Count == 0)
        {
            return [];
        }

        var tiers = await TierReport.ReadAsync(admin, null, TierReport.DefaultTimeout, cancellationToken).ConfigureAwait(false);
        return from broker in tiers.BrokersWithoutStore
            let topics = arrivals[broker].Intersect(tiers.Topics.Keys).ToList()
            where topics.Count > 0
            select $"broker {broker} has no store for {Wording.List(topics)}: configure tiered storage there, or choose other brokers";
    }
}

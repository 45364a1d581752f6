using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Transactions;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Checkers;

/// <summary>Holds the models of all partitions, and the checkers of the running node's replicas. Owned by the simulator's thread.</summary>
internal sealed class PartitionOracles(SimWorld world)
{
    private readonly Dictionary<(Uuid Topic, int Partition), PartitionHistory> _histories = [];
    private readonly List<ReplicaChecker> _checkers = [];

    /// <summary>Returns the model of a partition, creating it on first use.</summary>
    public PartitionHistory GetHistory(Uuid topic, int partition, string name)
    {
        if (!_histories.TryGetValue((topic, partition), out var history))
        {
            var sent = name is GroupPartition.Topic or TransactionPartition.Topic ? null : world.Sent;
            _histories.Add((topic, partition), history = new PartitionHistory($"{name}-{partition}", sent));
            world.Ledger.Watch(history);
        }

        return history;
    }

    /// <summary>The models of all partitions, including deleted ones.</summary>
    public IEnumerable<PartitionHistory> All => _histories.Values;

    /// <summary>Returns how often the group's offsets partition has legitimately lost its tail.</summary>
    public int CountLosses(string group)
    {
        var losses = 0;
        var partition = CoordinatorPartition.GetPartition(group, GroupModel.PartitionCount);
        foreach (var (key, history) in _histories)
        {
            losses +=
                key.Partition == partition && history.Name.StartsWith(GroupPartition.Topic, StringComparison.Ordinal) ? history.Losses : 0;
        }

        return losses;
    }

    /// <summary>
    /// Records that the node has exited. A power loss may discard unsynced records. So may a crash while they wait in memory for the shared
    /// journal's sync.
    /// </summary>
    public void OnNodeExited(bool isPowerLoss)
    {
        foreach (var checker in _checkers.Where(checker => checker.Replica.Log is { HasSyncedEntries: true, HasCachedBytes: true }))
        {
            checker.History.OnPowerLoss();
        }

        _checkers.Clear();
        foreach (var (_, history) in _histories)
        {
            if (isPowerLoss)
            {
                history.OnPowerLoss();
            }
        }
    }

    /// <summary>Checks every replica of the node, and starts checking new replicas from their first view.</summary>
    /// <param name="replicas">The node's replicas.</param>
    /// <param name="includeProducerState">Whether to check the logs' producer state too.</param>
    public void Verify(List<Replica> replicas, bool includeProducerState)
    {
        foreach (var replica in replicas)
        {
            if (!_checkers.Exists(watch => watch.Replica == replica))
            {
                Watch(replica);
            }
        }

        _checkers.ForEach(watch =>
        {
            watch.History.NowMs = world.Clock.WallMs;
            watch.Verify();
        });
        if (includeProducerState)
        {
            _checkers.ForEach(watch => watch.CheckProducers());
        }
    }

    private void Watch(Replica replica)
    {
        var history = GetHistory(replica.TopicId, replica.Partition.Partition, replica.Partition.Topic);
        history.NowMs = world.Clock.WallMs;
        _checkers.Add(new ReplicaChecker(replica, history, () => world.Faults.Has("clock jump")));
        if (world.Bug == PlantedBug.LostWakeUp)
        {
            PlantedBugs.LoseWakeUps(replica);
        }
    }
}

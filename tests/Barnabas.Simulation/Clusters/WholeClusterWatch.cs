using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Replicas;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// Checks the invariants of the quorum and of every partition, including internal ones, after every step. Owned by the world.
/// </summary>
/// <param name="world">Counts the events that a campaign must cover.</param>
/// <param name="isUnderWay">Whether records are in flight to a partition of the topic.</param>
internal sealed class WholeClusterWatch(WholeClusterWorld world, Func<int, bool> isUnderWay)
{
    public const string FollowersCut = "follower truncation", LeadLost = "leader lost with records in flight", CoordinatorMoved = "group coordinator moved";
    private readonly Dictionary<Replica, (LogView View, ReplicaState State)> _seen = [];
    private readonly Dictionary<TopicPartition, Past> _partitions = [];
    private readonly Dictionary<int, int> _controllers = [];

    /// <summary>The committed batches of each partition of the topic.</summary>
    public ClusterHistory[] Histories { get; } = [.. Enumerable.Range(0, WholeClusterWorld.Partitions).Select(_ => new ClusterHistory())];

    /// <summary>The node that leads the latest epoch of the only offsets partition, or 0.</summary>
    public int GroupCoordinator { get; private set; }

    /// <summary>Checks a host after a step that may have changed it.</summary>
    public void Look(ClusterMachine machine)
    {
        if (machine.Node is not { } node || machine.Disk.HasDied)
        {
            return;
        }

        machine.Look();
        if (node.LedEpoch is { } epoch && !_controllers.TryAdd(epoch, machine.Id))
        {
            Invariant.SingleLeader.Require(_controllers[epoch] == machine.Id, $"nodes {_controllers[epoch]} and {machine.Id} both lead the quorum in epoch {epoch}");
        }

        foreach (var replica in node.Held)
        {
            var (view, state, before) = (replica.View, replica.State, _seen.GetValueOrDefault(replica));
            if (!view.IsClosed && !(ReferenceEquals(view, before.View) && ReferenceEquals(state, before.State)))
            {
                _seen[replica] = (view, state);
                machine.Disk.IsLookedAt = true;
                Look(machine.Id, replica, before.View);
                machine.Disk.IsLookedAt = false;
            }
        }
    }

    private void Look(int node, Replica replica, LogView? before)
    {
        var (partition, view, state) = (replica.Partition, replica.View, replica.State);
        if (!_partitions.TryGetValue(partition, out var past))
        {
            _partitions.Add(partition, past = new Past());
        }

        if (view.LogEndOffset < before?.LogEndOffset)
        {
            world.Say($"node {node} truncates {partition} from {Show(before)} to {Show(view)}");
        }

        var from = before?.HighWatermark ?? 0;
        Invariant.OffsetsMonotonic.Require(view.HighWatermark >= from, $"node {node}: the high watermark of {partition} fell from {from} to {view.HighWatermark}");

        // Otherwise the node could still become leader of an intermediate epoch and append after those records.
        var lastEpoch = view.Epochs.EpochOf(view.LogEndOffset - 1);
        Invariant.EpochsMonotonic.Require(
            lastEpoch <= state.LeaderEpoch, $"node {node} is in epoch {state.LeaderEpoch} of {partition} but has records of epoch {lastEpoch}");
        if (state.IsLeader)
        {
            NoteLeader(node, replica, past);
        }

        past.CommittedEnd = Math.Max(past.CommittedEnd, view.HighWatermark);
        if (partition.Topic != WholeClusterWorld.Topic)
        {
            return;
        }

        if (view.LogEndOffset < before?.LogEndOffset)
        {
            world.Faults.Add(FollowersCut);
        }

        if (from < view.HighWatermark)
        {
            Histories[partition.Partition].Match(ClusterHistory.Read(view, from, view.HighWatermark), $"{node}");
        }
    }

    private void NoteLeader(int node, Replica replica, Past past)
    {
        var (partition, epoch, end) = (replica.Partition, replica.State.LeaderEpoch, replica.View.LogEndOffset);
        Invariant.SingleLeader.Require(
            past.Leaders.TryAdd(epoch, node) || past.Leaders[epoch] == node, $"nodes {past.Leaders[epoch]} and {node} both lead {partition} in epoch {epoch}");
        if (epoch <= past.NewestEpoch)
        {
            return;
        }

        Invariant.LeaderComplete.Require(
            end >= past.CommittedEnd, $"node {node} leads {partition} in epoch {epoch} with log end offset {end}, but {past.CommittedEnd} was committed");
        world.Say($"node {node} leads {partition} in epoch {epoch} with {Show(replica.View)}, ISR {string.Join(' ', replica.State.InSyncReplicas)}");
        var hasMoved = past.NewestEpoch >= 0 && past.Leaders[past.NewestEpoch] != node;
        past.NewestEpoch = epoch;
        if (partition.Topic == GroupPartition.Topic)
        {
            GroupCoordinator = node;
            if (hasMoved)
            {
                world.Faults.Add(CoordinatorMoved);
            }
        }
        else if (hasMoved && partition.Topic == WholeClusterWorld.Topic && isUnderWay(partition.Partition))
        {
            world.Faults.Add(LeadLost);
        }
    }

    private static string Show(LogView view) =>
        $"{view.HighWatermark} of {view.LogEndOffset} ({string.Join(' ', view.Epochs.Entries.Select(entry => $"{entry.Epoch}@{entry.StartOffset}"))})";

    /// <summary>The state of a partition as observed on all nodes so far. Owned by the checker.</summary>
    private sealed class Past
    {
        /// <summary>The leader of each epoch.</summary>
        public Dictionary<int, int> Leaders { get; } = [];

        public int NewestEpoch { get; set; } = -1;

        public long CommittedEnd { get; set; }
    }
}

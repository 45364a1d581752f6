using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Replicas;

namespace Barnabas.Simulation.Clusters;

/// <summary>What has to hold after every step, of the quorum and of every partition, those of coordinators too. Owned by the world.</summary>
/// <param name="world">Told of the turns that a history has to take.</param>
/// <param name="isUnderWay">True for a partition of the topic to which records are being sent.</param>
internal sealed class WholeClusterWatch(WholeClusterWorld world, Func<int, bool> isUnderWay)
{
    public const string FollowersCut = "follower's cut", LeadLost = "lead lost under way", CoordinatorMoved = "group coordinator moved";
    private readonly Dictionary<Replica, (LogView View, ReplicaState State)> _seen = [];
    private readonly Dictionary<TopicPartition, Past> _partitions = [];
    private readonly Dictionary<int, int> _controllers = [];

    /// <summary>What was committed in each partition of the topic.</summary>
    public ClusterHistory[] Histories { get; } = [.. Enumerable.Range(0, WholeClusterWorld.Partitions).Select(_ => new ClusterHistory())];

    /// <summary>The node that has begun the newest epoch of the groups' one partition, or 0.</summary>
    public int GroupCoordinator { get; private set; }

    /// <summary>Behind every step that may have changed the machine.</summary>
    public void Look(ClusterMachine machine)
    {
        if (machine.Node is not { } node || machine.Disk.HasDied)
        {
            return;
        }

        machine.Look();
        if (node.LedEpoch is { } epoch && !_controllers.TryAdd(epoch, machine.Id))
        {
            Invariant.SingleLeader.Require(_controllers[epoch] == machine.Id, $"{_controllers[epoch]} and {machine.Id} lead the quorum in epoch {epoch}");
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
            world.Say($"{node} cuts {partition} from {Show(before)} to {Show(view)}");
        }

        var from = before?.HighWatermark ?? 0;
        Invariant.OffsetsMonotonic.Require(view.HighWatermark >= from, $"{node}: the high watermark of {partition} fell from {from} to {view.HighWatermark}");

        // Else it may yet be told that it leads an epoch in between, and write behind them.
        var lastEpoch = view.Epochs.EpochOf(view.LogEndOffset - 1);
        Invariant.EpochsMonotonic.Require(
            lastEpoch <= state.LeaderEpoch, $"{node} is in epoch {state.LeaderEpoch} of {partition}, and has records of epoch {lastEpoch}");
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
            past.Leaders.TryAdd(epoch, node) || past.Leaders[epoch] == node, $"{past.Leaders[epoch]} and {node} lead {partition} in epoch {epoch}");
        if (epoch <= past.NewestEpoch)
        {
            return;
        }

        Invariant.LeaderComplete.Require(
            end >= past.CommittedEnd, $"{node} leads {partition} in epoch {epoch} with a log to {end}, where all below {past.CommittedEnd} is committed");
        world.Say($"{node} leads {partition} in epoch {epoch} with {Show(replica.View)}, in sync are {string.Join(' ', replica.State.InSyncReplicas)}");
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

    /// <summary>What any node has shown of a partition. Owned by the watch.</summary>
    private sealed class Past
    {
        /// <summary>By epoch.</summary>
        public Dictionary<int, int> Leaders { get; } = [];

        public int NewestEpoch { get; set; } = -1;

        public long CommittedEnd { get; set; }
    }
}

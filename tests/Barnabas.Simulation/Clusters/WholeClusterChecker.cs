using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Replicas;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// Checks the invariants of the quorum and of every partition, including internal ones, after every step. Owned by the simulator's thread.
/// </summary>
/// <param name="world">Counts the events that a campaign must cover.</param>
/// <param name="hasRecordsInFlight">Whether records are in flight to a partition of the topic.</param>
internal sealed class WholeClusterChecker(WholeClusterWorld world, Func<int, bool> hasRecordsInFlight)
{
    public const string FollowerTruncated = "follower truncation",
        LeaderLostInFlight = "leader lost with records in flight",
        CoordinatorMoved = "group coordinator moved";
    private readonly Dictionary<Replica, (LogView? View, ReplicaState State)> _seen = [];
    private readonly Dictionary<(Uuid TopicId, int Partition), ObservedPartition> _partitions = [];
    private readonly Dictionary<int, int> _controllers = [];

    /// <summary>Raised after a step that changed a replica's log or state, while the host's disk may be inspected.</summary>
    public event Action<ClusterHost, Replica>? ReplicaChanged;

    /// <summary>The committed batches of each partition of the topic.</summary>
    public CommittedLogModel[] Histories { get; } =
    [.. Enumerable.Range(0, WholeClusterWorld.Partitions).Select(_ => new CommittedLogModel())];

    /// <summary>Checks the restarted replicas of a cluster that syncs.</summary>
    public DurabilityChecker Durability { get; } = new(world);

    /// <summary>Whether a failback may remove committed records of the workload's topics, which are then not checked here.</summary>
    public bool IsTopicTruncated { get; set; }

    /// <summary>Whether <see cref="Histories"/> are kept. They require that no record of the topic is deleted or compacted.</summary>
    public bool HasHistories { get; set; } = true;

    /// <summary>The node that leads the latest epoch of the only offsets partition, or 0.</summary>
    public int GroupCoordinator { get; private set; }

    /// <summary>Checks a host after a step that may have changed it.</summary>
    public void Verify(ClusterHost host)
    {
        if (host.Node is not { } node || host.Disk.HasCrashed)
        {
            return;
        }

        host.CheckHealth();
        if (node.QuorumLeaderEpoch is { } epoch && !_controllers.TryAdd(epoch, host.Id))
        {
            Invariant.SingleLeader.Require(
                _controllers[epoch] == host.Id,
                $"nodes {_controllers[epoch]} and {host.Id} both lead the quorum in epoch {epoch}"
            );
        }

        foreach (var replica in node.Replicas)
        {
            var (view, state, before) = (replica.View, replica.State, _seen.GetValueOrDefault(replica));
            if (!view.IsClosed && !(view == before.View && ReferenceEquals(state, before.State)))
            {
                _seen[replica] = (view, state);
                host.Disk.IsInspected = true;
                if (world.PowerFaultChance > 0)
                {
                    Durability.Verify(host, replica, before.View);
                }

                Verify(host.Id, replica, before.View);
                host.Liveness?.Observe(replica);
                ReplicaChanged?.Invoke(host, replica);
                host.Disk.IsInspected = false;
            }
        }
    }

    private void Verify(int node, Replica replica, LogView? before)
    {
        var (partition, view, state) = (replica.Partition, replica.View, replica.State);

        // No simulated fault removes a flushed segment.
        Invariant.NodeHealthy.Require(
            replica.Log is { Missing: null or { IsCorrupt: true }, HasLostEnd: false },
            $"node {node} takes {partition} for incomplete: {replica.Log.Missing}"
        );
        if (!_partitions.TryGetValue((replica.TopicId, partition.Partition), out var observed))
        {
            _partitions.Add((replica.TopicId, partition.Partition), observed = new ObservedPartition());
        }

        if (view.LogEndOffset < before?.LogEndOffset)
        {
            world.Log($"node {node} truncates {partition} from {Describe(before.Value)} to {Describe(view)}");
        }

        if (IsTopicTruncated && world.Topics.Contains(partition.Topic))
        {
            return;
        }

        var from = before?.HighWatermark ?? 0;

        // An empty follower that starts inside a batch goes back to its base offset. That shows if the write of the batch then fails,
        // or if a restarted leader has not committed it again.
        Invariant.OffsetsMonotonic.Require(
            view.HighWatermark >= from
                || (!state.IsLeader && before?.LogStartOffset == before?.LogEndOffset && view.FirstSegmentOffset < before?.LogStartOffset),
            $"node {node}: the high watermark of {partition} fell from {from} to {view.HighWatermark}"
        );

        // Otherwise the node could still become leader of an intermediate epoch and append after those records.
        var lastEpoch = view.Epochs.GetEpochAt(view.LogEndOffset - 1);
        Invariant.EpochsMonotonic.Require(
            lastEpoch <= state.LeaderEpoch,
            $"node {node} is in epoch {state.LeaderEpoch} of {partition} but has records of epoch {lastEpoch}"
        );
        if (state.IsLeader)
        {
            VerifyLeader(node, replica, observed);
        }

        observed.CommittedEnd = Math.Max(observed.CommittedEnd, view.HighWatermark);
        if (partition.Topic != WholeClusterWorld.Topic)
        {
            return;
        }

        if (view.LogEndOffset < before?.LogEndOffset)
        {
            world.Faults.Add(FollowerTruncated);
        }

        if (HasHistories && from < view.HighWatermark)
        {
            Histories[partition.Partition].Verify(CommittedLogModel.Read(view, from, view.HighWatermark), $"{node}");
        }
    }

    private void VerifyLeader(int node, Replica replica, ObservedPartition observed)
    {
        var (partition, epoch, end) = (replica.Partition, replica.State.LeaderEpoch, replica.View.LogEndOffset);
        Invariant.SingleLeader.Require(
            observed.Leaders.TryAdd(epoch, node) || observed.Leaders[epoch] == node,
            $"nodes {observed.Leaders[epoch]} and {node} both lead {partition} in epoch {epoch}"
        );
        if (epoch <= observed.LatestEpoch)
        {
            return;
        }

        Invariant.LeaderComplete.Require(
            end >= observed.CommittedEnd,
            $"node {node} leads {partition} in epoch {epoch} with log end offset {end}, but {observed.CommittedEnd} was committed"
        );
        world.Log(
            $"node {node} leads {partition} in epoch {epoch} with {Describe(replica.View)}, ISR {string.Join(' ', replica.State.Isr)}"
        );
        var hasMoved = observed.LatestEpoch >= 0 && observed.Leaders[observed.LatestEpoch] != node;
        observed.LatestEpoch = epoch;
        if (partition.Topic == GroupPartition.Topic)
        {
            GroupCoordinator = node;
            if (hasMoved)
            {
                world.Faults.Add(CoordinatorMoved);
            }
        }
        else if (hasMoved && partition.Topic == WholeClusterWorld.Topic && hasRecordsInFlight(partition.Partition))
        {
            world.Faults.Add(LeaderLostInFlight);
        }
    }

    private static string Describe(LogView view) =>
        $"{view.HighWatermark} of {view.LogEndOffset} "
        + $"({string.Join(' ', view.Epochs.Entries.Select(entry => $"{entry.Epoch}@{entry.StartOffset}"))})";

    /// <summary>The state of a partition as observed on all nodes so far. Owned by the checker.</summary>
    private sealed class ObservedPartition
    {
        /// <summary>The leader of each epoch.</summary>
        public Dictionary<int, int> Leaders { get; } = [];

        public int LatestEpoch { get; set; } = -1;

        public long CommittedEnd { get; set; }
    }
}

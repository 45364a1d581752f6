using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Repair;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Nodes;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// Checks, in a cluster that syncs, that a replica restarts with every record that was committed while it was in the ISR. Other replicas
/// usually hide such a loss from the clients, unless the worst one is elected. Owned by the simulator's thread.
/// </summary>
internal sealed class DurabilityChecker(WholeClusterWorld world)
{
    public const string Verified = "committed records found after a restart";
    private readonly Dictionary<(int Node, Uuid TopicId, int Partition), ObservedReplica> _replicas = [];

    /// <summary>Checks a replica after a step that has changed it.</summary>
    /// <param name="host">The replica's host.</param>
    /// <param name="replica">The replica.</param>
    /// <param name="before">Its previous view, or null if it is new.</param>
    public void Verify(ClusterHost host, Replica replica, LogView? before)
    {
        var (observed, view) = (Get(host.Id, replica), replica.View);
        if (observed.Process != host.Node && Math.Min(observed.CommittedEnd, observed.LogEnd) is > 0 and var end && !IsExempt(replica))
        {
            var hole = replica.Log.Config.Cleanup.HasFlag(CleanupPolicy.Compact) ? -1 : replica.Log.HoleOffset;
            var damage = DamagedRange.List(view);
            Invariant.LogDurable.Require(
                view.LogEndOffset >= end && (hole < 0 || hole >= end) && damage.Count == 0,
                $"node {host.Id} was in the ISR of {replica.Partition} when {end} was committed, but restarts with log end offset "
                    + $"{view.LogEndOffset}, hole offset {hole} and damage [{string.Join(", ", damage)}]"
            );
            world.Faults.Add(Verified);
        }

        (observed.Process, observed.LogEnd) = (host.Node, view.LogEndOffset);
        observed.CommittedEnd = Math.Min(observed.CommittedEnd, view.LogEndOffset);
        if (replica.State.IsLeader && view.HighWatermark > before?.HighWatermark)
        {
            foreach (var member in replica.State.Isr.Select(id => Get(id, replica)))
            {
                member.CommittedEnd = Math.Max(member.CommittedEnd, view.HighWatermark);
            }
        }
    }

    /// <summary>Forgets the replicas of a host whose disk was replaced.</summary>
    public void OnDiskLost(ClusterHost host)
    {
        foreach (var (_, observed) in _replicas.Where(pair => pair.Key.Node == host.Id))
        {
            observed.LogEnd = 0;
        }
    }

    // A reassignment may have removed the replica and added it again, and a repair may have been interrupted.
    private bool IsExempt(Replica replica) =>
        world.Corrupted.Contains($"{replica.Partition}")
        || (
            world.Topics.Contains(replica.Partition.Topic)
            && (world.Checker.IsTopicTruncated || (world.HasReassignments && replica.View.LogEndOffset == 0))
        );

    private ObservedReplica Get(int node, Replica replica)
    {
        var key = (node, replica.TopicId, replica.Partition.Partition);
        return _replicas.TryGetValue(key, out var observed) ? observed : _replicas[key] = new ObservedReplica();
    }

    /// <summary>One node's replica of a partition, across restarts. Owned by the checker.</summary>
    private sealed class ObservedReplica
    {
        /// <summary>The process in which the replica was last seen.</summary>
        public SimNode? Process { get; set; }

        public long LogEnd { get; set; }

        /// <summary>The highest offset that a leader has committed while the replica was in its ISR.</summary>
        public long CommittedEnd { get; set; }
    }
}

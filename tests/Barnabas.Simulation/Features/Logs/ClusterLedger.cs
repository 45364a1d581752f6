using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Transactions;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Nodes;

namespace Barnabas.Simulation.Features.Logs;

/// <summary>
/// Keeps a ledger for every partition of a cluster, including the internal ones, and compares each replica with it after every change.
/// Owned by the simulator's thread.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="plan">The topics and their settings.</param>
/// <param name="origin">The cluster that this one mirrors, or null.</param>
internal sealed class ClusterLedger(WholeClusterWorld cluster, FeaturePlan plan, ClusterLedger? origin)
{
    private readonly Dictionary<(string Topic, int Partition), PartitionLedger> _ledgers = [];
    private readonly Dictionary<Replica, ReplicaShadow> _shadows = [];
    private readonly Dictionary<(SimNode Node, PartitionLedger Ledger), string> _directories = [];

    /// <summary>The ledgers of the workload's topics.</summary>
    public IEnumerable<PartitionLedger> Workload => plan.Topics.SelectMany(GetAll);

    /// <summary>Returns the ledger of a partition.</summary>
    public PartitionLedger Get(string topic, int partition) =>
        _ledgers.GetValueOrDefault((topic, partition)) ?? (_ledgers[(topic, partition)] = Create(topic, partition));

    /// <summary>Returns the ledgers of one of the workload's topics.</summary>
    public IEnumerable<PartitionLedger> GetAll(string topic) =>
        Enumerable.Range(0, WholeClusterWorld.Partitions).Select(partition => Get(topic, partition));

    /// <summary>Checks a replica after a step that has changed it.</summary>
    public void Verify(ClusterHost host, Replica replica)
    {
        var (view, ledger) = (replica.View, Get(replica.Partition.Topic, replica.Partition.Partition));
        if (replica.State.Config.Mirror is { State: MirrorState.Promoting or MirrorState.Promoted, Ends: [_, ..] ends })
        {
            ledger.MirroredEnd = ends[replica.Partition.Partition];
        }

        _shadows.TryAdd(replica, new ReplicaShadow(ledger, $"node {host.Id}"));
        _shadows[replica].Update(view);
        if (ledger.VerifyDeletions(() => cluster.Hosts.Max(each => each.TrustedTime.HighestMs), $"node {host.Id}") is { } limit)
        {
            cluster.Faults.Add(limit);
        }

        var active = view.Segments[^1];
        ledger.Used |= active.Lease.Journaled is null ? Feature.None : Feature.Journal;
        ledger.Used |= replica.State.ReplicaCount < cluster.Size ? Feature.Reassignments : Feature.None;

        // A replica that a reassignment has removed can return in either directory, but it then starts empty.
        var directory = Path.GetDirectoryName(active.Directory)!;
        if (_directories.GetValueOrDefault((host.Node!, ledger), directory) != directory && view.SizeBytes > 0)
        {
            ledger.Used |= Feature.DirectoryMoves;
        }

        _directories[(host.Node!, ledger)] = directory;
    }

    /// <summary>Records a read that has bypassed the page cache.</summary>
    public void OnColdRead(string path)
    {
        var folder = Path.GetFileName(Path.GetDirectoryName(path));
        foreach (var (_, ledger) in _ledgers.Where(each => folder == $"{each.Key.Topic}-{each.Key.Partition}"))
        {
            ledger.Used |= Feature.ColdReads;
        }
    }

    // A replica that starts at a later log start offset knows nothing of the earlier batches, and accepts their retries as new.
    private static void RejectDuplicates(PartitionLedger ledger)
    {
        var offsets = new Dictionary<string, long>(StringComparer.Ordinal);
        ledger.Appended += added =>
        {
            if (added.Records is [var first, ..] && !DeliveryLedger.IsFromBroker(first))
            {
                Invariant.NoDuplicates.Require(
                    offsets.GetValueOrDefault(first.Value!, -1) < ledger.DeletedEnd,
                    $"{ledger} commits {added.Batch} again"
                );
                offsets[first.Value!] = added.Batch.BaseOffset;
            }
        };
    }

    private PartitionLedger Create(string topic, int partition)
    {
        var (isMain, isWorkload) = (topic == WholeClusterWorld.Topic, plan.Topics.Contains(topic));
        var isCompacted = isMain
            ? plan.Has(Feature.Compaction)
            : topic is GroupPartition.Topic or TransactionPartition.Topic or StateTopics.Schemas;
        var source = isWorkload ? origin?.Get(topic, partition) : null;
        var ledger = new PartitionLedger($"{cluster.Prefix}{topic}-{partition}", isCompacted, source)
        {
            Retention = (isMain, isCompacted) switch
            {
                (true, _) => plan.ExpectedRetention,
                (_, true) => RetentionLimits.KeepAll,
                _ => RetentionLimits.KeepNothing,
            },
        };
        if (isWorkload)
        {
            RejectDuplicates(ledger);
        }

        return ledger;
    }
}

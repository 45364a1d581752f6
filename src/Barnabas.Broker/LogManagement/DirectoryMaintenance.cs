using Barnabas.Base.Loops;
using Barnabas.Broker.LogManagement.FileCaching;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Maintenance;
using Barnabas.Log;

namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Runs the maintenance and checkpoints of one log directory on a dedicated loop, so that a slow disk does not delay the others. Any thread
/// may close logs; everything else is owned by the caller that stops the node.
/// </summary>
internal sealed class DirectoryMaintenance
{
    private const int MinBatches = 8,
        MaxBatchLogs = 4000;
    private readonly Checkpoints _checkpoints;
    private readonly Func<IReadOnlyList<Replica>> _replicas;
    private readonly StartupLogLoader _loader;
    private IOException? _error;
    private bool _hasFailedLogs;

    public DirectoryMaintenance(
        ReplicaDirectory directory,
        LocalReplicas replicas,
        StartupLogLoader loader,
        (Loop Maintenance, Loop Syncs) loops,
        MaintenanceIntervals times,
        FreeSpaceMonitor space
    )
    {
        Directory = directory;
        _replicas = () => replicas.Table.Snapshot(directory.Health);
        _loader = loader;
        _checkpoints = new Checkpoints(directory.Files, _replicas, ListUnopened)
        {
            GetArriving = () => replicas.Moves.GetArriving(directory),
        };
        Maintenance = new LogMaintenance(
            loops.Maintenance,
            _replicas,
            times,
            new MaintenanceDisk(
                directory.Health,
                _checkpoints.WriteRecoveryPoints,
                _checkpoints.WriteLogStarts,
                _checkpoints.WriteHighWatermarks,
                _checkpoints.WriteCleanerOffsets,
                space
            ),
            loops.Syncs
        );
        directory.Shards.SetMaintenance(Maintenance);
    }

    public ReplicaDirectory Directory { get; }

    public LogMaintenance Maintenance { get; }

    private bool IsHealthy => Directory.IsOnline && Volatile.Read(ref _error) is null;

    /// <summary>
    /// Returns actions that each close the logs of some stopped replicas, unless an earlier one has failed. They block, and may run
    /// concurrently. With <paramref name="manyLogs"/> or more, small logs get no index files, which would take most of the time.
    /// </summary>
    public IEnumerable<Action> PlanClose(int manyLogs)
    {
        var replicas = _replicas();
        _hasFailedLogs = replicas.Any(replica => replica.NeedsRecovery);

        // Few logs are synced file by file, on many threads. More logs need batches that are large enough to share a sync.
        var minLogs = replicas.Count < CachingDisk.DefaultMinSharedSync ? 1 : CachingDisk.DefaultMinSharedSync;
        return replicas
            .Chunk(Math.Clamp(replicas.Count / MinBatches, minLogs, MaxBatchLogs))
            .Select(batch => new Action(() => RunIfHealthy(() => Replica.CloseLogs(batch, replicas.Count >= manyLogs))));
    }

    /// <summary>
    /// Writes the checkpoints after the last log has closed, and returns whether the directory closed cleanly. If it did not, abandons its
    /// logs and sets <paramref name="error"/>, which is null if the failure was already reported or some logs are not recovered yet.
    /// Blocks; call it after maintenance has stopped.
    /// </summary>
    public bool TryClose(out IOException? error)
    {
        RunIfHealthy(() =>
        {
            _checkpoints.WriteRecoveryPoints();
            _checkpoints.WriteLogStarts();
            _checkpoints.WriteHighWatermarks();
            _checkpoints.WriteCleanerOffsets();
        });
        error = _error;
        if (IsHealthy)
        {
            // The next startup would trust a log that was never recovered, or that was not closed.
            return (Directory.Files.WasClean || !ListUnopened().Any()) && !_hasFailedLogs;
        }

        foreach (var replica in _replicas())
        {
            replica.AbandonLog();
        }

        return false;
    }

    // A log whose recovery fails becomes unopened before it stops recovering, so this order cannot miss it.
    private IEnumerable<TopicPartition> ListUnopened() =>
        _loader.Recovering.Where(log => log.Directory == Directory).Select(log => log.Found.Partition).ToList().Concat(Directory.Unopened);

    private void RunIfHealthy(Action action)
    {
        try
        {
            if (IsHealthy)
            {
                action();
            }
        }
        catch (IOException e)
        {
            Interlocked.CompareExchange(ref _error, e, null);
        }
    }
}

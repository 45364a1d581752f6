using Barnabas.Base.Loops;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Partitions;
namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Runs the maintenance and checkpoints of one log directory on a dedicated loop, so that a slow disk does not delay the others. Any thread
/// may close logs; everything else is owned by the caller that stops the node.
/// </summary>
internal sealed class DirectoryMaintenance
{
    private readonly Checkpoints _checkpoints;
    private readonly Func<IReadOnlyList<Replica>> _replicas;
    private IOException? _error;

    public DirectoryMaintenance(
        ReplicaDirectory directory, ReplicaTable table, Loop loop, MaintenanceIntervals times, FreeSpaceMonitor space)
    {
        Directory = directory;
        _replicas = () => table.Snapshot(directory.Health);
        _checkpoints = new Checkpoints(directory.Files, _replicas);
        Maintenance = new LogMaintenance(loop, _replicas, times, new MaintenanceDisk(
            directory.Health, _checkpoints.WriteRecoveryPoints, _checkpoints.WriteLogStarts, _checkpoints.WriteHighWatermarks,
            _checkpoints.WriteCleanerOffsets, space));
        directory.Shards.SetMaintenance(Maintenance);
    }

    public ReplicaDirectory Directory { get; }

    public LogMaintenance Maintenance { get; }

    private bool IsHealthy => Directory.IsOnline && Volatile.Read(ref _error) is null;

    /// <summary>Closes the log of a stopped replica, unless an earlier close has failed. Blocks; any thread may call it.</summary>
    public void CloseLog(Replica replica) => RunIfHealthy(replica.CloseLog);

    /// <summary>
    /// Writes the checkpoints after the last log has closed, and returns whether the directory closed cleanly. If it did not, abandons its
    /// logs and sets <paramref name="error"/>, which is null if the failure was already reported. Blocks; call it after maintenance has
    /// stopped.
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
            return true;
        }

        foreach (var replica in _replicas())
        {
            replica.AbandonLog();
        }

        return false;
    }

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

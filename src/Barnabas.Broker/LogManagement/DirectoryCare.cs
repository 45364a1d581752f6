using Barnabas.Base.Loops;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Partitions;
namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Runs the maintenance and checkpoints of one log directory on a dedicated loop, so that a slow disk does not delay the others. Any thread
/// may close logs; everything else is owned by the caller that stops the node.
/// </summary>
internal sealed class DirectoryCare
{
    private readonly Checkpoints _checkpoints;
    private readonly Func<IReadOnlyList<Replica>> _replicas;
    private IOException? _fault;

    public DirectoryCare(ReplicaDirectory directory, ReplicaTable table, Loop loop, UpkeepTimes times, SpaceWatch space)
    {
        Directory = directory;
        _replicas = () => table.Snapshot(directory.Health);
        _checkpoints = new Checkpoints(directory.Files, _replicas);
        Upkeep = new LogUpkeep(loop, _replicas, times, new UpkeepDisk(
            directory.Health, _checkpoints.WriteRecoveryPoints, _checkpoints.WriteLogStarts, _checkpoints.WriteHighWatermarks,
            _checkpoints.WriteCleanerOffsets, space));
        directory.Shards.UseUpkeep(Upkeep);
    }

    public ReplicaDirectory Directory { get; }

    public LogUpkeep Upkeep { get; }

    private bool IsGood => Directory.IsOnline && Volatile.Read(ref _fault) is null;

    /// <summary>Closes the log of a stopped replica, unless an earlier close has failed. Blocks; any thread may call it.</summary>
    public void CloseLog(Replica replica) => Try(replica.CloseLog);

    /// <summary>
    /// Writes the checkpoints after the last log has closed, and returns whether the directory is clean. Otherwise it abandons the logs and
    /// provides the error, unless that was reported earlier. Blocks; call it after maintenance has stopped.
    /// </summary>
    public bool TryEnd(out IOException? fault)
    {
        Try(() =>
        {
            _checkpoints.WriteRecoveryPoints();
            _checkpoints.WriteLogStarts();
            _checkpoints.WriteHighWatermarks();
            _checkpoints.WriteCleanerOffsets();
        });
        fault = _fault;
        if (IsGood)
        {
            return true;
        }

        foreach (var replica in _replicas())
        {
            replica.AbandonLog();
        }

        return false;
    }

    private void Try(Action disk)
    {
        try
        {
            if (IsGood)
            {
                disk();
            }
        }
        catch (IOException e)
        {
            Interlocked.CompareExchange(ref _fault, e, null);
        }
    }
}

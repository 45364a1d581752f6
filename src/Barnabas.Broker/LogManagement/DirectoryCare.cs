using Barnabas.Base.Loops;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Partitions;
namespace Barnabas.Broker.LogManagement;

/// <summary>
/// Who looks after one log directory: an upkeep with a loop of its own, so that a slow disk holds up nobody else, and the checkpoints. Any
/// thread may close logs; the rest belongs to whoever stops the node.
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

    /// <summary>Closes the log of a replica that is out of service; none any more when one could not be closed. Blocks; any thread.</summary>
    public void CloseLog(Replica replica) => Try(replica.CloseLog);

    /// <summary>
    /// Writes the checkpoints behind the last log that was closed; where something went wrong, lets go of the files as they are, and says
    /// what, unless that was told before. Blocks; after the upkeep has stopped.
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

using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.Partitions.Maintenance;

/// <summary>
/// Writes the offset checkpoint files of a log directory. A file is written on the first request, and afterwards only if its offsets have
/// changed. Owned by the log maintenance loop, and during shutdown by the stopping thread.
/// </summary>
/// <param name="directory">The log directory.</param>
/// <param name="getReplicas">Returns its replicas.</param>
/// <param name="getUnopened">Returns its partitions that have no replica yet, and keep their entries from startup.</param>
public sealed class Checkpoints(
    LogDirectory directory,
    Func<IReadOnlyList<Replica>> getReplicas,
    Func<IEnumerable<TopicPartition>>? getUnopened = null
)
{
    private List<PartitionOffset>? _recoveryPoints;
    private List<PartitionOffset>? _logStarts;
    private List<PartitionOffset>? _highWatermarks;

    // The cleaner requests a checkpoint at every startup. Avoid two fsyncs when there is nothing to write.
    private List<PartitionOffset>? _cleanerOffsets = directory.CleanerOffsets.HadEntries ? null : [];

    // A directory in which no topic syncs gets no such file.
    private List<PartitionOffset>? _durableEnds = directory.DurableEnds.HadEntries ? null : [];

    /// <summary>Returns the replicas that are moving to this directory from another one, until they are in it.</summary>
    public Func<IEnumerable<Replica>> GetArriving { get; init; } = static () => [];

    public void WriteRecoveryPoints() => Write(ref _recoveryPoints, directory.RecoveryPoints, replica => replica.Log.RecoveryPoint);

    /// <summary>
    /// Writes the log start offsets that are not at a segment boundary. Those that must be durable are always written, because a crash can
    /// restore a deleted segment. So are those of tiered logs, which can precede all segments.
    /// </summary>
    public void WriteLogStarts() => Write(ref _logStarts, directory.LogStarts, replica =>
        {
            var view = replica.View;
            var impliedOffset = replica.State.Config is { StoresLogStart: true } or { Tiering: not null } ? 0 : view.FirstSegmentOffset;
            return view.LogStartOffset > impliedOffset ? view.LogStartOffset : null;
        });

    /// <summary>Writes the high watermarks, and the durable end offsets of the logs that sync.</summary>
    public void WriteHighWatermarks()
    {
        Write(ref _highWatermarks, directory.HighWatermarks, replica => replica.View.HighWatermark);
        Write(ref _durableEnds, directory.DurableEnds, replica =>
            replica.State.Config.SyncsRecords ? Math.Min(replica.Syncs.PublishedEndOffset, replica.Log.DurableEndOffset) : null
        );
    }

    /// <summary>Writes each log's first dirty offset.</summary>
    public void WriteCleanerOffsets() =>
        Write(ref _cleanerOffsets, directory.CleanerOffsets, replica =>
            replica.View.FirstDirtyOffset is >= 0 and var offset ? offset : null
        );

    private void Write(ref List<PartitionOffset>? written, DirectoryCheckpoint file, Func<Replica, long?> getOffset)
    {
        var current = GetEntries(file, getOffset);
        if (written is not null && written.SequenceEqual(current))
        {
            return;
        }

        // The list is reused, because it has megabytes if there are many partitions. After a failure, the file's contents are unknown.
        var entries = written ?? [];
        written = null;
        entries.Clear();
        entries.AddRange(current);
        file.Write(entries);
        written = entries;
    }

    // A moved log must find its log start offset here from the moment of its rename. It arrives after it has got its replica, so this order
    // cannot miss it.
    private IEnumerable<Replica> GetReplicasWithArriving()
    {
        var arriving = GetArriving().Where(replica => replica.State.Config.StoresLogStart).ToList();
        return arriving.Count == 0 ? getReplicas() : getReplicas().Concat(arriving).DistinctBy(replica => replica.Partition);
    }

    private IEnumerable<PartitionOffset> GetEntries(DirectoryCheckpoint file, Func<Replica, long?> getOffset)
    {
        // A partition stops being unopened after it gets its replica, so this order cannot miss it.
        var unopened = getUnopened?.Invoke().ToHashSet() ?? [];
        foreach (var replica in file == directory.LogStarts ? GetReplicasWithArriving() : getReplicas())
        {
            unopened.Remove(replica.Partition);
            if (getOffset(replica) is { } offset)
            {
                yield return new PartitionOffset(replica.Partition, offset);
            }
        }

        foreach (var partition in unopened)
        {
            if (file.FindLoaded(partition) is { } offset)
            {
                yield return new PartitionOffset(partition, offset);
            }
        }
    }
}

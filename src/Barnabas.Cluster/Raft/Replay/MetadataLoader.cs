using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Log;

namespace Barnabas.Cluster.Raft.Replay;

/// <summary>The location and settings of a node's metadata. Immutable.</summary>
/// <param name="Disk">The disk.</param>
/// <param name="LogDirectory">The log directory that holds <c>__cluster_metadata-0</c>.</param>
/// <param name="Log">The metadata log settings.</param>
/// <param name="Report">Reports a message to the operator.</param>
public sealed record MetadataLocation(IDisk Disk, string LogDirectory, MetadataLogConfig Log, Action<string> Report)
{
    /// <summary>Whether no other node has the metadata log, in which case a lost log cannot be fetched again.</summary>
    public bool IsOnlyCopy { get; init; } = true;
}

/// <summary>The metadata loaded at startup.</summary>
/// <param name="Replica">The log, snapshots and images.</param>
/// <param name="Quorum">The voter sets found in the snapshot and log.</param>
/// <param name="Bootstrap">The records of the bootstrap snapshot, which take effect when the first leader writes them to the log.</param>
public sealed record LoadedMetadata(MetadataReplica Replica, VoterHistory Quorum, IReadOnlyList<MetadataRecord> Bootstrap);

/// <summary>Loads the latest complete snapshot in a directory, then the log after it. Stateless; blocks.</summary>
public static class MetadataLoader
{
    /// <summary>Returns the damage that keeps <see cref="Load"/> from succeeding, or null. Pass a disk that discards changes.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public static string? FindDamage(MetadataLocation location, long nowMs)
    {
        try
        {
            Open(location, nowMs).Log.Abandon();
            return null;
        }
        catch (DamagedMetadataException e)
        {
            return e.Problem;
        }
    }

    /// <summary>Loads the metadata without publishing it.</summary>
    /// <exception cref="IOException">The disk failed, or the log is corrupt.</exception>
    /// <exception cref="MalformedException">A file has unsupported contents.</exception>
    public static LoadedMetadata Load(MetadataLocation location, MetadataPublisher publisher, long nowMs)
    {
        var directory = Path.Join(location.LogDirectory, MetadataLog.DirectoryName);
        var files = new SnapshotFiles(location.Disk, directory);
        var (log, snapshots, complete) = Open(location, nowMs);
        var last = complete?.Id ?? default;
        if (location.IsOnlyCopy && log.EndOffset == 0 && last.EndOffset == 0)
        {
            CheckNotLost(location, log);
        }

        if (log.SavedTailPath is { } saved)
        {
            location.Report(
                $"truncated the metadata log in {directory} to offset {log.EndOffset}, because a write that was not flushed is incomplete "
                    + $"there; the bytes after it are kept in {saved}"
            );
        }
        else if (log.TruncatedBytes > 0)
        {
            location.Report($"truncated {log.TruncatedBytes} bytes of a torn write from the end of the metadata log in {directory}");
        }

        // Rename corrupt snapshots only now that the log is known to contain their records.
        foreach (var corrupt in snapshots.Where(snapshot => snapshot.Id.EndOffset > last.EndOffset || complete is null))
        {
            location.Report(
                $"the snapshot {corrupt.Id.FileName} is corrupt and was renamed to {files.Quarantine(corrupt.Id)}; "
                    + "the metadata log still contains its records"
            );
        }

        var images = new ImageHistory(publisher);
        var quorum = new VoterHistory();
        var reading = new MetadataImageReader(images, quorum);
        if (complete is not null)
        {
            reading.Read(files, last);
        }

        reading.Read(log, last.EndOffset, sharedImageEnd: log.EndOffset);
        return new LoadedMetadata(new MetadataReplica(log, files, images) { LastSnapshot = last }, quorum, reading.Bootstrap);
    }

    private static (MetadataLog Log, IReadOnlyList<SnapshotFile> Snapshots, SnapshotFile? Complete) Open(
        MetadataLocation location,
        long nowMs
    )
    {
        if (new DamagedMetadata(location.Disk, location.LogDirectory).FindInterrupted() is { } problem)
        {
            throw new DamagedMetadataException(problem);
        }

        var directory = Path.Join(location.LogDirectory, MetadataLog.DirectoryName);
        location.Disk.CreateDirectory(directory);

        // This process or a killed one may have just created the directory. Opening the log syncs its entries, such as the last vote.
        location.Disk.SyncDirectory(location.LogDirectory);
        var files = new SnapshotFiles(location.Disk, directory);
        files.RemoveParts();
        var snapshots = files.List();
        var complete = snapshots.LastOrDefault(snapshot => files.IsComplete(snapshot.Id));
        var covered = snapshots.Count > 0 ? snapshots[^1].Id.EndOffset : 0;
        return (MetadataLog.Open(location.Disk, directory, location.Log, complete?.Id ?? default, covered, nowMs), snapshots, complete);
    }

    // Without the metadata, every partition would be treated as stray.
    private static void CheckNotLost(MetadataLocation location, MetadataLog log)
    {
        foreach (var entry in location.Disk.List(location.LogDirectory))
        {
            if (entry.IsDirectory && entry.Name != MetadataLog.DirectoryName && TopicPartition.TryParse(entry.Name, out _))
            {
                log.Abandon();
                throw new IOException(
                    $"{Path.Join(location.LogDirectory, MetadataLog.DirectoryName)} has no records, "
                        + $"but {location.LogDirectory} contains partitions "
                        + $"such as {entry.Name}: the metadata log is missing; restore it from a backup, "
                        + $"or move the partitions away to start empty"
                );
            }
        }
    }
}

using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Epochs;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Flushing;

/// <summary>
/// Makes a log durable up to one offset. The log's owner creates the job, a background thread runs it once, and the owner then advances the
/// recovery point. Immutable; it does not touch the log's state. A failure takes the replica or its directory offline.
/// </summary>
public sealed class FlushJob
{
    private readonly IDisk _disk;
    private readonly string _directory;

    internal FlushJob(IDisk disk, string directory)
    {
        _disk = disk;
        _directory = directory;
    }

    /// <summary>The offset below which the log is durable after the job has run.</summary>
    public long EndOffset { get; internal init; }

    /// <summary>
    /// The log's generation when the job was created. A job whose records were truncated since must not advance the recovery point.
    /// </summary>
    internal LogGeneration? Generation { get; init; }

    /// <summary>The sealed segments whose indexes have not been written yet.</summary>
    internal Segment[] Sealed { get; init; } = [];

    /// <summary>The segments that get a <see cref="SealMarker"/>, because this job or an earlier one flushes them.</summary>
    internal (Segment Segment, long NextOffset)[] Unmarked { get; init; } = [];

    /// <summary>The markers of a lost end, whose offsets the log is about to use again.</summary>
    internal List<SealMarker>? StaleMarkers { get; init; }

    /// <summary>The active segment, if it must also be synced.</summary>
    internal Segment? Active { get; init; }

    /// <summary>
    /// Whether to delete the active segment's index files from the last clean close. Once the recovery point is past them, a roll and a
    /// crash would make recovery mistake the outdated files for complete indexes.
    /// </summary>
    internal bool DeletesActiveIndexes { get; init; }

    /// <summary>The producer snapshots to write.</summary>
    internal PendingSnapshot[] Snapshots { get; init; } = [];

    /// <summary>The leader epoch history, if it changed.</summary>
    internal LeaderEpochs? Epochs { get; init; }

    internal bool IsDirectoryChanged { get; init; }

    /// <summary>Writes and syncs the files. Must not be retried after an <see cref="IOException"/>.</summary>
    public void Run()
    {
        try
        {
            RunAndKeepOpen();
        }
        finally
        {
            Abandon();
        }
    }

    /// <summary>
    /// Like <see cref="Run"/>, but keeps the files open, so that the job can be retried after a <see cref="ResourceExhaustedException"/>.
    /// No other exception permits a retry. Call <see cref="Abandon"/> afterwards.
    /// </summary>
    public void RunAndKeepOpen()
    {
        RunAll();
        ThrowIfDirectoryIsMissing(_disk, _directory);
    }

    /// <summary>
    /// Checks that another program has not removed the log's directory, which writes and syncs of its open files do not reveal. The broker
    /// removes a directory only after its log's jobs. Thread-safe; blocks.
    /// </summary>
    /// <exception cref="IOException">The directory is missing or inaccessible, or the disk failed.</exception>
    internal static void ThrowIfDirectoryIsMissing(IDisk disk, string directory)
    {
        if (!disk.DirectoryExists(directory))
        {
            throw new DirectoryNotFoundException($"cannot flush {directory}, because the directory is missing");
        }
    }

    /// <summary>Releases the job's references to the segment files. Call it only once.</summary>
    public void Abandon()
    {
        foreach (var segment in GetSegments())
        {
            segment.Lease.Release();
        }
    }

    /// <summary>Keeps the files open until the job has run, even if the log deletes their segments.</summary>
    internal FlushJob RetainSegments()
    {
        foreach (var segment in GetSegments())
        {
            Check.That(segment.Lease.TryRetain());
        }

        return this;
    }

    /// <summary>Writes and syncs the index files of a segment that no longer changes.</summary>
    internal static void WriteIndexes(IDisk disk, Segment segment)
    {
        SmallFile.WriteAndRename(disk, segment.GetPath(SegmentNames.OffsetIndex), segment.Offsets.ToBytes());
        SmallFile.WriteAndRename(disk, segment.GetPath(SegmentNames.TimeIndex), segment.Times.ToBytes());
        if (!segment.Transactions.Entries.IsEmpty)
        {
            SmallFile.WriteAndRename(disk, segment.GetPath(SegmentNames.TransactionIndex), segment.Transactions.ToBytes());
        }
    }

    private IEnumerable<Segment> GetSegments() => Active is null ? Sealed : Sealed.Append(Active);

    private void RunAll()
    {
        foreach (var segment in Sealed)
        {
            FaultPoint.Here("flush.before-indexes");
            WriteIndexes(_disk, segment);
            FaultPoint.Here("flush.before-sealed-sync");
            segment.Data.Sync();
            segment.RollMarker?.Delete(_disk);
        }

        if (Active is not null)
        {
            foreach (var suffix in DeletesActiveIndexes ? SegmentNames.SegmentSuffixes[1..] : [])
            {
                _disk.Delete(Active.GetPath(suffix));
            }

            FaultPoint.Here("flush.before-active-sync");
            Active.Data.Sync();
        }

        foreach (var snapshot in Snapshots.Where(snapshot => snapshot.Bytes is not null))
        {
            FaultPoint.Here("flush.before-snapshot");
            SmallFile.WriteAndRename(
                _disk,
                SegmentNames.GetPath(_directory, snapshot.Offset, SegmentNames.ProducerSnapshot),
                snapshot.Bytes
            );
            snapshot.OnWritten();
        }

        if (Epochs is not null)
        {
            FaultPoint.Here("flush.before-epochs");
            SmallFile.Replace(_disk, Path.Join(_directory, SegmentNames.LeaderEpochs), Epochs.ToBytes());
        }
        else if (IsDirectoryChanged || DeletesActiveIndexes || Sealed.Length > 0 || Snapshots.Length > 0)
        {
            FaultPoint.Here("flush.before-directory-sync");
            _disk.SyncDirectory(_directory);
        }

        if (StaleMarkers is not null)
        {
            SealMarker.Delete(_disk, StaleMarkers);
        }

        Array.ForEach(Unmarked, each => SealMarker.Create(each.Segment, each.NextOffset));
        FaultPoint.Here("flush.done");
    }
}

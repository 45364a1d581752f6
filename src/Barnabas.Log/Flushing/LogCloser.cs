using Barnabas.Base.Seams;
using Barnabas.Log.Epochs;
using Barnabas.Log.Producers;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Flushing;

/// <summary>
/// Writes the files that a clean close adds to a log, unless they are already on disk. Owned by the log's owner.
/// </summary>
internal sealed class LogCloser(LoadedLog loaded)
{
    /// <summary>A log up to this size, in a single segment, is scanned faster than its index files are written and read.</summary>
    internal const int MaxUnindexedBytes = 16 << 10;

    // The latest producer snapshot when the log was opened, or -1, and whether it described the whole log.
    private long _snapshotOffset = loaded.SnapshotOffset;
    private readonly bool _isSnapshotComplete = loaded.IsSnapshotComplete;

    /// <summary>The history in the epoch checkpoint once all flush jobs have run, or null if there is no such file.</summary>
    internal LeaderEpochs? StoredEpochs { get; set; } = loaded.HasEpochFile ? loaded.StoredEpochs : null;

    /// <summary>Forgets the snapshot, because the log may grow to the same offset with other batches.</summary>
    internal void OnTruncated() => _snapshotOffset = -1;

    /// <summary>Adds a log's last changes to a batch. Its sealed segments must be flushed.</summary>
    /// <param name="batch">The batch.</param>
    /// <param name="log">The log.</param>
    /// <param name="omitsSmallIndexes">See <see cref="PartitionLog.CloseAll"/>.</param>
    internal void Write(SyncBatch batch, PartitionLog log, bool omitsSmallIndexes)
    {
        var segments = log.View.Segments;
        var epochs = log.Epochs;
        var active = segments[^1];
        batch.SyncDirectory(log.DirectoryPath);
        if (log.RecoveryPoint < log.LogEndOffset)
        {
            batch.Sync(active.Data);
        }

        var isOmitted = omitsSmallIndexes && segments.Length == 1 && active is { IndexedBytes: < 0, SizeBytes: <= MaxUnindexedBytes };
        if (!isOmitted)
        {
            WriteIndexes(batch, active);
        }

        if (!isOmitted && !(_isSnapshotComplete && _snapshotOffset == log.LogEndOffset))
        {
            batch.Replace(GetSnapshotPath(log, log.LogEndOffset), ProducerSnapshot.ToBytes(log.Producers));
        }
        else
        {
            _snapshotOffset = -1;
        }

        // Opening a log drops an epoch without batches, so such an epoch is no reason to write the file.
        if (StoredEpochs is null ? !isOmitted || active.BaseOffset > 0 : !HaveSameBatches(StoredEpochs, epochs, log.LogEndOffset))
        {
            batch.Replace(Path.Join(log.DirectoryPath, SegmentNames.LeaderEpochs), epochs.ToBytes());
        }
    }

    /// <summary>Deletes the snapshot of the previous close, once the batch has made its successor durable.</summary>
    internal void DeleteOldSnapshot(IDisk disk, PartitionLog log)
    {
        if (
            _snapshotOffset >= 0
            && _snapshotOffset < log.LogEndOffset
            && !Array.Exists(log.View.Segments, segment => segment.BaseOffset == _snapshotOffset)
        )
        {
            disk.Delete(GetSnapshotPath(log, _snapshotOffset));
        }
    }

    // After a crash, recovery rebuilds the indexes of the last segment, so a torn file does no harm.
    private static void WriteIndexes(SyncBatch batch, Segment active)
    {
        if (active.IndexedBytes == active.SizeBytes)
        {
            return;
        }

        batch.Write(active.GetPath(SegmentNames.OffsetIndex), active.Offsets.ToBytes());
        batch.Write(active.GetPath(SegmentNames.TimeIndex), active.Times.ToBytes());
        if (!active.Transactions.Entries.IsEmpty)
        {
            batch.Write(active.GetPath(SegmentNames.TransactionIndex), active.Transactions.ToBytes());
        }
    }

    private static bool HaveSameBatches(LeaderEpochs first, LeaderEpochs second, long logEnd) =>
        first.TruncatedTo(logEnd).Entries.SequenceEqual(second.TruncatedTo(logEnd).Entries);

    private static string GetSnapshotPath(PartitionLog log, long offset) =>
        SegmentNames.GetPath(log.DirectoryPath, offset, SegmentNames.ProducerSnapshot);
}

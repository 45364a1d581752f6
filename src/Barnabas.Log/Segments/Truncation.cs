using Barnabas.Base.Seams;
using Barnabas.Log.Epochs;

namespace Barnabas.Log.Segments;

/// <summary>Truncates and creates the files of a log, for the log's owner or for recovery. Stateless; blocks.</summary>
internal static class Truncation
{
    internal readonly record struct Result(Segment[] Segments, long LogEndOffset);

    /// <summary>
    /// Truncates before the batch that contains <paramref name="offset"/>. Later segments are deleted newest first, so that a crash leaves
    /// no gap. Their files stay open for the caller to release. It may be repeated after it has failed.
    /// </summary>
    internal static Result Truncate(IDisk disk, Segment[] segments, long offset)
    {
        var keep = segments.Length - 1;
        while (keep > 0 && segments[keep].BaseOffset > offset)
        {
            keep--;
        }

        SealMarker.Remove(segments[keep..]);
        for (var i = segments.Length - 1; i > keep; i--)
        {
            FaultPoint.Here("truncate.before-delete");
            Delete(disk, segments[i]);
        }

        var segment = segments[keep];
        segment.LoadIndexes(); // The index files are deleted below.
        var position = segment.FindPosition(offset, segment.TruncatedTo?.Size ?? segment.SizeBytes, mayRead: true);
        var (logEnd, maxTimestamp, maxTimestampOffset) = ScanRetained(
            segment,
            position,
            Math.Min(offset, segment.TruncatedTo?.EndOffset ?? offset)
        );
        // TruncateAt reads the indexes, so it must run before their files are deleted.
        var active = segment.TruncateAt(position, logEnd, maxTimestamp, maxTimestampOffset);
        active.MissingBefore = segment.MissingBefore;
        FaultPoint.Here("truncate.before-indexes");
        foreach (var suffix in SegmentNames.SegmentSuffixes[1..])
        {
            disk.Delete(segment.GetPath(suffix));
        }

        segment.RollMarker?.Delete(disk);
        FaultPoint.Here("truncate.before-snapshots");
        DeleteSnapshotsAbove(disk, segment.Directory, logEnd);

        // The deletions must be durable before the data shrinks. A later segment that reappeared would leave a gap, and indexes or
        // snapshots that reappeared below an old recovery point would be trusted.
        FaultPoint.Here("truncate.before-directory-sync");
        disk.SyncDirectory(segment.Directory);
        FaultPoint.Here("truncate.before-cut");
        segment.Lease.ForgetWrites();

        // If the process crashes before a sync, a later power failure can still undo that truncation. The first step therefore leaves a
        // torn tail of one byte, which recovery truncates and syncs, and the second step removes no record.
        if (segment.Data.Length > position)
        {
            segment.Data.Truncate(position + 1);
            segment.TruncatedTo = (position, logEnd);
            FaultPoint.Here("truncate.before-torn-sync");
            segment.Data.Sync();
        }

        segment.Data.Truncate(position);
        segment.TruncatedTo = (position, logEnd);
        FaultPoint.Here("truncate.before-sync");
        segment.Data.Sync();
        return new Result([.. segments[..keep], active], logEnd);
    }

    /// <summary>Runs the steps of <see cref="PlanRestart"/>, and returns the new segment.</summary>
    internal static Segment Restart(IDisk disk, string directory, (Segment[] Segments, long LogEnd) old, long baseOffset, long nowMs)
    {
        Segment? created = null;
        new ResumableSteps(PlanRestart(disk, directory, old, baseOffset, nowMs, segment => created = segment)).Run();
        return created!;
    }

    /// <summary>
    /// Returns the repeatable steps that replace all segments with an empty one. After a crash at any point, recovery finds either the old
    /// log below the new base offset or the new segment. It never finds an empty log at offset 0, which would reuse offsets. The deleted
    /// files stay open for the caller to release.
    /// </summary>
    internal static Action[] PlanRestart(
        IDisk disk,
        string directory,
        (Segment[] Segments, long LogEnd) old,
        long baseOffset,
        long nowMs,
        Action<Segment> onRestarted
    )
    {
        var segments = old.Segments;
        return
        [
            () => DeleteSnapshotsAbove(disk, directory, -1), // The producer snapshots describe the old log.
            () => segments = old.LogEnd > baseOffset ? Truncate(disk, segments, baseOffset).Segments : segments,
            () => ReplaceFiles(disk, directory, segments, baseOffset, nowMs),
            () =>
            {
                var created = CreateSegment(disk, directory, baseOffset, nowMs);
                if (segments is [.., var last])
                {
                    // An empty segment at the same offset keeps its files.
                    created.IndexedBytes = last.BaseOffset == baseOffset ? last.IndexedBytes : -1;
                }

                onRestarted(created);
            },
        ];
    }

    /// <summary>
    /// Creates an empty segment. Throws if a non-empty data file already exists, because truncating it could destroy records.
    /// </summary>
    internal static Segment CreateSegment(IDisk disk, string directory, long baseOffset, long nowMs)
    {
        var path = SegmentNames.GetPath(directory, baseOffset, SegmentNames.Data);
        var data = disk.OpenCached(path, FileOpen.OpenOrCreate);
        try
        {
            if (data.Length is > 0 and var bytes)
            {
                throw new CorruptLogException(
                    $"Cannot create segment {path}: the file already contains {bytes} bytes; move it elsewhere if it is not needed"
                );
            }
        }
        catch (IOException)
        {
            data.Dispose();
            throw;
        }

        return new Segment(disk, directory, baseOffset, new SegmentLease(data), new SegmentIndexes()) { ModifiedMs = nowMs };
    }

    /// <summary>
    /// Empties the epoch checkpoint before a <see cref="Restart"/>, which needs no free space. After a crash, both the old history and an
    /// absent file would suggest that segments are missing.
    /// </summary>
    internal static void ClearEpochs(IDisk disk, string directory)
    {
        var path = Path.Join(directory, SegmentNames.LeaderEpochs);
        try
        {
            SmallFile.Replace(disk, path, LeaderEpochs.Empty.ToBytes());
        }
        catch (DiskFullException)
        {
            // A file of zero bytes is the last resort, because a tiered log cannot distinguish it from a lost history.
            using var file = disk.Open(path, FileOpen.CreateOrTruncate);
            file.Sync();
        }
    }

    internal static void DeleteSnapshotsAbove(IDisk disk, string directory, long offset)
    {
        foreach (var entry in disk.List(directory))
        {
            if (SegmentNames.TryParse(entry.Name, SegmentNames.ProducerSnapshot, out var at) && at > offset)
            {
                disk.Delete(Path.Join(directory, entry.Name));
            }
        }
    }

    private static void ReplaceFiles(IDisk disk, string directory, Segment[] segments, long baseOffset, long nowMs)
    {
        FaultPoint.Here("start-over.before-create");
        if (segments.Length == 0)
        {
            return;
        }

        // The file is opened again at the end, so that an abandoned restart holds no descriptor.
        CreateSegment(disk, directory, baseOffset, nowMs).Lease.Release();
        FaultPoint.Here("start-over.before-create-is-durable");
        disk.SyncDirectory(directory);

        SealMarker.Remove(segments);

        // Segments are deleted oldest first, so that a crash leaves no gap. The deletions must be durable before the next append, or a
        // power failure could restore the old log and its producers in front of the new records.
        foreach (var segment in segments.Where(segment => segment.BaseOffset != baseOffset))
        {
            FaultPoint.Here("start-over.before-delete");
            Delete(disk, segment);
        }

        FaultPoint.Here("start-over.before-delete-is-durable");
        disk.SyncDirectory(directory);
    }

    private static void Delete(IDisk disk, Segment segment)
    {
        foreach (var suffix in SegmentNames.SegmentSuffixes)
        {
            disk.Delete(segment.GetPath(suffix));
        }

        segment.RollMarker?.Delete(disk);
    }

    /// <summary>
    /// Returns the log end offset and largest timestamp after truncation, by scanning from the last retained index entry.
    /// </summary>
    private static (long LogEnd, long MaxTimestamp, long MaxTimestampOffset) ScanRetained(Segment segment, int position, long offset)
    {
        var kept = segment.Offsets.TruncateAt(position).Last();
        var times = segment.Times.TruncateAfter(Math.Max(0, kept.RelativeOffset)).Last();
        var maxTimestamp = times.TimestampMs;
        var maxTimestampOffset = segment.BaseOffset + times.RelativeOffset;
        Span<byte> buffer = stackalloc byte[4096];
        var scan = segment.Scan(kept.Position, segment.SizeBytes, buffer);
        while (scan.MoveNext(out var batch))
        {
            if (scan.Position >= position)
            {
                return (Math.Min(offset, batch.BaseOffset), maxTimestamp, maxTimestampOffset);
            }

            if (batch.MaxTimestamp > maxTimestamp)
            {
                maxTimestamp = batch.MaxTimestamp;
                maxTimestampOffset = batch.LastOffset;
            }
        }

        return (offset, maxTimestamp, maxTimestampOffset);
    }
}

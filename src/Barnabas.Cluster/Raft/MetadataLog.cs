using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Topics;
using Barnabas.Log;
using Barnabas.Log.Flushing;
using Barnabas.Log.Recovery;
using Barnabas.Log.Retention;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Raft;

/// <summary>The settings of the metadata log and its snapshots.</summary>
/// <param name="SegmentBytes">metadata.log.segment.bytes.</param>
/// <param name="SegmentMs">metadata.log.segment.ms.</param>
/// <param name="SnapshotAfterBytes">metadata.log.max.record.bytes.between.snapshots.</param>
/// <param name="SnapshotAfterMs">metadata.log.max.snapshot.interval.ms; 0 disables time-based snapshots.</param>
/// <param name="RetentionBytes">metadata.max.retention.bytes; -1 for no limit.</param>
/// <param name="RetentionMs">metadata.max.retention.ms; -1 for no limit.</param>
public sealed record MetadataLogConfig(
    int SegmentBytes = 1 << 30,
    long SegmentMs = 604_800_000,
    long SnapshotAfterBytes = 20 << 20,
    long SnapshotAfterMs = 3_600_000,
    long RetentionBytes = 100 << 20,
    long RetentionMs = 604_800_000
);

/// <summary>
/// The <c>__cluster_metadata-0</c> log. A disk failure throws <see cref="IOException"/> and stops the node, unless it is a
/// <see cref="ResourceExhaustedException"/>. Opened by the loading thread, then owned by the metadata loop; its flush and delete jobs run
/// on the metadata I/O thread.
/// </summary>
public sealed class MetadataLog
{
    public const string DirectoryName = "__cluster_metadata-0";

    // The disk space that is preallocated for the log. It holds thousands of changes, so that topics can still be deleted to free space
    // when the disk is full.
    private const int ReserveBytes = 1 << 20;
    private const int ReadBytes = 1 << 20;
    private readonly PartitionLog _log;
    private Queue<(long EndOffset, long Bytes)> _uncommitted = new();

    private MetadataLog(PartitionLog log, long truncatedBytes)
    {
        _log = log;
        TruncatedBytes = truncatedBytes;
        _uncommitted.Enqueue((EndOffset, log.View.SizeBytes));
    }

    /// <summary>The size of the torn tail that was truncated when the log was opened.</summary>
    public long TruncatedBytes { get; }

    /// <summary>The file with the bytes that were truncated after a hole when the log was opened, or null.</summary>
    public string? SavedTailPath { get; private init; }

    /// <summary>The view that other nodes fetch from, which includes uncommitted records. Thread-safe.</summary>
    public LogView View => _log.View;

    /// <summary>The offset of the next record.</summary>
    public long EndOffset => _log.View.LogEndOffset;

    /// <summary>Whether a change was interrupted. The log must then not be flushed or trimmed before <see cref="Rewind"/>.</summary>
    public bool NeedsRewind => _log.IsFailed;

    /// <summary>The first offset that is still in the log.</summary>
    public long StartOffset => _log.View.LogStartOffset;

    /// <summary>The offset below which records are known to be committed. Starts at the latest snapshot's end offset.</summary>
    public long HighWatermark => _log.View.HighWatermark;

    /// <summary>The offset below which the log has been flushed since it was opened, and not truncated since.</summary>
    public long StoredOffset => _log.RecoveryPoint;

    /// <summary>The epoch of the last batch, or -1.</summary>
    public int LastEpoch => _log.LatestEpoch;

    /// <summary>The total size of all segments.</summary>
    public long SizeBytes => _log.View.SizeBytes;

    /// <summary>
    /// The cumulative size of committed batches. The batches present at startup are added all at once, when the last of them commits.
    /// </summary>
    public long CommittedBytes { get; private set; }

    /// <summary>
    /// Opens or creates the log. Its tail is validated batch by batch, as Kafka does after every shutdown. A log that ends before
    /// <paramref name="snapshot"/> is discarded and restarts at the snapshot's end offset. If newer snapshots are corrupt, the log must
    /// contain their records, up to <paramref name="coveredOffset"/>.
    /// </summary>
    /// <exception cref="IOException">The disk failed.</exception>
    /// <exception cref="DamagedMetadataException">Records that no snapshot covers are corrupt or missing.</exception>
    public static MetadataLog Open(
        IDisk disk,
        string directory,
        MetadataLogConfig config,
        SnapshotId snapshot,
        long coveredOffset,
        long nowMs
    )
    {
        var request = new LogOpenRequest
        {
            Disk = disk,
            DirectoryPath = directory,
            Partition = new TopicPartition(TopicNames.ClusterMetadata, 0),
            Config = new LogConfig
            {
                SegmentBytes = config.SegmentBytes,
                SegmentMs = config.SegmentMs,
                MaxMessageBytes = int.MaxValue,
                Cleanup = CleanupPolicy.None,
            },
            NowMs = nowMs,
            LogStartOffset = 0,
            HighWatermark = snapshot.EndOffset,
        };
        var opened = PartitionLog.Open(request);
        string? savedTailPath = null;
        if (FindUnflushedHole(disk, opened, snapshot, coveredOffset) is var (baseOffset, position, committedOffset))
        {
            opened.Log.Abandon();
            savedTailPath = UnflushedTail.Save(disk, directory, baseOffset, position, nowMs);
            opened = PartitionLog.Open(request with { TruncatesAtHole = true, RecoveryPoint = committedOffset });
        }

        var log = opened.Log;
        if (Validate(opened, directory, snapshot, coveredOffset) is { } error)
        {
            log.Abandon();
            throw new DamagedMetadataException(error);
        }

        if (log.LogEndOffset < snapshot.EndOffset)
        {
            log.TruncateFully(snapshot.EndOffset, nowMs);
        }

        return new MetadataLog(log, opened.Report.BytesTruncated) { SavedTailPath = savedTailPath };
    }

    /// <summary>
    /// Reads all batches from <paramref name="fromOffset"/>. Blocks; used at startup and to rebuild images after a truncation.
    /// </summary>
    /// <exception cref="MalformedException">The log has unsupported contents.</exception>
    internal void Read(long fromOffset, IMetadataReader reader)
    {
        var view = _log.View;
        byte[] buffer = [];
        for (var offset = Math.Max(fromOffset, view.LogStartOffset); offset < view.LogEndOffset; )
        {
            var slice = view.Slice(offset, ReadBytes, ReadLimit.LogEnd, minOneBatch: true);
            if (slice.ErrorCode != ErrorCode.None || slice.Bytes.IsEmpty)
            {
                throw new IOException($"the metadata log cannot be read at offset {offset}: {slice.ErrorCode}");
            }

            if (slice.Bytes.Length > buffer.Length)
            {
                buffer = new byte[slice.Bytes.Length];
            }

            var bytesRead = slice.Bytes.Data.Read(buffer.AsSpan(0, slice.Bytes.Length), slice.Bytes.Position);
            slice.Bytes.Release();
            var used = MetadataBatches.Read(buffer.AsSpan(0, bytesRead), offset, reader);
            if (used == 0)
            {
                throw new IOException($"the metadata log cannot be read at offset {offset}");
            }

            offset = NextOffset(buffer.AsSpan(0, used));
        }
    }

    /// <summary>Returns the header of the last batch, or null if the log is empty.</summary>
    public RecordBatchHeader? ReadLastHeader() =>
        _log.View is var view && view.LogEndOffset > view.LogStartOffset
            ? ReadHeader(view.Slice(view.LogEndOffset - 1, 1, ReadLimit.LogEnd, minOneBatch: true).Bytes)
            : null;

    /// <summary>Appends complete batches unchanged, with their own offsets and epochs.</summary>
    /// <exception cref="MalformedException">The batches are corrupt or do not continue the log. Nothing was appended.</exception>
    /// <exception cref="ResourceExhaustedException">Nothing was appended. See <see cref="NeedsRewind"/>.</exception>
    public unsafe void Append(ReadOnlySpan<byte> batches, long nowMs)
    {
        Rewind();
        fixed (byte* bytes = batches)
        {
            var error = IsContiguous(batches, EndOffset)
                ? _log.AppendVerbatim(new BytePiece(bytes, batches.Length), nowMs).ErrorCode
                : ErrorCode.CorruptMessage;
            if (error == ErrorCode.CorruptMessage)
            {
                throw new MalformedException($"batches do not continue the metadata log at offset {EndOffset}");
            }

            Check.That(error == ErrorCode.None);
            try
            {
                _log.WriteStaged();
            }
            catch (ResourceExhaustedException)
            {
                Rewind();
                throw;
            }
        }

        _log.Publish(HighWatermark);
        _uncommitted.Enqueue((EndOffset, batches.Length));
        Reserve();
    }

    /// <summary>
    /// Returns the length of the prefix of fetched <paramref name="bytes"/> that consists of complete, valid batches that continue this
    /// log.
    /// </summary>
    public int CountContinuing(ReadOnlySpan<byte> bytes)
    {
        var position = 0;
        var offset = EndOffset;
        while (
            RecordBatchHeader.TryRead(bytes[position..], out var header)
            && header.SizeBytes <= bytes.Length - position
            && header.BaseOffset == offset
            && header.LastOffsetDelta >= 0
            && header.Crc == BatchStamp.ComputeCrc(bytes.Slice(position, (int)header.SizeBytes))
        )
        {
            position += (int)header.SizeBytes;
            offset = header.NextOffset;
        }

        return position;
    }

    /// <summary>
    /// Returns the offset at which this log diverges from the leader's, given that the leader's <paramref name="epoch"/> ends at
    /// <paramref name="endOffset"/>.
    /// </summary>
    public long FindDivergence(int epoch, long endOffset)
    {
        var local = _log.View.Epochs.GetEndOffset(epoch, EndOffset);
        return local.StartOffset < 0 ? Math.Min(endOffset, EndOffset)
            : local.Epoch == epoch ? Math.Min(local.StartOffset, endOffset)
            : local.StartOffset;
    }

    /// <summary>Truncates uncommitted records that diverge from the leader's log. Blocks, and may be repeated.</summary>
    public void TruncateTo(long offset)
    {
        Rewind();
        _log.TruncateTo(offset);

        // One entry can cover several batches, some of which survive the truncation, so every entry keeps its full size.
        _uncommitted = new(_uncommitted.Select(batch => batch with { EndOffset = Math.Min(batch.EndOffset, EndOffset) }));
    }

    /// <summary>Discards the log and restarts it at a snapshot's end offset. Blocks, and may be repeated.</summary>
    public void ResetTo(long offset, long nowMs)
    {
        Rewind();
        _log.TruncateFully(offset, nowMs);
        _uncommitted.Clear();
    }

    /// <summary>
    /// Returns a job that flushes everything appended so far. Run it off the loop, then call <see cref="CompleteFlush"/>.
    /// </summary>
    public FlushJob BeginFlush() => _log.BeginFlush(includeActive: true);

    /// <summary>Advances <see cref="StoredOffset"/> after a successful flush, unless its records were truncated in between.</summary>
    public void CompleteFlush(FlushJob job) => _log.CompleteFlush(job);

    /// <summary>Advances the high watermark.</summary>
    public void Commit(long highWatermark)
    {
        _log.Publish(highWatermark);
        while (_uncommitted.TryPeek(out var batch) && batch.EndOffset <= highWatermark)
        {
            CommittedBytes += _uncommitted.Dequeue().Bytes;
        }
    }

    /// <summary>
    /// Removes the segments below a snapshot. Returns the job that deletes their files off the loop, or null if there are none.
    /// </summary>
    public DeleteJob? DeleteBefore(long offset, long nowMs)
    {
        var advanced = _log.AdvanceLogStart(Math.Min(offset, _log.View.HighWatermark));
        Check.That(advanced == ErrorCode.None);
        var plan = RetentionPlan.Create(_log.View, _log.Config, nowMs);
        return plan is null ? null : _log.Delete(plan, nowMs);
    }

    /// <summary>
    /// Returns where the first damage begins if an incomplete write explains it. That requires a stored committed offset below which the
    /// log is intact. Any other damage may be in committed records.
    /// </summary>
    private static (long BaseOffset, int Position, long CommittedOffset)? FindUnflushedHole(
        IDisk disk,
        OpenedLog opened,
        SnapshotId snapshot,
        long coveredOffset
    )
    {
        var (view, directory) = (opened.Log.View, opened.Log.DirectoryPath);
        if (view.LogStartOffset > snapshot.EndOffset || Validate(opened, directory, snapshot, coveredOffset) is null)
        {
            return null;
        }

        var stored = new CommittedOffsetFile(disk, directory).Load(new MetadataLog(opened.Log, 0));
        var committed = Math.Max(stored, coveredOffset);
        var range = opened.Report.CorruptRanges.FirstOrDefault(each => each.NextOffset > snapshot.EndOffset);
        var gapEnd = FindGapEnds(view, snapshot).FirstOrDefault(long.MaxValue);
        if (stored == 0 || committed > view.LogEndOffset || (range is null && gapEnd == long.MaxValue))
        {
            return null;
        }

        if (range?.FirstOffset < gapEnd)
        {
            return range.FirstOffset >= committed && UnflushedTail.IsUnwritten(disk, directory, range)
                ? (range.SegmentBaseOffset, range.Position, committed)
                : null;
        }

        return gapEnd > committed && (committed == snapshot.EndOffset || Has(view, committed - 1)) ? (gapEnd, 0, committed) : null;
    }

    // Returns the base offsets of the segments whose predecessor ends too early.
    private static IEnumerable<long> FindGapEnds(LogView view, SnapshotId snapshot) =>
        view.ListSealedSegments().Select(each => each.EndOffset).Where(end => end > snapshot.EndOffset && !Has(view, end - 1));

    /// <summary>Returns why the log is unusable, or null.</summary>
    private static string? Validate(OpenedLog opened, string directory, SnapshotId snapshot, long coveredOffset)
    {
        foreach (var corruption in opened.Report.CorruptRanges.Where(corruption => corruption.NextOffset > snapshot.EndOffset))
        {
            return $"{directory} is corrupt in the middle of the log: {corruption}";
        }

        var view = opened.Log.View;
        if (coveredOffset > snapshot.EndOffset && (view.LogStartOffset > snapshot.EndOffset || view.LogEndOffset < coveredOffset))
        {
            return $"{directory} has a corrupt metadata snapshot up to offset {coveredOffset}, and older snapshots and the log do not "
                + "cover its records";
        }

        var gapEnds = FindGapEnds(view, snapshot);
        return gapEnds.Prepend(view.LogStartOffset).FirstOrDefault(end => end > snapshot.EndOffset, -1) is >= 0 and var gapEnd
            ? $"{directory} lacks records before offset {gapEnd}, because a segment or a snapshot was deleted or shortened"
            : null;
    }

    private static bool Has(LogView view, long offset)
    {
        var slice = view.Slice(offset, 1, ReadLimit.LogEnd, minOneBatch: true);
        return ReadHeader(slice.Bytes)?.BaseOffset <= offset;
    }

    private static RecordBatchHeader? ReadHeader(FileSlice batch)
    {
        try
        {
            Span<byte> bytes = stackalloc byte[RecordBatchHeader.HeaderBytes];
            return !batch.IsEmpty && RecordBatchHeader.TryRead(bytes[..batch.Data.Read(bytes, batch.Position)], out var header)
                ? header
                : null;
        }
        finally
        {
            batch.Release();
        }
    }

    /// <summary>Removes the remains of a failed append, or completes a failed truncation, if there is one. Blocks.</summary>
    /// <exception cref="ResourceExhaustedException">The call must be repeated.</exception>
    public void Rewind()
    {
        if (NeedsRewind)
        {
            _log.Rewind();
        }
    }

    /// <summary>Flushes and closes the log. Blocks.</summary>
    public void Close() => _log.Close();

    /// <summary>Releases the files without flushing, after a failure.</summary>
    public void Abandon() => _log.Abandon();

    private void Reserve()
    {
        try
        {
            _log.ReserveAhead(ReserveBytes);
        }
        catch (ResourceExhaustedException)
        {
            // Appends continue in the space that is already reserved, and the next append tries to extend the reserve again.
        }
    }

    private static bool IsContiguous(ReadOnlySpan<byte> batches, long offset)
    {
        for (var position = 0; position < batches.Length; )
        {
            if (
                !RecordBatchHeader.TryRead(batches[position..], out var header)
                || header.BaseOffset != offset
                || header.LastOffsetDelta < 0
            )
            {
                return false;
            }

            offset = header.NextOffset;
            position = (int)Math.Min(batches.Length, position + header.SizeBytes);
        }

        return true;
    }

    private static long NextOffset(ReadOnlySpan<byte> batches)
    {
        var next = 0L;
        for (
            var position = 0;
            position < batches.Length && RecordBatchHeader.TryRead(batches[position..], out var header);
            position += (int)header.SizeBytes
        )
        {
            next = header.NextOffset;
        }

        return next;
    }
}

using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Controller;
using Barnabas.Log;
using Barnabas.Log.Flushing;
using Barnabas.Log.Recovery;
using Barnabas.Log.Retention;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Raft;

/// <summary>How the metadata log and its snapshots are kept: Kafka's keys of the same names.</summary>
/// <param name="SegmentBytes">metadata.log.segment.bytes.</param>
/// <param name="SegmentMs">metadata.log.segment.ms.</param>
/// <param name="SnapshotAfterBytes">metadata.log.max.record.bytes.between.snapshots.</param>
/// <param name="SnapshotAfterMs">metadata.log.max.snapshot.interval.ms; 0 for never by time.</param>
/// <param name="RetentionBytes">metadata.max.retention.bytes; -1 for no limit.</param>
/// <param name="RetentionMs">metadata.max.retention.ms; -1 for no limit.</param>
public sealed record MetadataLogConfig(
    int SegmentBytes = 1 << 30,
    long SegmentMs = 604_800_000,
    long SnapshotAfterBytes = 20 << 20,
    long SnapshotAfterMs = 3_600_000,
    long RetentionBytes = 100 << 20,
    long RetentionMs = 604_800_000);

/// <summary>
/// The log <c>__cluster_metadata-0</c>. Opened by whoever loads it, then owned by the metadata loop; the flush and delete jobs that it
/// hands out run on the thread beside that loop. A disk that fails throws <see cref="IOException"/>: the node stops then, unless it is a
/// <see cref="ShortageException"/>.
/// </summary>
public sealed class MetadataLog
{
    /// <summary>The name of the log's directory.</summary>
    public const string DirectoryName = "__cluster_metadata-0";

    // Enough for thousands of changes: topics can be deleted, and so make room, when the disk is full.
    private const int ReserveBytes = 1 << 20;
    private const int ReadBytes = 1 << 20;
    private readonly PartitionLog _log;
    private Queue<(long EndOffset, long Bytes)> _uncommitted = new();

    private MetadataLog(PartitionLog log, long bytesCut)
    {
        _log = log;
        BytesCut = bytesCut;
        _uncommitted.Enqueue((EndOffset, log.View.SizeBytes));
    }

    /// <summary>Bytes of a torn tail that were cut when the log was opened.</summary>
    public long BytesCut { get; }

    /// <summary>What other nodes are given of the log: all that is written. Any thread.</summary>
    public LogView View => _log.View;

    /// <summary>The offset of the next record.</summary>
    public long EndOffset => _log.LogEndOffset;

    /// <summary>The first offset that is still in the log.</summary>
    public long StartOffset => _log.View.LogStartOffset;

    /// <summary>Everything below is committed, as far as this node knows: when it is opened, what its newest snapshot covers.</summary>
    public long HighWatermark => _log.View.HighWatermark;

    /// <summary>Everything below was synced since the log was opened, and was not cut since.</summary>
    public long StoredOffset => _log.RecoveryPoint;

    /// <summary>Epoch of the last batch, or -1.</summary>
    public int LastEpoch => _log.LatestEpoch;

    /// <summary>Bytes of all segments.</summary>
    public long SizeBytes => _log.View.SizeBytes;

    /// <summary>
    /// Bytes of all batches that were seen to be committed: it only grows. Those that were there when it was opened count together, with the
    /// last of them.
    /// </summary>
    public long CommittedBytes { get; private set; }

    /// <summary>
    /// Opens or makes the log. Its end is checked batch by batch, as Kafka does after every stop, clean or not. A log that ends before
    /// <paramref name="snapshot"/> begins again behind it. Where newer snapshots are damaged it has to cover what they did, from that
    /// snapshot to <paramref name="coveredOffset"/>.
    /// </summary>
    /// <exception cref="IOException">The disk failed, or bytes that no snapshot covers are rotten or missing.</exception>
    public static MetadataLog Open(
        IDisk disk, string directory, MetadataLogConfig config, SnapshotId snapshot, long coveredOffset, long nowMs)
    {
        var opened = PartitionLog.Open(new LogOpenRequest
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
        });
        var log = opened.Log;
        if (Fault(opened, directory, snapshot, coveredOffset) is { } fault)
        {
            log.Abandon();
            throw new IOException(fault);
        }

        if (log.LogEndOffset < snapshot.EndOffset)
        {
            log.TruncateFully(snapshot.EndOffset, nowMs);
        }

        return new MetadataLog(log, opened.Report.BytesCut);
    }

    /// <summary>Reads all batches from <paramref name="fromOffset"/> on. Blocks: while loading, and where a cut took images back.</summary>
    /// <exception cref="MalformedException">The log says what this program does not understand.</exception>
    internal void Read(long fromOffset, IMetadataReader reader)
    {
        var view = _log.View;
        byte[] buffer = [];
        for (var offset = Math.Max(fromOffset, view.LogStartOffset); offset < view.LogEndOffset;)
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

            var there = slice.Bytes.Data.Read(buffer.AsSpan(0, slice.Bytes.Length), slice.Bytes.Position);
            slice.Bytes.Release();
            var used = MetadataBatches.Read(buffer.AsSpan(0, there), offset, reader);
            if (used == 0)
            {
                throw new IOException($"the metadata log cannot be read at offset {offset}");
            }

            offset = NextOffset(buffer.AsSpan(0, used));
        }
    }

    /// <summary>The header of the last batch; null if the log has none.</summary>
    public RecordBatchHeader? ReadLastHeader()
    {
        var view = _log.View;
        if (view.LogEndOffset <= view.LogStartOffset
            || view.Slice(view.LogEndOffset - 1, 1, ReadLimit.LogEnd, minOneBatch: true).Bytes is not { IsEmpty: false } batch)
        {
            return null;
        }

        try
        {
            Span<byte> bytes = stackalloc byte[RecordBatchHeader.HeaderBytes];
            return RecordBatchHeader.TryRead(bytes[..batch.Data.Read(bytes, batch.Position)], out var header) ? header : null;
        }
        finally
        {
            batch.Release();
        }
    }

    /// <summary>Appends whole batches as they are, with their own offsets and epochs: this node's as the leader, or its leader's.</summary>
    /// <exception cref="MalformedException">They are rotten, or do not continue the log: nothing was appended.</exception>
    /// <exception cref="ShortageException">There is no room: the log is as it was before, and may be appended to again.</exception>
    public unsafe void Append(ReadOnlySpan<byte> batches, long nowMs)
    {
        fixed (byte* bytes = batches)
        {
            var error = Continue(batches, EndOffset)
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
            catch (ShortageException)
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
    /// How many of <paramref name="bytes"/>, which came from another node, are whole and sound batches that continue this log.
    /// </summary>
    public int CountContinuing(ReadOnlySpan<byte> bytes)
    {
        var (at, offset) = (0, EndOffset);
        while (RecordBatchHeader.TryRead(bytes[at..], out var header) && header.SizeBytes <= bytes.Length - at
            && header.BaseOffset == offset && header.LastOffsetDelta >= 0
            && header.Crc == BatchStamp.ComputeCrc(bytes.Slice(at, (int)header.SizeBytes)))
        {
            at += (int)header.SizeBytes;
            offset = header.NextOffset;
        }

        return at;
    }

    /// <summary>
    /// Where this log is still the leader's, which says that <paramref name="epoch"/> ended at <paramref name="endOffset"/> and that it has
    /// nothing newer of what this log may have.
    /// </summary>
    public long DivergesAt(int epoch, long endOffset)
    {
        var own = _log.View.Epochs.EndOffsetFor(epoch, EndOffset);
        return own.StartOffset < 0 ? Math.Min(endOffset, EndOffset) : own.Epoch == epoch ? Math.Min(own.StartOffset, endOffset) : own.StartOffset;
    }

    /// <summary>Cuts off what lies behind an offset, which no other node has or ever will. Blocks.</summary>
    public void TruncateTo(long offset)
    {
        _log.TruncateTo(offset);

        // Of batches that are counted together some may be left, so all of them go on to count.
        _uncommitted = new(_uncommitted.Select(batch => batch with { EndOffset = Math.Min(batch.EndOffset, EndOffset) }));
    }

    /// <summary>Drops everything and goes on behind a snapshot that ends there. Blocks.</summary>
    public void StartOver(long offset, long nowMs)
    {
        _log.TruncateFully(offset, nowMs);
        _uncommitted.Clear();
    }

    /// <summary>What makes everything appended so far durable; run it beside the loop, then <see cref="CompleteFlush"/>.</summary>
    public FlushJob BeginFlush() => _log.BeginFlush(includeActive: true);

    /// <summary>The job ran without a fault: <see cref="StoredOffset"/> moves, unless the log was cut meanwhile.</summary>
    public void CompleteFlush(FlushJob job) => _log.CompleteFlush(job);

    /// <summary>Everything below is committed, and may be read by other nodes.</summary>
    public void Commit(long highWatermark)
    {
        _log.Publish(highWatermark);
        while (_uncommitted.TryPeek(out var batch) && batch.EndOffset <= highWatermark)
        {
            CommittedBytes += _uncommitted.Dequeue().Bytes;
        }
    }

    /// <summary>
    /// Takes out the segments that lie below a snapshot. The job removes their files and runs beside the loop; null when there is nothing
    /// to remove.
    /// </summary>
    public DeleteJob? DeleteBefore(long offset, long nowMs)
    {
        var advanced = _log.AdvanceLogStart(Math.Min(offset, _log.View.HighWatermark));
        Check.That(advanced == ErrorCode.None);
        var plan = RetentionPlan.Make(_log.View, _log.Config, nowMs);
        return plan is null ? null : _log.Delete(plan, nowMs);
    }

    /// <summary>Why the log cannot be used, in a sentence for the operator; null when it can.</summary>
    private static string? Fault(OpenedLog opened, string directory, SnapshotId snapshot, long coveredOffset)
    {
        foreach (var damage in opened.Report.Damages.Where(damage => damage.NextOffset > snapshot.EndOffset))
        {
            return $"{directory} is rotten in its middle: {damage}; restore the directory from a copy";
        }

        var view = opened.Log.View;
        return coveredOffset > snapshot.EndOffset && (view.LogStartOffset > snapshot.EndOffset || view.LogEndOffset < coveredOffset)
            ? $"{directory} has a damaged snapshot of the metadata up to offset {coveredOffset}, and older ones and the log do not cover "
                + "what was in it; restore the directory from a copy"
            : null;
    }

    /// <summary>Closes the log whole. Blocks.</summary>
    public void Close() => _log.Close();

    /// <summary>Lets go of the files as they are, after a fault.</summary>
    public void Abandon() => _log.Abandon();

    private void Reserve()
    {
        try
        {
            _log.ReserveAhead(ReserveBytes);
        }
        catch (ShortageException)
        {
            // What is left of it is used up; the next change asks again.
        }
    }

    // What cannot be taken back would be read at the next start: nothing more may follow it.
    private void Rewind()
    {
        try
        {
            _log.Rewind();
        }
        catch (ShortageException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private static bool Continue(ReadOnlySpan<byte> batches, long offset)
    {
        for (var at = 0; at < batches.Length;)
        {
            if (!RecordBatchHeader.TryRead(batches[at..], out var header) || header.BaseOffset != offset || header.LastOffsetDelta < 0)
            {
                return false;
            }

            offset = header.NextOffset;
            at = (int)Math.Min(batches.Length, at + header.SizeBytes);
        }

        return true;
    }

    private static long NextOffset(ReadOnlySpan<byte> batches)
    {
        var next = 0L;
        for (var at = 0; at < batches.Length && RecordBatchHeader.TryRead(batches[at..], out var header); at += (int)header.SizeBytes)
        {
            next = header.NextOffset;
        }

        return next;
    }
}

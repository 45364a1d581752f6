using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Log.Batches;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Log.Lookups;

/// <summary>A record's offset, timestamp and leader epoch. Unknown values are -1.</summary>
public readonly record struct TimestampedOffset(long Offset, long TimestampMs, int LeaderEpoch);

/// <summary>The first data record that a consumer has not read.</summary>
/// <param name="Offset">The record's offset. If there is no record, the offset before which there is none.</param>
/// <param name="Exists">Whether there is such a record.</param>
/// <param name="TimestampMs">The write time of the record's batch, or -1 if it has none.</param>
public readonly record struct UnreadRecord(long Offset, bool Exists, long TimestampMs)
{
    /// <summary>Returns the result for a consumer that has read all data records before an offset.</summary>
    public static UnreadRecord NoneBefore(long offset) => new(offset, Exists: false, -1);
}

/// <summary>
/// Offset lookups in the local segments of a view. They may read and decompress batches, so run them on a background thread. Stateless.
/// Disk failures and corrupt segments throw <see cref="IOException"/>.
/// </summary>
public static class LogLookup
{
    private const int ScanBytes = 4096;
    private const int MaxSkippedBatches = 100_000;

    /// <summary>Returns the log start offset, and its epoch if known.</summary>
    public static TimestampedOffset Earliest(LogView view) => new(view.LogStartOffset, -1, view.Epochs.GetEpochAt(view.LogStartOffset));

    /// <summary>Returns the local log start offset, and its epoch if known.</summary>
    public static TimestampedOffset EarliestLocal(LogView view) =>
        new(view.LocalLogStartOffset, -1, view.Epochs.GetEpochAt(view.LocalLogStartOffset));

    /// <summary>Returns the offset after the last record that a reader may see.</summary>
    public static TimestampedOffset Latest(LogView view, ReadLimit limit) => new(view.GetOffset(limit), -1, view.Epochs.Latest);

    /// <summary>
    /// Returns the first record at or after the log start offset with this timestamp or a later one, or null. As in Kafka, only the first
    /// segment that contains such a timestamp is searched, even if its matching records are all below the log start offset.
    /// </summary>
    public static TimestampedOffset? ByTimestamp(LogView view, long timestampMs)
    {
        for (var index = 0; index < view.Segments.Length; index++)
        {
            if (view.Segments[index].RetentionTimestampMs >= timestampMs)
            {
                return SearchSegment(view, index, new TimestampQuery(timestampMs, view.LocalLogStartOffset, IsExact: false));
            }
        }

        return null;
    }

    /// <summary>
    /// Returns the first record with the largest timestamp, or null if the log is empty. As in Kafka, this includes records below the log
    /// start offset.
    /// </summary>
    public static TimestampedOffset? MaxTimestamp(LogView view)
    {
        var best = 0;
        for (var index = 1; index < view.Segments.Length; index++)
        {
            if (view.Segments[index].MaxTimestampMs > view.Segments[best].MaxTimestampMs)
            {
                best = index;
            }
        }

        var found = FindExactTimestamp(view, best, view.Segments[best].MaxTimestampMs);
        return found is null && best == view.Segments.Length - 1 ? FindMaxTimestampInView(view) : found;
    }

    /// <summary>
    /// Returns the first data record from an offset up to the high watermark, skipping transaction markers and aborted records. Returns
    /// null if a segment was deleted meanwhile, or after skipping 100,000 batches.
    /// </summary>
    public static UnreadRecord? FindUnread(LogView view, long offset)
    {
        offset = Math.Max(offset, view.LocalLogStartOffset);
        var budget = MaxSkippedBatches;
        for (var index = view.FindSegmentIndex(offset); offset < view.HighWatermark && index < view.Segments.Length; index++)
        {
            var segment = view.Segments[index];
            if (!segment.Lease.TryRetain())
            {
                return null;
            }

            try
            {
                if (FindFirstDataBatch(view, index, offset, ref budget) is { } batch)
                {
                    var written = batch.Magic == RecordBatchHeader.MagicV2 ? GetWriteTime(batch.Header) : batch.MaxTimestamp;
                    return batch.BaseOffset < view.HighWatermark
                        ? new UnreadRecord(Math.Max(offset, batch.BaseOffset), Exists: true, written)
                        : UnreadRecord.NoneBefore(view.HighWatermark);
                }
            }
            finally
            {
                segment.Lease.Release();
            }
        }

        return budget < 0 ? null : UnreadRecord.NoneBefore(view.HighWatermark);
    }

    /// <summary>
    /// Returns the time at which a batch's first record was written. With a delete horizon or LogAppendTime, the base timestamp is not that
    /// time, so the maximum timestamp is returned instead.
    /// </summary>
    public static long GetWriteTime(in RecordBatchHeader header) =>
        !header.HasDeleteHorizon && header.TimestampType == TimestampType.CreateTime ? header.BaseTimestamp : header.MaxTimestamp;

    private static StoredBatch? FindFirstDataBatch(LogView view, int index, long offset, ref int budget)
    {
        var segment = view.Segments[index];
        var end = view.GetEndPosition(index);
        Span<byte> buffer = stackalloc byte[ScanBytes];
        var scan = segment.Scan(segment.FindReadPosition(offset, end), end, buffer);
        while (--budget >= 0 && scan.MoveNext(out var batch))
        {
            if (batch.LastOffset >= offset && (batch.Magic != RecordBatchHeader.MagicV2 || HasData(view, batch.Header)))
            {
                return batch;
            }
        }

        segment.ThrowIfInvalid(scan);
        return null;
    }

    private static bool HasData(LogView view, RecordBatchHeader header) =>
        !header.IsControl
        && header.RecordCount > 0
        && !(
            header.IsTransactional
            && view.GetAbortedTransactions(header.BaseOffset, header.NextOffset)
                .Any(aborted =>
                    aborted.ProducerId == header.ProducerId
                    && aborted.FirstOffset <= header.BaseOffset
                    && header.BaseOffset < aborted.LastOffset
                )
        );

    // The active segment has grown past the view, so the view's largest timestamp must be found by scanning its batches.
    private static TimestampedOffset? FindMaxTimestampInView(LogView view)
    {
        var active = view.Segments.Length - 1;
        var best = active;
        var max = ScanMaxTimestamp(view.Segments[active], view.GetEndPosition(active));

        // The search runs backward, so that the earliest segment wins a tie.
        for (var index = active - 1; index >= 0; index--)
        {
            if (view.Segments[index].MaxTimestampMs >= max)
            {
                best = index;
                max = view.Segments[index].MaxTimestampMs;
            }
        }

        return FindExactTimestamp(view, best, max);
    }

    private static long ScanMaxTimestamp(Segment segment, int end)
    {
        var max = long.MinValue;
        if (!segment.Lease.TryRetain())
        {
            return max;
        }

        try
        {
            Span<byte> buffer = stackalloc byte[ScanBytes];
            var scan = segment.Scan(0, end, buffer);
            while (scan.MoveNext(out var batch))
            {
                max = Math.Max(max, batch.MaxTimestamp);
            }
        }
        finally
        {
            segment.Lease.Release();
        }

        return max;
    }

    private static TimestampedOffset? FindExactTimestamp(LogView view, int index, long maxTimestampMs) =>
        SearchSegment(view, index, new TimestampQuery(maxTimestampMs, FromOffset: 0, IsExact: true));

    private static TimestampedOffset? SearchSegment(LogView view, int index, in TimestampQuery query)
    {
        var segment = view.Segments[index];
        if (!segment.Lease.TryRetain())
        {
            return null; // The segment was deleted after the view was published.
        }

        try
        {
            return ScanSegment(view, index, query);
        }
        finally
        {
            segment.Lease.Release();
        }
    }

    private static TimestampedOffset? ScanSegment(LogView view, int index, in TimestampQuery query)
    {
        var segment = view.Segments[index];
        var end = view.GetEndPosition(index);
        var from = segment.BaseOffset + segment.Times.Floor(query.TimestampMs).RelativeOffset;
        Span<byte> buffer = stackalloc byte[ScanBytes];
        var scan = segment.Scan(segment.FindReadPosition(from, end), end, buffer);
        while (scan.MoveNext(out var batch))
        {
            if (query.MayMatch(batch) && SearchBatch(segment, scan.Position, batch, query) is { } found)
            {
                return found;
            }
        }

        segment.ThrowIfInvalid(scan);
        return null;
    }

    private static TimestampedOffset? SearchBatch(Segment segment, int position, in StoredBatch batch, in TimestampQuery query)
    {
        if (batch.Magic != RecordBatchHeader.MagicV2)
        {
            return new TimestampedOffset(batch.LastOffset, batch.MaxTimestamp, -1);
        }

        if (batch.Header.TimestampType == TimestampType.LogAppendTime && batch.BaseOffset >= query.FromOffset)
        {
            return new TimestampedOffset(batch.BaseOffset, batch.MaxTimestamp, batch.LeaderEpoch);
        }

        var bytes = new byte[batch.SizeBytes];
        new FileSlice(segment.Lease, position, bytes.Length).ReadExactly(bytes);
        return SearchRecords(batch, bytes, query.TimestampMs, query.FromOffset);
    }

    /// <summary>Returns the first record of a batch that is at or after both a timestamp and an offset, or null.</summary>
    internal static TimestampedOffset? SearchRecords(in StoredBatch batch, ReadOnlySpan<byte> bytes, long timestampMs, long fromOffset)
    {
        try
        {
            return FindFirstRecord(batch, bytes[RecordBatchHeader.HeaderBytes..], new(timestampMs, fromOffset, IsExact: false));
        }
        catch (MalformedException)
        {
            return null; // The client wrote malformed records under a valid header, so none of them can match.
        }
    }

    private static TimestampedOffset? FindFirstRecord(in StoredBatch batch, ReadOnlySpan<byte> body, in TimestampQuery query)
    {
        using var decompressed = new ByteWriter();
        var codec = batch.Header.Compression;
        if (codec != CompressionType.None && StoredRecords.Decompress(batch.Header, body, decompressed) != ErrorCode.None)
        {
            return null;
        }

        var isAppendTime = batch.Header.TimestampType == TimestampType.LogAppendTime;
        var reader = new RecordReader(codec == CompressionType.None ? body : decompressed.Written, batch.Header.RecordCount);
        while (reader.TryRead(out var record))
        {
            var offset = batch.BaseOffset + record.OffsetDelta;
            var timestamp = isAppendTime ? batch.MaxTimestamp : batch.Header.BaseTimestamp + record.TimestampDelta;
            if (timestamp >= query.TimestampMs && offset >= query.FromOffset)
            {
                return new TimestampedOffset(offset, timestamp, batch.LeaderEpoch);
            }
        }

        return null;
    }

    /// <summary>
    /// Matches records at or after <c>FromOffset</c>. With <c>IsExact</c>, the timestamp must equal <c>TimestampMs</c>; otherwise it may
    /// also be later.
    /// </summary>
    private readonly record struct TimestampQuery(long TimestampMs, long FromOffset, bool IsExact)
    {
        public bool MayMatch(in StoredBatch batch) =>
            batch.LastOffset >= FromOffset && (IsExact ? batch.MaxTimestamp == TimestampMs : batch.MaxTimestamp >= TimestampMs);
    }
}

using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Epochs;
using Barnabas.Log.Indexes;
using Barnabas.Log.Segments;
using Barnabas.Log.Tiering;

namespace Barnabas.Log;

/// <summary>
/// A snapshot of a log that any thread may read. Immutable. The log's owner publishes it after writing the bytes that it covers.
/// Truncation may rewrite offsets at or above a view's end; the bytes below it never change. Two views of a log are equal if they come
/// from the same publication.
/// </summary>
public readonly struct LogView : IEquatable<LogView>
{
    // Positions in the active segment. -1 means that the position must be looked up.
    private readonly int _endPosition,
        _highWatermarkPosition,
        _lastStablePosition;

    internal LogView(LogLayout layout, in LogOffsets offsets, in LogPositions positions)
    {
        Layout = layout;
        LogEndOffset = offsets.LogEnd;
        HighWatermark = offsets.HighWatermark;
        LastStableOffset = offsets.LastStable;
        _endPosition = positions.End;
        _highWatermarkPosition = positions.HighWatermark;
        _lastStablePosition = positions.LastStable;
    }

    /// <summary>The number of the publication, which wraps around.</summary>
    internal int Number { get; init; }

    /// <summary>The part that consecutive views share.</summary>
    internal LogLayout Layout { get; init; }

    /// <summary>Whether this is the final view of a closed or abandoned log. Reads return KAFKA_STORAGE_ERROR.</summary>
    public bool IsClosed => Layout.IsClosed;

    /// <summary>Identifies the truncations that precede this view, and shows whether another has begun.</summary>
    public LogGeneration Generation => Layout.Generation;

    /// <summary>The segments in offset order. The last is the active segment.</summary>
    internal Segment[] Segments => Layout.Segments;

    /// <summary>The base offset of the first segment, which can be below or above <see cref="LogStartOffset"/>.</summary>
    public long FirstSegmentOffset => Segments[0].BaseOffset;

    /// <summary>The base offset of the active segment.</summary>
    public long ActiveSegmentOffset => Segments[^1].BaseOffset;

    /// <summary>The first offset that may be read, wherever its record is stored. Clients and followers see this offset.</summary>
    public long LogStartOffset => Layout.LogStartOffset;

    /// <summary>
    /// The first offset that the segments of this view cover. From here on, an offset without a record has none anywhere. It equals
    /// <see cref="LogStartOffset"/> unless earlier records are stored remotely.
    /// </summary>
    public long LocalLogStartOffset => Layout.IsTiered ? Math.Max(LogStartOffset, FirstSegmentOffset) : LogStartOffset;

    /// <summary>Whether some records of the log exist only in tiered storage.</summary>
    public bool HasRemotePrefix => Layout.IsTiered && LogStartOffset < FirstSegmentOffset;

    /// <summary>Whether the log has <see cref="PartitionLog.Missing"/> records.</summary>
    public bool HasMissingRecords => Array.Exists(Segments, segment => segment.MissingBefore is not null);

    /// <summary>The offset of the next record.</summary>
    public long LogEndOffset { get; }

    /// <summary>The first offset that is not yet replicated to the whole ISR. At most the log end offset.</summary>
    public long HighWatermark { get; }

    /// <summary>The first offset of an undecided transaction, or the high watermark if that is lower.</summary>
    public long LastStableOffset { get; }

    /// <summary>
    /// The offset at which compaction resumes, or -1 if unknown. No key appears twice below this offset. The offset can be outside the
    /// log's range.
    /// </summary>
    public long FirstDirtyOffset => Layout.FirstDirtyOffset;

    /// <summary>The leader epoch history.</summary>
    public LeaderEpochs Epochs => Layout.Epochs;

    /// <summary>The total size of all segments.</summary>
    public long SizeBytes
    {
        get
        {
            var bytes = (long)_endPosition;
            foreach (var segment in Segments.AsSpan(0, Segments.Length - 1))
            {
                bytes += segment.SizeBytes;
            }

            return bytes;
        }
    }

    /// <summary>Returns the offsets and sizes of all segments but the active one, in order. The end offsets are exclusive.</summary>
    public (long BaseOffset, long EndOffset, int SizeBytes)[] ListSealedSegments() =>
        [.. Segments.Zip(Segments.Skip(1), (segment, next) => (segment.BaseOffset, next.BaseOffset, segment.SizeBytes))];

    /// <summary>Returns the end offset of the last sealed segment that has no timestamp after the given one, or 0.</summary>
    /// <exception cref="IOException">A time index, which is loaded on its first use after a restart, cannot be read.</exception>
    public long FindSealedEndOffset(long maxTimestampMs)
    {
        for (var index = Segments.Length - 2; index >= 0; index--)
        {
            if (Segments[index].MaxTimestampMs <= maxTimestampMs)
            {
                return GetNextOffset(index);
            }
        }

        return 0;
    }

    /// <summary>
    /// Returns whether the high watermark has reached the start of the given leader epoch. Until then, the high watermark can be lower than
    /// the one that a previous leader reported. Also returns false for a view from an earlier epoch.
    /// </summary>
    public bool HasHighWatermarkInEpoch(int leaderEpoch) =>
        Epochs.Latest >= leaderEpoch && (Epochs.Latest < 0 || Epochs.Entries[^1].StartOffset <= HighWatermark);

    /// <summary>
    /// Returns whether this view still has every segment of an earlier view, so that none was deleted, compacted or truncated in between.
    /// In that case, a record that was not found in the earlier view was not in the log.
    /// </summary>
    public bool ContainsAllSegments(LogView earlier) =>
        Segments.Length >= earlier.Segments.Length && Segments.AsSpan(0, earlier.Segments.Length).SequenceEqual(earlier.Segments);

    /// <summary>Returns whether an offset is between the log start offset and the log end offset, both inclusive.</summary>
    public bool IsInRange(long offset) => offset >= LogStartOffset && offset <= LogEndOffset;

    public long GetOffset(ReadLimit limit) =>
        limit switch
        {
            ReadLimit.LogEnd => LogEndOffset,
            ReadLimit.HighWatermark => HighWatermark,
            _ => LastStableOffset,
        };

    /// <summary>
    /// Returns as many complete batches as fit in <paramref name="maxBytes"/>, starting with the batch that contains
    /// <paramref name="fetchOffset"/>. To avoid a file read, the slice ends at an indexed batch boundary, so it can fall short of the size
    /// limit by up to one index interval. With <paramref name="minOneBatch"/>, the first batch is returned even if it exceeds the size
    /// limit. May read batch headers, preferably from <paramref name="cache"/>. Without one, allocates only to load a sealed segment's
    /// index on first use.
    /// </summary>
    /// <exception cref="IOException">The disk failed, or the segment is corrupt.</exception>
    public LogSlice Slice(long fetchOffset, int maxBytes, ReadLimit limit, bool minOneBatch, ISegmentCache? cache = null)
    {
        LogSlice slice;
        bool isFound;
        try
        {
            isFound = TryFind(fetchOffset, maxBytes, limit, minOneBatch, mayWait: true, cache, out slice);
        }
        catch (IOException) when (cache is not null)
        {
            // The cache may have read these bytes wrongly, or may have failed to read others. Only the file decides.
            isFound = TryFind(fetchOffset, maxBytes, limit, minOneBatch, mayWait: true, cache: null, out slice);
        }

        Check.That(isFound);
        return slice;
    }

    /// <summary>
    /// Like <see cref="Slice"/>, but never waits for the disk. Returns false if an index is not loaded or the data is not in the page
    /// cache. Recently written data is assumed to be cached.
    /// </summary>
    public bool TrySlice(long fetchOffset, int maxBytes, ReadLimit limit, bool minOneBatch, out LogSlice slice) =>
        TryFind(fetchOffset, maxBytes, limit, minOneBatch, mayWait: false, cache: null, out slice);

    /// <summary>
    /// Returns whether the fetch offset is in an earlier segment than the read limit. Such a reader is catching up, and its response never
    /// extends past the segment that it is reading.
    /// </summary>
    public bool IsSegmentsBehind(long fetchOffset, ReadLimit limit) =>
        fetchOffset < Segments[^1].BaseOffset && FindSegmentIndex(fetchOffset) < FindSegmentIndex(GetOffset(limit));

    /// <summary>
    /// Returns the number of bytes between the fetch offset and the limit, for delayed fetches. The result is exact at the tail, where
    /// readers wait. If the exact number would require a file read, returns <see cref="int.MaxValue"/>, so that a lagging reader does not
    /// wait.
    /// </summary>
    public long GetAvailableBytes(long fetchOffset, ReadLimit limit)
    {
        var upper = GetOffset(limit);
        if (fetchOffset >= upper)
        {
            return 0;
        }

        var active = Segments[^1];
        if (fetchOffset < active.BaseOffset || upper < active.BaseOffset)
        {
            return int.MaxValue;
        }

        var end = LimitPosition(limit);
        var start = active.FindPosition(fetchOffset, _endPosition, mayRead: false);
        return end < 0 || start < 0 ? int.MaxValue : Math.Max(0, end - start);
    }

    /// <summary>
    /// Returns the aborted transactions that a <c>read_committed</c> consumer needs with a slice read at <paramref name="fetchOffset"/>. As
    /// in Kafka, these are all that overlap the range from the fetch offset to the first indexed offset after the slice. Reads no file, and
    /// allocates only for the results.
    /// </summary>
    public IReadOnlyList<AbortedTransaction> ListAborted(in LogSlice slice, long fetchOffset)
    {
        if (slice.SegmentIndex < 0)
        {
            return slice.IsRemote ? ((ChunkFile)slice.Bytes.Data).Aborted : [];
        }

        // If the index is not loaded or has no later entry, the range extends to the end of the segment.
        var known = Segments[slice.SegmentIndex].GetOffsetUpperBound(slice.LimitPosition);
        return FindAborted(slice.SegmentIndex, fetchOffset, known >= 0 ? known : GetNextOffset(slice.SegmentIndex));
    }

    /// <summary>
    /// Returns the aborted transactions that overlap the range from <paramref name="from"/> up to <paramref name="to"/> (exclusive).
    /// </summary>
    public IReadOnlyList<AbortedTransaction> GetAbortedTransactions(long from, long to) => FindAborted(FindSegmentIndex(from), from, to);

    public static bool operator ==(LogView left, LogView right) => left.Equals(right);

    public static bool operator !=(LogView left, LogView right) => !left.Equals(right);

    /// <inheritdoc/>
    public bool Equals(LogView other) => Number == other.Number && ReferenceEquals(Layout, other.Layout);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is LogView other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => Number;

    /// <summary>
    /// Returns the base offset of the batch that contains the log start offset. As in Kafka, that is the last stable offset if an undecided
    /// transaction has started below the log start offset. Reads a header. Owner only.
    /// </summary>
    internal static long FindStartBatchOffset(Segment[] segments, long logStart, bool isTiered)
    {
        if (isTiered && logStart < segments[0].BaseOffset)
        {
            return logStart;
        }

        var segment = segments[FindIndex(segments, logStart)];
        var position = segment.FindPosition(logStart, segment.SizeBytes, mayRead: true);
        return position < segment.SizeBytes ? segment.BatchOffsetAt(position, segment.SizeBytes) : logStart;
    }

    /// <summary>Returns the index of the segment that contains an offset, or 0 if the offset precedes all segments.</summary>
    internal int FindSegmentIndex(long offset) => FindIndex(Segments, offset);

    private static int FindIndex(Segment[] segments, long offset)
    {
        var index = segments.Length - 1;
        if (segments[index].BaseOffset <= offset)
        {
            return index;
        }

        var low = 0;
        while (low < index)
        {
            var middle = (low + index) >>> 1;
            if (segments[middle].BaseOffset <= offset)
            {
                low = middle + 1;
            }
            else
            {
                index = middle;
            }
        }

        return Math.Max(0, low - 1);
    }

    /// <summary>Returns the size of a segment as of this view.</summary>
    internal int GetEndPosition(int index) => index == Segments.Length - 1 ? _endPosition : Segments[index].SizeBytes;

    /// <summary>Returns the first offset after a segment.</summary>
    internal long GetNextOffset(int index) => index == Segments.Length - 1 ? LogEndOffset : Segments[index + 1].BaseOffset;

    private IReadOnlyList<AbortedTransaction> FindAborted(int index, long from, long to)
    {
        List<AbortedTransaction>? found = null;
        for (; index < Segments.Length; index++)
        {
            foreach (ref readonly var entry in Segments[index].Transactions.Entries)
            {
                if (entry.LastOffset >= from && entry.FirstOffset < to)
                {
                    (found ??= []).Add(entry);
                }

                if (entry.LastStableOffset >= to)
                {
                    return found ?? [];
                }
            }
        }

        return found ?? [];
    }

    private bool TryFind(
        long fetchOffset,
        int maxBytes,
        ReadLimit limit,
        bool minOneBatch,
        bool mayWait,
        ISegmentCache? cache,
        out LogSlice slice
    )
    {
        if (Layout.IsTiered && IsMissingFromStart(fetchOffset))
        {
            slice = LogSlice.Failed(ErrorCode.KafkaStorageError);
            return true;
        }

        if (fetchOffset < LocalLogStartOffset || fetchOffset > LogEndOffset)
        {
            slice = LogSlice.Failed(IsInRange(fetchOffset) ? ErrorCode.OffsetMovedToTieredStorage : ErrorCode.OffsetOutOfRange);
            return true;
        }

        var upper = GetOffset(limit);
        slice = LogSlice.Empty(fetchOffset);
        if (fetchOffset >= upper)
        {
            return true;
        }

        for (var index = FindSegmentIndex(fetchOffset); index < Segments.Length && Segments[index].BaseOffset < upper; index++)
        {
            if (fetchOffset < Segments[index].BaseOffset && IsMissingBefore(Segments[index]))
            {
                // The reader would skip records that another replica may have.
                slice = LogSlice.Failed(ErrorCode.KafkaStorageError);
                return true;
            }

            // The lease prevents a read from a closed descriptor, which may already refer to another file.
            var lease = Segments[index].Lease;
            if (!lease.TryRetain())
            {
                slice = IsClosed ? LogSlice.Failed(ErrorCode.KafkaStorageError) : LogSlice.Stale;
                return true;
            }

            var isLeaseTransferred = false;
            try
            {
                if (
                    !mayWait
                    && !PageCacheResidency.IsResident(
                        Segments[index],
                        fetchOffset,
                        GetEndPosition(index),
                        maxBytes,
                        index == Segments.Length - 1
                    )
                )
                {
                    return false;
                }

                var headers = cache?.GetSource(new SliceOrigin(Segments[index], GetEndPosition(index)), lease.Data);
                var found = FindRange(index, fetchOffset, limit, headers);
                if (found.Start < found.End)
                {
                    slice = CreateSlice(found, maxBytes, minOneBatch, headers);

                    // The residency check above has covered the end of the slice, unless its only batch exceeds the size limit.
                    if (
                        (mayWait || limit == ReadLimit.LogEnd)
                        && !TryVerifyEnd(found, slice.Bytes, mayWait || slice.Bytes.Length <= maxBytes, headers)
                    )
                    {
                        slice = LogSlice.Empty(fetchOffset);
                        return false;
                    }

                    isLeaseTransferred = !slice.Bytes.IsEmpty;
                    return true;
                }
            }
            finally
            {
                if (!isLeaseTransferred)
                {
                    lease.Release();
                }
            }
        }

        return true;
    }

    private bool IsMissingBefore(Segment segment) => segment.MissingBefore is not null || (Layout.IsIncomplete && segment.FollowsRestored);

    // The lost segments may not have been uploaded.
    private bool IsMissingFromStart(long offset) =>
        Segments[0].MissingBefore is { } missing && offset >= Math.Max(missing.FirstOffset, LogStartOffset) && offset < missing.NextOffset;

    // A reader continues after the last batch that it receives. The checksum does not cover that batch's base offset, so a corrupt one
    // would make it skip intact records. A reader at the end of the log has nothing to skip, and cached reads are not verified.
    private bool TryVerifyEnd(in Range range, in FileSlice bytes, bool mayWait, IByteSource? headers) =>
        bytes.IsEmpty
        || (bytes.End == range.End && range.Index == Segments.Length - 1)
        || Segments[range.Index].TryVerifyLastBatch(bytes.Position, bytes.End, range.End, GetNextOffset(range.Index), mayWait, headers);

    /// <summary>Returns the readable byte range within one segment.</summary>
    private Range FindRange(int index, long fetchOffset, ReadLimit limit, IByteSource? headers)
    {
        var upper = GetOffset(limit);
        var end = LimitPositionIn(index, upper, limit);
        var start = Segments[index].FindReadPosition(fetchOffset, end, headers);
        return new Range(index, start, end, Math.Min(upper, GetNextOffset(index)));
    }

    /// <summary>
    /// Creates a slice of the range that respects the size limit and ends before any corrupt range. A non-empty slice takes over the
    /// caller's reference to the segment.
    /// </summary>
    private LogSlice CreateSlice(in Range range, int maxBytes, bool minOneBatch, IByteSource? headers)
    {
        var segment = Segments[range.Index];
        var start = range.Start;
        var end = range.End;
        var endOffset = range.EndOffset;
        if (segment.CorruptRanges is not null && !TryAvoidCorruptRange(segment, start, ref end, ref endOffset))
        {
            return LogSlice.Failed(ErrorCode.CorruptMessage);
        }

        var limitPosition = (int)Math.Min(end, (long)start + Math.Max(0, maxBytes));
        if (end - start > maxBytes)
        {
            end = segment.FindBoundary(start, Math.Max(0, maxBytes), end, headers);
            endOffset = -1;
            if (end == start && minOneBatch)
            {
                end = start + segment.BatchBytesAt(start, range.End, headers);
            }
        }

        Check.That(end <= range.End);
        return end > start
            ? LogSlice.Create(new FileSlice(segment.Lease, start, end - start), endOffset, range.Index, Math.Max(limitPosition, end))
            : LogSlice.TooSmall(range.Index);
    }

    private static bool TryAvoidCorruptRange(Segment segment, int start, ref int end, ref long endOffset)
    {
        foreach (var corruptRange in segment.CorruptRanges!)
        {
            if (corruptRange.Position <= start && start < corruptRange.EndPosition)
            {
                return false;
            }

            if (corruptRange.Position > start && corruptRange.Position < end)
            {
                end = corruptRange.Position;
                endOffset = corruptRange.FirstOffset;
                return true;
            }
        }

        return true;
    }

    private int LimitPositionIn(int index, long upper, ReadLimit limit)
    {
        if (index < Segments.Length - 1)
        {
            var size = Segments[index].SizeBytes;
            return Segments[index + 1].BaseOffset <= upper ? size : Segments[index].FindPosition(upper, size, mayRead: true);
        }

        var known = LimitPosition(limit);
        return known >= 0 ? known : Segments[index].FindPosition(upper, _endPosition, mayRead: true);
    }

    private int LimitPosition(ReadLimit limit) =>
        limit switch
        {
            ReadLimit.LogEnd => _endPosition,
            ReadLimit.HighWatermark => _highWatermarkPosition,
            _ => _lastStablePosition,
        };

    private readonly record struct Range(int Index, int Start, int End, long EndOffset);
}

using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Log.Batches;
using Barnabas.Log.Indexes;
using Barnabas.Log.Recovery;

namespace Barnabas.Log.Segments;

/// <summary>
/// One data file and its in-memory state. Owned by the log's owner, which changes it only while it is the active segment. Any thread may
/// read below the end position in its <see cref="LogView"/>.
/// </summary>
internal sealed class Segment
{
    private readonly IDisk _disk;
    private OffsetIndex? _offsets;
    private TimeIndex? _times;
    private TailPositionCache? _marks;
    private CorruptRange[]? _corruptRanges;
    private long _maxTimestampMs = NotLoaded;
    private int _bytesSinceIndexEntry;
    private int _reservedEnd;

    private const long NotLoaded = long.MinValue;
    private const int Unreachable = -2;

    /// <summary>Creates a segment whose offset and time indexes are loaded from disk on first use.</summary>
    internal Segment(IDisk disk, string directory, long baseOffset, SegmentLease lease, int sizeBytes, TransactionIndex transactions)
    {
        _disk = disk;
        Directory = directory;
        BaseOffset = baseOffset;
        Lease = lease;
        SizeBytes = sizeBytes;
        Transactions = transactions;
    }

    /// <summary>Creates a segment whose indexes are already in memory.</summary>
    internal Segment(IDisk disk, string directory, long baseOffset, SegmentLease lease, SegmentIndexes indexes)
        : this(disk, directory, baseOffset, lease, indexes.SizeBytes, indexes.Transactions)
    {
        _offsets = indexes.Offsets;
        _times = indexes.Times;
        _maxTimestampMs = indexes.MaxTimestampMs;
        _bytesSinceIndexEntry = indexes.BytesSinceEntry;
        OffsetOfMaxTimestamp = indexes.OffsetOfMaxTimestamp;
        FirstTimestampMs = indexes.FirstTimestampMs;
    }

    internal IDisk Disk => _disk;

    internal string Directory { get; }

    internal long BaseOffset { get; }

    internal SegmentLease Lease { get; }

    internal IDiskFile Data => Lease.Data;

    /// <summary>The number of bytes written. Readers of the active segment use their view's end position instead.</summary>
    internal int SizeBytes { get; private set; }

    /// <summary>
    /// For the active segment, the size that its index files from the last clean close describe, or -1 if it has no such files. Owner only.
    /// </summary>
    internal int IndexedBytes { get; set; } = -1;

    /// <summary>
    /// The size and the end offset to which a truncation has cut the file, or null. A repetition of that truncation no longer finds the
    /// removed batches. Owner only.
    /// </summary>
    internal (int Size, long EndOffset)? TruncatedTo { get; set; }

    /// <summary>The marker that a flush, a truncation or a deletion must delete, or null. Set before the segment is sealed.</summary>
    internal RollMarker? RollMarker { get; set; }

    /// <summary>The marker of a flushed segment in a replicated log, or null. The log's jobs change it, one at a time.</summary>
    internal SealMarker? SealMarker { get; set; }

    /// <summary>The records that the log has lost directly before this segment, or null. Any thread may read it.</summary>
    internal MissingRange? MissingBefore { get; set; }

    /// <summary>The start of <see cref="MissingBefore"/>, or else the base offset.</summary>
    internal long FirstExpectedOffset => MissingBefore?.FirstOffset ?? BaseOffset;

    /// <summary>The largest timestamp in the first batch, from which the segment's age is measured, or -1 if unknown.</summary>
    internal long FirstTimestampMs { get; private set; } = -1;

    /// <summary>The file's creation or modification time, which determines the age of a segment without timestamps.</summary>
    internal long ModifiedMs { get; init; }

    /// <summary>The broker's time at the first append. For a segment from an earlier process, it is estimated from the file.</summary>
    internal long FirstAppendMs
    {
        get =>
            field > 0 ? field
            : FirstTimestampMs >= 0 ? Math.Min(FirstTimestampMs, ModifiedMs)
            : ModifiedMs;
        set;
    }

    /// <summary>The last offset of the batch with the largest timestamp.</summary>
    internal long OffsetOfMaxTimestamp { get; private set; }

    /// <summary>Whether <see cref="MissingBefore"/> was restored, which older views lack. Any thread may read it.</summary>
    internal bool FollowsRestored { get; set; }

    /// <summary>The known corrupt ranges in order, or null if there are none. Any thread may read them.</summary>
    internal CorruptRange[]? CorruptRanges => _corruptRanges;

    /// <summary>Whether the offset index is in memory.</summary>
    internal bool IsIndexLoaded => Volatile.Read(ref _offsets) is not null;

    internal OffsetIndex Offsets => Volatile.Read(ref _offsets) ?? LoadOffsets();

    internal TimeIndex Times => Volatile.Read(ref _times) ?? LoadTimes();

    /// <summary>
    /// The transaction index, which is always in memory. A reader can still be reading a segment whose files are deleted, and without this
    /// index, aborted records would appear committed. The other indexes can be loaded lazily, because a lookup can scan the batches if
    /// their files are gone.
    /// </summary>
    internal TransactionIndex Transactions { get; }

    /// <summary>The largest timestamp, or -1. For a sealed segment, it is the last entry of the time index.</summary>
    internal long MaxTimestampMs =>
        Volatile.Read(ref _maxTimestampMs) is var known && known != NotLoaded ? known : LoadTimes().Last().TimestampMs;

    /// <summary>The timestamp that time-based retention uses.</summary>
    internal long RetentionTimestampMs => MaxTimestampMs is var max && max >= 0 ? max : ModifiedMs;

    /// <summary>Returns the age for local retention and uploads. A timestamp in the future must not keep the segment on the disk.</summary>
    internal long GetLocalAgeMs(long nowMs) => nowMs - (RetentionTimestampMs > nowMs ? ModifiedMs : RetentionTimestampMs);

    internal string GetPath(string suffix) => SegmentNames.GetPath(Directory, BaseOffset, suffix);

    /// <summary>Records a batch that was written at the end of the file. Owner only.</summary>
    internal void Append(long lastOffset, long maxTimestampMs, int sizeBytes, int indexIntervalBytes)
    {
        if (SizeBytes == 0)
        {
            FirstTimestampMs = maxTimestampMs;
        }

        if (maxTimestampMs > _maxTimestampMs)
        {
            OffsetOfMaxTimestamp = lastOffset;
            Volatile.Write(ref _maxTimestampMs, maxTimestampMs);
        }

        if (_bytesSinceIndexEntry > indexIntervalBytes)
        {
            _offsets!.Add((int)(lastOffset - BaseOffset), SizeBytes);
            AddTimeEntry();
            _bytesSinceIndexEntry = 0;
        }

        _bytesSinceIndexEntry += sizeBytes;
        SizeBytes += sizeBytes;
    }

    /// <summary>Starts loading the objects that an append uses into the processor's cache. Owner only.</summary>
    internal void Prefetch()
    {
        CpuCache.Prefetch(_offsets, 64);
        CpuCache.Prefetch(_marks, 0);
        CpuCache.Prefetch(Lease, 0);
    }

    /// <summary>Like <see cref="Prefetch"/>, for the objects that those refer to.</summary>
    internal void PrefetchMore()
    {
        CpuCache.Prefetch(Lease.Journaled, 64);
        _marks?.PrefetchNext();
    }

    /// <summary>Records a corrupt range at the end of the scanned data. The bytes stay in the file. Recovery only.</summary>
    internal void Skip(CorruptRange range)
    {
        AddCorruptRange(range);
        SizeBytes = range.EndPosition;
    }

    /// <summary>Makes reads avoid a range. It is merged with the known ranges that it overlaps. Thread-safe.</summary>
    internal void AddCorruptRange(CorruptRange range)
    {
        CorruptRange[]? before,
            after;
        do
        {
            before = _corruptRanges;
            var overlapping = Array.FindAll(before ?? [], range.Overlaps);
            var merged = overlapping.Aggregate(range, (left, right) => left.Merge(right));
            after = [.. (before ?? []).Except(overlapping).Append(merged).OrderBy(each => each.Position)];
        } while (Interlocked.CompareExchange(ref _corruptRanges, after, before) != before);
    }

    /// <summary>Records a transaction that a marker in this segment aborted. Owner only.</summary>
    internal void AddAborted(in AbortedTransaction aborted) => Transactions.Add(aborted);

    /// <summary>Records the position of a log end offset that is about to be published. Owner only.</summary>
    internal void Mark(long endOffset) => (_marks ??= new TailPositionCache()).Add((uint)(endOffset - BaseOffset), SizeBytes);

    /// <summary>Preallocates disk space without changing the file length. Owner only.</summary>
    internal void Reserve(int sizeBytes)
    {
        Data.Reserve(sizeBytes);
        _reservedEnd = sizeBytes;
    }

    /// <summary>
    /// Preallocates this many bytes after the written data, unless at least half as many are already preallocated. Owner only.
    /// </summary>
    internal void ReserveAhead(int bytes)
    {
        if (_reservedEnd - SizeBytes < bytes / 2)
        {
            Reserve(SizeBytes + bytes);
        }
    }

    /// <summary>Frees the unused preallocated space. Owner only.</summary>
    internal void ReleaseReserve()
    {
        if (_reservedEnd > 0)
        {
            _reservedEnd = 0;
            Data.Truncate(SizeBytes);
        }
    }

    /// <summary>Finalizes the segment. Nothing is appended afterwards. Owner only.</summary>
    internal void Seal()
    {
        ReleaseReserve();
        AddTimeEntry();
        Volatile.Write(ref _marks, null);
    }

    /// <summary>
    /// Adds a time index entry for the largest timestamp. As in Kafka, this is also done when the segment is rolled or closed. Owner only.
    /// </summary>
    internal void AddTimeEntry()
    {
        if (_maxTimestampMs >= 0)
        {
            _times!.AddIfLater(_maxTimestampMs, (int)(OffsetOfMaxTimestamp - BaseOffset));
        }
    }

    /// <summary>Returns whether the pending entries would fill the offset index or the time index.</summary>
    internal bool AreIndexesFull(int maxIndexBytes, int pendingEntries) =>
        Offsets.Count + pendingEntries >= maxIndexBytes / OffsetIndex.EntryBytes
        || Times.Count + pendingEntries >= maxIndexBytes / TimeIndex.EntryBytes;

    /// <summary>
    /// Returns an indexed upper bound, not necessarily the smallest, for the offsets before a position. Returns -1 if the index ends before
    /// the position or is not loaded.
    /// </summary>
    internal long GetOffsetUpperBound(int position) =>
        Volatile.Read(ref _offsets)?.FindOffsetAtOrAfter(position) is { } relative and >= 0 ? BaseOffset + relative : -1;

    /// <summary>
    /// Returns the position of the first batch that ends at or after <paramref name="offset"/>, or <paramref name="end"/> if no such batch
    /// starts before that position. Without <paramref name="mayRead"/>, returns -1 if the result requires a file read.
    /// </summary>
    internal int FindPosition(long offset, int end, bool mayRead) =>
        TryFindPosition(offset, end, mayRead, checksOrder: false, headers: null) is var position and not Unreachable ? position : end;

    /// <summary>
    /// Like <see cref="FindPosition"/>, for a reader, which must not take invalid bytes for the end of the segment and skip the records
    /// after them. The header of an indexed batch comes from <paramref name="headers"/>, if that is given.
    /// </summary>
    /// <exception cref="CorruptLogException">The batches before the offset are invalid.</exception>
    internal int FindReadPosition(long offset, int end, IByteSource? headers = null) =>
        TryFindPosition(offset, end, mayRead: true, checksOrder: true, headers) is var position and not Unreachable
            ? position
            : throw new CorruptLogException($"{GetPath(SegmentNames.Data)} is corrupt or too short at or before offset {offset}");

    /// <summary>Throws <see cref="CorruptLogException"/> if a scan of this segment has stopped at bytes that are not a batch.</summary>
    internal void ThrowIfInvalid(in BatchScan scan)
    {
        if (scan.HasInvalidBatch)
        {
            throw CreateInvalidBatchException(scan.Position);
        }
    }

    private int TryFindPosition(long offset, int end, bool mayRead, bool checksOrder, IByteSource? headers)
    {
        if (offset <= BaseOffset)
        {
            return 0;
        }

        if (Volatile.Read(ref _marks) is { } marks && marks.TryFind(offset - BaseOffset, out var marked) && marked <= end)
        {
            return marked;
        }

        return mayRead ? ScanForPosition(offset, end, checksOrder, headers ?? Data) : -1;
    }

    /// <summary>
    /// Returns a batch boundary in (<paramref name="start"/>, <paramref name="start"/> + <paramref name="maxBytes"/>]: the last indexed
    /// one, or else the last found by scanning. Returns <paramref name="start"/> if the first batch is too large.
    /// </summary>
    internal int FindBoundary(int start, int maxBytes, int end, IByteSource? headers)
    {
        var known = Offsets.FindLastPosition(start, start + maxBytes);
        return known > 0 ? known : ScanToBoundary(start, maxBytes, end, headers ?? Data);
    }

    /// <summary>
    /// Verifies that the last batch between two boundaries ends before the next batch, and before <paramref name="nextOffset"/>. Without
    /// <paramref name="mayWait"/>, returns false if that would wait for the disk. It reads <paramref name="headers"/>, if that is given.
    /// </summary>
    /// <exception cref="CorruptLogException">The offsets are out of order.</exception>
    internal bool TryVerifyLastBatch(int start, int boundary, int end, long nextOffset, bool mayWait, IByteSource? headers)
    {
        Span<byte> buffer = stackalloc byte[4096 + StoredBatch.HeaderBytes];
        var from = Math.Max(start, Offsets.FindLastPosition(start, boundary - 1));
        if (!mayWait && !Data.IsResident(from, (int)Math.Min(end, (long)boundary + buffer.Length) - from))
        {
            return false;
        }

        var scan = new BatchScan(headers ?? Data, from, end, buffer, CorruptRanges);
        for (var lastOffset = -1L; scan.NextPosition <= boundary && scan.MoveNext(out var batch); lastOffset = batch.LastOffset)
        {
            if (batch.BaseOffset <= lastOffset || (scan.Position < boundary && batch.LastOffset >= nextOffset))
            {
                throw new CorruptLogException($"{GetPath(SegmentNames.Data)}: the offsets at byte {scan.Position} are out of order");
            }
        }

        return true;
    }

    /// <summary>Scans the batches from a boundary to <paramref name="end"/>, skipping corrupt ranges.</summary>
    internal BatchScan Scan(int position, int end, Span<byte> buffer) => new(Data, position, end, buffer, CorruptRanges);

    /// <summary>Returns the size of the batch at a position, which must be a batch boundary.</summary>
    internal int BatchBytesAt(int position, int end, IByteSource? headers)
    {
        Span<byte> buffer = stackalloc byte[StoredBatch.HeaderBytes];
        var scan = new BatchScan(headers ?? Data, position, end, buffer);
        return scan.MoveNext(out var batch) ? (int)batch.SizeBytes : throw CreateInvalidBatchException(position);
    }

    /// <summary>Returns the base offset of the batch at a position, which must be a batch boundary.</summary>
    internal long BatchOffsetAt(int position, int end)
    {
        Span<byte> buffer = stackalloc byte[StoredBatch.HeaderBytes];
        var scan = new BatchScan(Data, position, end, buffer);
        return scan.MoveNext(out var batch) ? batch.BaseOffset : throw CreateInvalidBatchException(position);
    }

    /// <summary>Returns a new active segment over the same file, truncated at a position. Existing views keep the old instance.</summary>
    internal Segment TruncateAt(int position, long endOffset, long maxTimestampMs, long offsetOfMaxTimestamp)
    {
        Check.That(position >= 0 && position <= SizeBytes);
        var offsets = Offsets.TruncateAt(position);
        var indexes = new SegmentIndexes
        {
            SizeBytes = position,
            Offsets = offsets,
            Times = Times.TruncateAfter(Math.Max(0, offsets.Last().RelativeOffset)),
            Transactions = Transactions.TruncatedTo(endOffset),
            MaxTimestampMs = maxTimestampMs,
            OffsetOfMaxTimestamp = offsetOfMaxTimestamp,
            FirstTimestampMs = position == 0 ? -1 : FirstTimestampMs,
            BytesSinceEntry = position - offsets.Last().Position,
        };
        return new Segment(_disk, Directory, BaseOffset, Lease, indexes)
        {
            ModifiedMs = ModifiedMs,
            _corruptRanges = CorruptRanges?.Where(d => d.EndPosition <= position).ToArray() is { Length: > 0 } kept ? kept : null,
        };
    }

    /// <summary>Reads the first timestamp of a segment that was opened without a scan.</summary>
    internal void LoadFirstTimestamp()
    {
        Span<byte> buffer = stackalloc byte[StoredBatch.HeaderBytes];
        var scan = Scan(0, SizeBytes, buffer);
        FirstTimestampMs = scan.MoveNext(out var batch) ? batch.MaxTimestamp : -1;
    }

    /// <summary>Loads all indexes into memory. Call it before their files are replaced or deleted.</summary>
    internal void LoadIndexes() => _ = (Offsets, Times);

    private CorruptLogException CreateInvalidBatchException(int position) =>
        new($"{GetPath(SegmentNames.Data)}: no valid batch at byte {position}");

    private int ScanForPosition(long offset, int end, bool checksOrder, IByteSource headers)
    {
        var relative = offset - BaseOffset;
        if (relative > int.MaxValue)
        {
            return end;
        }

        Span<byte> buffer = stackalloc byte[4096 + StoredBatch.HeaderBytes];
        var (atOrAfter, before) = Offsets.Find((int)relative);
        if (atOrAfter >= 0 && atOrAfter < end)
        {
            // Slices end at indexed batch boundaries, so the next fetch usually starts at an indexed batch.
            var probe = new BatchScan(headers, atOrAfter, end, buffer[..StoredBatch.HeaderBytes]);
            if (probe.MoveNext(out var batch) && batch.BaseOffset <= offset && batch.LastOffset >= offset)
            {
                return atOrAfter;
            }
        }

        return
            TryScanTo(offset, before, end, checksOrder, buffer, out var position)
            || TryScanTo(offset, 0, end, checksOrder, buffer, out position)
            ? position
            : Unreachable;
    }

    /// <summary>
    /// Scans from a batch boundary for the position of an offset. Returns false if the scan hit invalid bytes or started after the offset;
    /// either means that the index is wrong. With <paramref name="checksOrder"/>, also returns false if the offset is in a gap after a
    /// batch that is out of order. The checksum does not cover the base offset, so that batch may have the requested records.
    /// </summary>
    private bool TryScanTo(long offset, int from, int end, bool checksOrder, Span<byte> buffer, out int position)
    {
        var scan = Scan(from, end, buffer);
        var first = true;
        var lastOffset = -1L;
        var isOutOfOrder = false;
        position = end;
        while (scan.MoveNext(out var batch))
        {
            if (batch.LastOffset >= offset)
            {
                position = StopAtCorruptRange(offset, scan.Position);
                return batch.BaseOffset <= offset || ((!first || from == 0) && !isOutOfOrder);
            }

            isOutOfOrder = checksOrder && (batch.BaseOffset <= lastOffset || batch.LastOffset < BaseOffset);
            first = false;
            lastOffset = batch.LastOffset;
        }

        position = StopAtCorruptRange(offset, end);
        return !scan.HasInvalidBatch && !isOutOfOrder;
    }

    private int ScanToBoundary(int start, int maxBytes, int end, IByteSource headers)
    {
        Span<byte> buffer = stackalloc byte[4096 + StoredBatch.HeaderBytes];
        var scan = new BatchScan(headers, start, end, buffer);
        var boundary = start;
        while (scan.MoveNext(out _) && scan.NextPosition - start <= maxBytes)
        {
            boundary = scan.NextPosition;
        }

        return boundary;
    }

    // A scan skips corrupt ranges. A reader must not, even if its offset is in a gap before one.
    private int StopAtCorruptRange(long offset, int position)
    {
        foreach (var range in CorruptRanges ?? [])
        {
            if (offset < range.NextOffset && (range.FirstOffset <= offset || range.Position < position))
            {
                return range.Position;
            }
        }

        return position;
    }

    /// <summary>
    /// Reads the last entry of the offset index file without loading the index. Returns (0, 0) if the entry is missing or invalid.
    /// </summary>
    internal (int RelativeOffset, int Position) ReadLastIndexEntry()
    {
        using var file = _disk.Open(GetPath(SegmentNames.OffsetIndex), FileOpen.Read);
        Span<byte> entry = stackalloc byte[OffsetIndex.EntryBytes];
        var length = file.Length;
        if (length < entry.Length || file.Read(entry, length - entry.Length) < entry.Length)
        {
            return (0, 0);
        }

        var (relative, position) = OffsetIndex.ReadEntry(entry);
        return relative < 0 || position <= 0 ? (0, 0) : (relative, position);
    }

    private OffsetIndex LoadOffsets()
    {
        var loaded = OffsetIndex.FromBytes(ReadIfExists(SegmentNames.OffsetIndex)) ?? new OffsetIndex();
        return Interlocked.CompareExchange(ref _offsets, loaded, null) ?? loaded;
    }

    private TimeIndex LoadTimes()
    {
        if (Volatile.Read(ref _times) is { } known)
        {
            return known;
        }

        var loaded = TimeIndex.FromBytes(ReadIfExists(SegmentNames.TimeIndex)) ?? new TimeIndex();
        return Interlocked.CompareExchange(ref _times, loaded, null) ?? loaded;
    }

    /// <summary>
    /// Reads an index file. A missing file, such as that of a segment being deleted, is treated as an empty index, so that lookups scan the
    /// batches.
    /// </summary>
    private byte[] ReadIfExists(string suffix)
    {
        try
        {
            return SmallFile.Read(_disk, GetPath(suffix));
        }
        catch (FileNotFoundException)
        {
            return [];
        }
    }
}

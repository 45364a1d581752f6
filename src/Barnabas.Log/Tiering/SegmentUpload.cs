using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Log.Batches;
using Barnabas.Log.Epochs;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Tiering;

/// <summary>The indexes of a remote segment, in the order of their storage.</summary>
public enum RemoteIndexKind
{
    Offset,
    Timestamp,
    ProducerSnapshot,
    LeaderEpoch,
    Transaction,
}

/// <summary>
/// A sealed segment whose batches have been validated, with everything that its remote copy needs. It does not keep the file open.
/// Immutable once prepared.
/// </summary>
public sealed class SegmentUpload : IByteSource
{
    private const int ScanBytes = 1 << 20,
        IndexEntriesPerChunk = 16,
        MaxDigests = 256;

    private readonly Segment _segment;
    private readonly int _skippedBytes;
    private readonly List<BatchDigest> _digests = [];
    private long _recordsEnd;
    private int _maxEpoch;

    private SegmentUpload(Segment segment, long endOffset, int skippedBytes)
    {
        _segment = segment;
        _skippedBytes = skippedBytes;
        _recordsEnd = segment.BaseOffset;
        EndOffset = endOffset;
    }

    public long StartOffset => _segment.BaseOffset;

    /// <summary>The base offset of the next segment.</summary>
    public long EndOffset { get; }

    public int SizeBytes => _segment.SizeBytes - _skippedBytes;

    /// <summary>The largest timestamp, or the file's time if the records have none.</summary>
    public long MaxTimestampMs { get; private set; }

    /// <summary>Whether some offsets have no batch, as after compaction, or if deleted batches are omitted.</summary>
    public bool HasGaps { get; private set; }

    /// <summary>Called on the uploading thread before each read. Only that thread sets it.</summary>
    public Action? OnRead { get; set; }

    /// <summary>The leader epochs within the segment.</summary>
    public EpochEntry[] Epochs { get; private set; } = [];

    /// <summary>The contents of each <see cref="RemoteIndexKind"/>.</summary>
    public byte[][] Indexes { get; private set; } = [];

    /// <summary>Digests of all batches but the last ones, which a comparison downloads to prove that the copy is readable.</summary>
    public IReadOnlyList<BatchDigest> Digests => _digests;

    /// <summary>
    /// Returns the offset after the sealed segment that contains an offset, or <see cref="long.MaxValue"/> if there is none.
    /// </summary>
    public static long FindSealedEnd(LogView view, long offset) =>
        offset < view.ActiveSegmentOffset ? view.GetNextOffset(view.FindSegmentIndex(offset)) : long.MaxValue;

    /// <summary>Counts the sealed segments from the one that contains an offset.</summary>
    public static (int Count, long Bytes) CountSealedFrom(LogView view, long offset)
    {
        var segments = offset < view.ActiveSegmentOffset ? view.Segments[view.FindSegmentIndex(offset)..^1] : [];
        return (segments.Length, segments.Sum(segment => (long)segment.SizeBytes));
    }

    /// <summary>Returns whether the copy lag of the sealed segment that contains an offset has passed. Blocks.</summary>
    public static bool IsDue(LogView view, long offset, TieringConfig config, long nowMs)
    {
        var index = view.FindSegmentIndex(offset);
        var newerBytes = view.SizeBytes - view.Segments.Take(index + 1).Sum(segment => (long)segment.SizeBytes);
        return config.CopyLagMs == 0
            || view.Segments[index].GetLocalAgeMs(nowMs) >= config.CopyLagMs
            || (config.CopyLagBytes >= 0 && newerBytes >= config.CopyLagBytes);
    }

    /// <summary>
    /// Reads the sealed segment that contains an offset, and indexes it for reads of <paramref name="chunkBytes"/>. Returns null if the
    /// view is outdated. Thread-safe; blocks.
    /// </summary>
    /// <exception cref="IOException">The segment is corrupt or closed, or the disk failed.</exception>
    public static SegmentUpload? Prepare(PartitionLog log, LogView view, long offset, int chunkBytes)
    {
        var index = view.FindSegmentIndex(offset);
        if ((BoundarySnapshots.TryRead(view.Segments[index + 1]) ?? BoundarySnapshots.Rebuild(log, view, index + 1)) is not { } snapshot)
        {
            return null;
        }

        var segment = view.Segments[index];
        try
        {
            return new SegmentUpload(segment, view.GetNextOffset(index), skippedBytes: 0).Complete(view, snapshot, chunkBytes);
        }
        catch (CorruptLogException)
        {
            // No repair replaces deleted batches. A copy without them starts with a gap, like a compacted segment.
            var skippedBytes = FindLogStart(view, segment);
            if (skippedBytes == 0)
            {
                throw;
            }

            return new SegmentUpload(segment, view.GetNextOffset(index), skippedBytes).Complete(view, snapshot, chunkBytes);
        }
    }

    /// <inheritdoc/>
    public int Read(Span<byte> buffer, long position)
    {
        OnRead?.Invoke();
        if (!_segment.Lease.TryRetain())
        {
            throw CreateException("was closed during its upload");
        }

        try
        {
            var length = (int)Math.Min(buffer.Length, SizeBytes - position);
            position += _skippedBytes;
            CorruptLogException.ThrowIfShort(
                _segment.Data,
                position + _segment.Data.ReadUncached(buffer[..length], position),
                position + length
            );
            return length;
        }
        finally
        {
            _segment.Lease.Release();
        }
    }

    private static int FindLogStart(LogView view, Segment segment)
    {
        if (!segment.Lease.TryRetain())
        {
            return 0;
        }

        try
        {
            return SegmentScan.FindLogStart(view, segment);
        }
        finally
        {
            segment.Lease.Release();
        }
    }

    private SegmentUpload Complete(LogView view, byte[] snapshot, int chunkBytes)
    {
        var indexed = Scan(chunkBytes / IndexEntriesPerChunk, Math.Max(chunkBytes, (SizeBytes / MaxDigests) + 1));
        var history = view.Epochs.TruncatedTo(_recordsEnd);
        if (_recordsEnd < EndOffset)
        {
            // Replicas disagree on where in a gap an epoch begins. All accept a segment that gives the whole gap to the later epoch.
            history = history.With(view.Epochs.GetEpochAt(EndOffset), _recordsEnd);
            HasGaps = true;
        }

        MaxTimestampMs = indexed.RetentionTimestampMs;
        Epochs = [.. history.StartingAt(StartOffset).Entries];
        Indexes = [indexed.Offsets.ToBytes(), indexed.Times.ToBytes(), snapshot, history.ToBytes(), _segment.Transactions.ToBytes()];
        return history.Latest >= _maxEpoch
            ? this
            : throw CreateException($"has the leader epoch {_maxEpoch}, which the epoch history lacks there");
    }

    // The local indexes are not uploaded: they are denser than chunks need, and no checksum protects them.
    private Segment Scan(int indexIntervalBytes, int digestBytes)
    {
        var indexed = new Segment(_segment.Disk, _segment.Directory, StartOffset, _segment.Lease, new SegmentIndexes())
        {
            ModifiedMs = _segment.ModifiedMs,
        };
        (BatchDigest Digest, int Position) pending = default;
        var buffer = BufferPool.RentUnpooled(Math.Min(SizeBytes, ScanBytes));
        try
        {
            for (Span<byte> bytes = []; indexed.SizeBytes < SizeBytes; )
            {
                var position = indexed.SizeBytes;
                bytes = bytes.Length < StoredBatch.HeaderBytes ? buffer.Span[..Read(buffer.Span, position)] : bytes;
                if (!StoredBatch.TryRead(bytes, out var batch) || batch.SizeBytes > SizeBytes - position)
                {
                    throw CreateException($"has no valid batch at byte {_skippedBytes + position}");
                }

                var size = (int)batch.SizeBytes;
                if (size > buffer.CapacityBytes)
                {
                    BufferPool.Resize(buffer, size);
                }

                bytes = size > bytes.Length ? buffer.Span[..Read(buffer.Span, position)] : bytes;
                Validate(batch, bytes[..size], _skippedBytes + position);
                if (position - pending.Position >= digestBytes)
                {
                    _digests.Add(pending.Digest);
                    pending = (default, position);
                }

                pending.Digest = pending.Digest.Add(batch.Header);
                indexed.Append(batch.LastOffset, batch.MaxTimestamp, size, indexIntervalBytes);
                bytes = bytes[size..];
            }
        }
        finally
        {
            buffer.Release();
        }

        indexed.AddTimeEntry();
        return indexed;
    }

    private void Validate(in StoredBatch batch, ReadOnlySpan<byte> bytes, int position)
    {
        if (
            batch.BaseOffset < _recordsEnd
            || batch.LastOffset >= EndOffset
            || batch.LastOffset - StartOffset > int.MaxValue
            || !batch.HasValidCrc(bytes)
        )
        {
            throw CreateException($"has a corrupt batch at byte {position}");
        }

        if (batch.LeaderEpoch < 0)
        {
            throw CreateException($"has a batch without a leader epoch at byte {position}");
        }

        _maxEpoch = Math.Max(_maxEpoch, batch.LeaderEpoch);
        HasGaps |= batch.BaseOffset > _recordsEnd;
        _recordsEnd = batch.LastOffset + 1;
    }

    private CorruptLogException CreateException(string problem) => new($"{_segment.GetPath(SegmentNames.Data)} {problem}");
}

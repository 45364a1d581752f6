using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Log;
using Barnabas.Log.Indexes;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>The result of <see cref="ShareBatchReader.MoveTo"/>.</summary>
internal enum BatchSearch
{
    Found,

    /// <summary>The log has no record from the offset up to the read limit.</summary>
    Missing,

    /// <summary>The read is pending, or the segment has just been replaced.</summary>
    MustWait,

    /// <summary>The log cannot be read; see <see cref="ShareBatchReader.Error"/>.</summary>
    Failed,
}

/// <summary>
/// Walks the batch headers of a log view without waiting for the disk. The records stay in the file, from which they are sent. Owned by one
/// <see cref="ShareShard"/>, which reuses it for all its partitions.
/// </summary>
internal sealed class ShareBatchReader
{
    /// <summary>The number of bytes whose presence in the page cache is checked at a time.</summary>
    public const int WindowBytes = 256 << 10;

    private const int BufferBytes = 8 << 10,
        LargeBatchBytes = BufferBytes / 4;

    private readonly byte[] _buffer = new byte[BufferBytes];
    private IReadOnlyList<AbortedTransaction> _aborted = [];
    private Replica _replica = null!;
    private LogView _view;
    private ReadLimit _limit;
    private FileSlice _window;
    private long _cachedOffset;
    private int _bufferPosition,
        _bufferLength,
        _position,
        _sizeBytes;

    /// <summary>The base offset of the current batch.</summary>
    public long FirstOffset { get; private set; }

    public long LastOffset { get; private set; }

    /// <summary>Whether the batch holds records of an aborted transaction, when reading up to the last stable offset.</summary>
    public bool IsAborted { get; private set; }

    /// <summary>Whether the batch is a transaction marker.</summary>
    public bool IsMarker { get; private set; }

    /// <summary>The bytes of the current batch, without a reference to their file.</summary>
    public FileSlice Bytes => new(_window.Lease, _position, _sizeBytes);

    public ErrorCode Error { get; private set; }

    /// <summary>
    /// Starts reading a view. <paramref name="cachedOffset"/> is an offset that has just been loaded into the page cache, or -1.
    /// </summary>
    public void Begin(Replica replica, LogView view, ReadLimit limit, long cachedOffset)
    {
        _replica = replica;
        _view = view;
        _limit = limit;
        _cachedOffset = cachedOffset;
        _sizeBytes = LargeBatchBytes;
    }

    /// <summary>Releases the file.</summary>
    public void End()
    {
        _window.Release();
        _window = default;
        _replica = null!;
        _view = default;
        _aborted = [];
    }

    /// <summary>Moves to the first batch that ends at or after an offset, which must not decrease between calls.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public BatchSearch MoveTo(long offset)
    {
        if (!_window.IsEmpty && offset <= LastOffset)
        {
            return BatchSearch.Found;
        }

        if (!_window.IsEmpty && offset == LastOffset + 1 && _position + _sizeBytes < _window.End)
        {
            return ReadHeader(_position + _sizeBytes, offset);
        }

        _window.Release();
        _window = default;
        var range = new ReadRange(offset, WindowBytes, _limit);
        var read = PartitionReader.Read(_replica, _view, range, mayBlock: offset == _cachedOffset, out var slice);
        Error = read.Error;
        if (read.Status != ReadStatus.Completed)
        {
            return read.Status == ReadStatus.Failed ? BatchSearch.Failed : BatchSearch.MustWait;
        }

        // A slice is too small for its first batch only if that batch's header is invalid.
        if (slice.IsTooSmall)
        {
            Error = ErrorCode.CorruptMessage;
            return BatchSearch.Failed;
        }

        if (slice.Bytes.IsEmpty)
        {
            return BatchSearch.Missing;
        }

        _window = slice.Bytes;
        _bufferLength = 0;
        _aborted = _limit == ReadLimit.LastStable ? _view.ListAborted(slice, offset) : [];
        return ReadHeader(_window.Position, offset);
    }

    private BatchSearch ReadHeader(int position, long offset)
    {
        var headerBytes = Math.Min(RecordBatchHeader.HeaderBytes, _window.End - position);
        if (position < _bufferPosition || position + headerBytes > _bufferPosition + _bufferLength)
        {
            // One read covers the headers of many small batches.
            var length = _sizeBytes >= LargeBatchBytes ? headerBytes : Math.Min(BufferBytes, _window.End - position);
            (_bufferPosition, _bufferLength) = (position, _window.Data.Read(_buffer.AsSpan(0, length), position));
        }

        var bytes = _buffer.AsSpan((position - _bufferPosition).._bufferLength);
        LastOffset = -1;
        IsMarker = false;
        if (RecordBatchHeader.TryReadSize(bytes, out var sizeBytes, out var magic) && sizeBytes <= _window.End - position)
        {
            _position = position;
            _sizeBytes = (int)sizeBytes;
            if (magic < RecordBatchHeader.MagicV2)
            {
                // An entry of the old formats has only its last offset.
                (FirstOffset, LastOffset, IsAborted) = (offset, BinaryPrimitives.ReadInt64BigEndian(bytes), false);
            }
            else if (RecordBatchHeader.TryRead(bytes, out var header))
            {
                (FirstOffset, LastOffset, IsAborted) = (header.BaseOffset, header.LastOffset, BelongsToAbortedTransaction(header));
                IsMarker = header.IsControl;
            }
        }

        // Offsets beyond the limit can only come from a corrupt header, and trusting them would archive records.
        Error =
            LastOffset >= offset && FirstOffset <= LastOffset && LastOffset < _view.LogEndOffset
                ? ErrorCode.None
                : ErrorCode.CorruptMessage;
        return Error == ErrorCode.None ? BatchSearch.Found : BatchSearch.Failed;
    }

    private bool BelongsToAbortedTransaction(in RecordBatchHeader header)
    {
        for (var i = 0; i < _aborted.Count && header.IsTransactional && !header.IsControl; i++)
        {
            var aborted = _aborted[i];
            if (
                aborted.ProducerId == header.ProducerId
                && aborted.FirstOffset <= header.LastOffset
                && header.BaseOffset <= aborted.LastOffset
            )
            {
                return true;
            }
        }

        return false;
    }
}

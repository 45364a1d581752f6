using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Log.Batches;

namespace Barnabas.Log.Copying;

/// <summary>
/// Copies a log chunk by chunk from its published views, to move a replica to another log directory. Owned by one loop on the background
/// pool; any thread may read <see cref="View"/>. Reading and writing are separate calls, so that a failure identifies the disk at fault.
/// </summary>
public sealed class LogCopy : IDisposable
{
    private const int ChunkBytes = 1 << 20;
    private readonly PartitionLog _log;
    private BufferLease _buffer = BufferPool.RentUnpooled(ChunkBytes);
    private int _read;
    private long _readFrom;

    /// <summary>Copies into the given open log.</summary>
    public LogCopy(PartitionLog log) => _log = log;

    /// <summary>The destination log.</summary>
    public PartitionLog Log => _log;

    /// <summary>The current view of the destination log. Thread-safe.</summary>
    public LogView View => _log.View;

    /// <summary>
    /// Returns the offset at which a copy must start: the base offset of the first batch, which may precede the log start offset. Blocks.
    /// </summary>
    /// <exception cref="IOException">The source disk failed.</exception>
    public static long GetStartOffset(Func<LogView> source)
    {
        var slice = Slice(source, out var view, view => view.LogStartOffset);
        if (slice.Bytes.IsEmpty)
        {
            return view.LogStartOffset;
        }

        try
        {
            Span<byte> header = stackalloc byte[StoredBatch.HeaderBytes];
            var read = slice.Bytes.Data.Read(header[..Math.Min(header.Length, slice.Bytes.Length)], slice.Bytes.Position);
            return StoredBatch.TryRead(header[..read], out var first) ? first.BaseOffset : view.LogStartOffset;
        }
        finally
        {
            slice.Bytes.Release();
        }
    }

    /// <summary>
    /// Truncates a copy from an earlier run to the point where its leader epochs diverge from the source. Returns false if no part of the
    /// copy is known to match, in which case the caller must start a new copy. Blocks.
    /// </summary>
    public bool Reconcile(LogView source, long nowMs)
    {
        while (true)
        {
            var end = source.Epochs.GetEndOffset(_log.LatestEpoch, source.LogEndOffset);
            if (end.Epoch == Epochs.LeaderEpochs.UndefinedEpoch || _log.LogEndOffset < source.LogStartOffset)
            {
                return false;
            }

            var localEnd = _log.View.Epochs.GetEndOffset(end.Epoch, _log.LogEndOffset);
            var commonEnd = localEnd.Epoch == Epochs.LeaderEpochs.UndefinedEpoch ? 0 : Math.Min(end.StartOffset, localEnd.StartOffset);
            if (commonEnd <= _log.View.LogStartOffset)
            {
                return false;
            }

            if (commonEnd >= _log.LogEndOffset)
            {
                return true;
            }

            _log.TruncateTo(commonEnd);
        }
    }

    /// <summary>
    /// Reads the next chunk of the source, or returns false if there is none. Blocks. <paramref name="error"/> receives any log error:
    /// CORRUPT_MESSAGE in a corrupt range, or KAFKA_STORAGE_ERROR if the log is closed.
    /// </summary>
    /// <exception cref="IOException">The source disk failed.</exception>
    public bool Read(Func<LogView> source, out ErrorCode error)
    {
        var slice = Slice(source, out var view, view => Math.Max(_log.LogEndOffset, view.LogStartOffset));
        error = slice.ErrorCode;
        if (slice.Bytes.IsEmpty)
        {
            return false;
        }

        try
        {
            if (slice.Bytes.Length > _buffer.CapacityBytes)
            {
                _buffer.Release();
                _buffer = BufferPool.RentUnpooled(slice.Bytes.Length);
            }

            _readFrom = Math.Max(_log.LogEndOffset, view.LogStartOffset);
            _read = slice.Bytes.Data.Read(_buffer.Piece(0, slice.Bytes.Length).Span, slice.Bytes.Position);
            return _read == slice.Bytes.Length
                ? true
                : throw new IOException($"The log of {_log.Partition} ends unexpectedly at offset {_readFrom}");
        }
        finally
        {
            slice.Bytes.Release();
        }
    }

    /// <summary>
    /// Writes the chunk that was read. Returns false, and writes nothing, if it does not consist of valid batches. Blocks.
    /// </summary>
    /// <exception cref="IOException">The destination disk failed.</exception>
    public bool Write(LogView source, long nowMs)
    {
        var chunk = _buffer.Piece(0, _read);
        if (!StoredBatch.TryRead(chunk.Span, out var first))
        {
            return false;
        }

        if (_readFrom > _log.LogEndOffset)
        {
            // The source's log start offset has moved past the end of the copy.
            _log.TruncateFully(first.BaseOffset, nowMs);
        }

        if (_log.AppendVerbatim(chunk, nowMs).ErrorCode != ErrorCode.None)
        {
            return false;
        }

        _log.WriteStaged();
        _log.Publish(Math.Max(_log.View.HighWatermark, Math.Min(source.HighWatermark, _log.LogEndOffset)));
        return true;
    }

    /// <summary>Makes all written data durable. Blocks.</summary>
    /// <exception cref="IOException">The destination disk failed.</exception>
    public void Flush()
    {
        var job = _log.BeginFlush(includeActive: true);
        job.Run();
        _log.CompleteFlush(job);
    }

    /// <summary>Adopts the log start offset and high watermark of the source's final view, and closes the copy. Blocks.</summary>
    /// <exception cref="IOException">The destination disk failed.</exception>
    public void Complete(LogView source)
    {
        Check.That(_log.LogEndOffset == source.LogEndOffset);
        _log.Publish(Math.Max(_log.View.HighWatermark, source.HighWatermark));
        _log.AdvanceLogStart(source.LogStartOffset);
        _log.Close();
    }

    /// <summary>Releases the buffer. The caller remains responsible for closing the log.</summary>
    public void Dispose() => _buffer.Release();

    private static LogSlice Slice(Func<LogView> source, out LogView view, Func<LogView, long> from)
    {
        while (true)
        {
            view = source();
            var slice = view.Slice(from(view), ChunkBytes, ReadLimit.LogEnd, minOneBatch: true);
            if (!slice.IsStale)
            {
                return slice;
            }
        }
    }
}

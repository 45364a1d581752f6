using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Log.Tiering;

namespace Barnabas.Log.Copying;

/// <summary>
/// Copies a log chunk by chunk from its published views, to move a replica to another log directory. Owned by one loop on the background
/// pool; any thread may read <see cref="View"/>. Reading and writing are separate calls, so that a failure identifies the disk at fault.
/// The copy follows the source's truncations and its local log start offset. The source's compaction must be paused.
/// </summary>
public sealed class LogCopy : IDisposable
{
    /// <summary>The size of one read, unless a batch is larger.</summary>
    public const int DefaultChunkBytes = 1 << 20;

    private readonly PartitionLog _log;
    private readonly int _chunkBytes;
    private BufferLease _buffer;
    private int _read;

    // What the last read has returned instead of a chunk, because the next records are in tiered storage.
    private RemotePrefix? _prefix;

    // The generation of the source that the copy matches.
    private LogGeneration _generation;

    /// <summary>
    /// Copies into an open log, which must be empty, or be passed to <see cref="Reconcile"/> with the same view of the source.
    /// </summary>
    public LogCopy(PartitionLog log, LogView source, int chunkBytes = DefaultChunkBytes)
    {
        _log = log;
        _generation = source.Generation;
        _chunkBytes = chunkBytes;
        _buffer = BufferPool.RentUnpooled(chunkBytes);
    }

    /// <summary>The destination log.</summary>
    public PartitionLog Log => _log;

    /// <summary>The current view of the destination log. Thread-safe.</summary>
    public LogView View => _log.View;

    /// <summary>
    /// Truncates a copy from an earlier run to the point where its leader epochs diverge from the source. Returns false if no part of the
    /// copy is known to match, in which case the caller must start a new copy. Blocks.
    /// </summary>
    public bool Reconcile(LogView source)
    {
        // Compaction may have run since the earlier copy stopped.
        if (source.FirstDirtyOffset > _log.LogEndOffset)
        {
            return false;
        }

        while (true)
        {
            var end = source.Epochs.GetEndOffset(_log.LatestEpoch, source.LogEndOffset);
            if (end.Epoch == Epochs.LeaderEpochs.UndefinedEpoch || _log.LogEndOffset < source.LocalLogStartOffset)
            {
                return false;
            }

            var localEnd = _log.View.Epochs.GetEndOffset(end.Epoch, _log.LogEndOffset);
            var commonEnd = localEnd.Epoch == Epochs.LeaderEpochs.UndefinedEpoch ? 0 : Math.Min(end.StartOffset, localEnd.StartOffset);

            // The source's first epoch may have begun before its log start offset, so a match up to that offset proves nothing.
            if (commonEnd <= Math.Max(_log.View.LocalLogStartOffset, source.LocalLogStartOffset))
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
    /// Removes what the source has lost since the last call: the records that it has truncated, or everything if its log start offset has
    /// passed the copy. Call it before <see cref="Read"/>, with the same view. Blocks.
    /// </summary>
    /// <exception cref="IOException">The destination disk failed.</exception>
    public void Follow(LogView source, long nowMs)
    {
        var truncatedTo = _generation.FindLowestTruncation(source.Generation);
        _generation = source.Generation;
        var keepsRecords = truncatedTo > View.LocalLogStartOffset;
        if (keepsRecords)
        {
            _log.TruncateTo(truncatedTo);
        }

        if (!keepsRecords || source.LocalLogStartOffset < View.LocalLogStartOffset || source.LocalLogStartOffset > _log.LogEndOffset)
        {
            _log.TruncateFully(source.LogStartOffset, nowMs);
        }
    }

    /// <summary>
    /// Reads the next chunk of the source, or returns false if there is none or the view is outdated. Blocks. <paramref name="error"/>
    /// receives any log error: CORRUPT_MESSAGE in a corrupt range, or KAFKA_STORAGE_ERROR if the log is closed.
    /// </summary>
    /// <exception cref="IOException">The source disk failed, or the log is corrupt.</exception>
    public bool Read(LogView source, out ErrorCode error)
    {
        Check.That(source.Generation == _generation);
        error = ErrorCode.None;
        try
        {
            _prefix = null;

            // The copy would take lost segments for uploaded ones, and would have no markers that prove the loss.
            var isRead =
                _log.LogEndOffset < source.LocalLogStartOffset && source.Segments[0].MissingBefore is null
                    ? (_prefix = RemotePrefix.TryRead(source)) is not null
                    : ReadChunk(source, ref error);
            return isRead && !source.Generation.HasEnded;
        }
        catch (IOException) when (source.Generation.HasEnded)
        {
            return false;
        }
    }

    /// <summary>
    /// Writes the chunk that was read from this view. Returns false, and writes nothing, if it does not consist of valid batches. Blocks.
    /// </summary>
    /// <exception cref="IOException">The destination disk failed.</exception>
    public bool Write(LogView source, long nowMs)
    {
        if (_prefix is not null)
        {
            _log.RestartAfter(_prefix, nowMs);
            return true;
        }

        var chunk = _buffer.Piece(0, _read);

        // The source's log start offset is inside its first batch, which is copied whole.
        if (_log.FindOverlappingBatchStart(chunk) is >= 0 and var start)
        {
            _log.TruncateFully(start, nowMs);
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
        Check.That(_log.LogEndOffset == source.LogEndOffset && source.Generation == _generation);
        _log.Publish(Math.Max(_log.View.HighWatermark, source.HighWatermark));
        _log.AdvanceLogStart(source.LogStartOffset);
        _log.Close();
    }

    /// <summary>
    /// Passes the producers' recent batches to the completed copy after it has been reopened. Its snapshot has only each producer's last
    /// batch, but a producer may retry any batch whose acknowledgement it has not received.
    /// </summary>
    public void PassRecentBatches(PartitionLog reopened) => reopened.Producers.TakeEarlierBatches(_log.Producers);

    /// <summary>Releases the buffer. The caller remains responsible for closing the log.</summary>
    public void Dispose() => _buffer.Release();

    private bool ReadChunk(LogView source, ref ErrorCode error)
    {
        var slice = source.Slice(_log.LogEndOffset, _chunkBytes, ReadLimit.LogEnd, minOneBatch: true);
        if (slice.Bytes.IsEmpty)
        {
            error = slice.IsStale ? ErrorCode.None : slice.ErrorCode;
            return false;
        }

        try
        {
            if (slice.Bytes.Length > _buffer.CapacityBytes)
            {
                _buffer.Release();
                _buffer = BufferPool.RentUnpooled(slice.Bytes.Length);
            }

            _read = slice.Bytes.Length;
            slice.Bytes.ReadExactly(_buffer.Piece(0, _read).Span);
            return true;
        }
        finally
        {
            slice.Bytes.Release();
        }
    }
}

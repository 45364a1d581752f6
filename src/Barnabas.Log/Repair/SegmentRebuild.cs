using Barnabas.Base.Bytes;
using Barnabas.Log.Batches;
using Barnabas.Log.Compaction;
using Barnabas.Log.Producers;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Repair;

/// <summary>
/// Writes a new segment from the intact batches of a damaged one and those of other copies. Every batch must have the leader epoch that
/// the log has at its offset, which proves that it is the same batch. The result must use every offset or have the original size, which a
/// compacted or incomplete source fails. Created by the log's owner, then owned by a thread that may block.
/// </summary>
public sealed class SegmentRebuild : IDisposable
{
    private readonly LogConfig _config;
    private readonly long _resetOffset;
    private readonly long _nowMs;
    private readonly Action _onEnded;
    private ByteWriter? _output;
    private CleanedWriter? _writer;
    private Segment? _finished;
    private long _sizeBytes;
    private bool _isSparse;

    internal SegmentRebuild(PartitionLog log, RebuildPlan plan, long nowMs, Action onEnded)
    {
        (Plan, _config, _nowMs, _onEnded) = (plan, log.Config, nowMs, onEnded);
        _resetOffset = ProducerReset.GetOffset(log.Config, log.Partition.Partition);
        NextOffset = Math.Max(plan.BaseOffset, plan.View.LogStartOffset);
    }

    /// <summary>The offset of the next batch that the segment needs.</summary>
    public long NextOffset { get; private set; }

    /// <summary>The disk space that the segment needs, together with the other segments of a missing range.</summary>
    public long RequiredBytes => Plan.Missing?.EstimateSize(Plan.View, _config) ?? Plan.SizeBytes;

    /// <summary>The size of the batches so far.</summary>
    public int SizeBytes => (int)_sizeBytes;

    /// <summary>Whether the segment has all its batches. A missing range of unknown size is split at the usual segment size.</summary>
    public bool IsComplete => NextOffset == Plan.EndOffset || HasOriginalSize || (Plan.SizeBytes < 0 && _sizeBytes >= _config.SegmentBytes);

    /// <summary>Whether a source has had valid batches that do not fit into this log.</summary>
    public bool HasMismatch { get; private set; }

    internal RebuildPlan Plan { get; }

    /// <summary>The producer snapshot after the finished segment, if the log lacks it.</summary>
    internal byte[]? LostSnapshot { get; private set; }

    /// <summary>The offset after the range that the complete segment covers.</summary>
    internal long EndOffset => HasOriginalSize ? Plan.EndOffset : NextOffset;

    // A corrupt segment can have gained or lost bytes, so its size counts only if offsets are unused.
    private bool HasOriginalSize => _sizeBytes == Plan.SizeBytes && (_isSparse || NextOffset == Plan.EndOffset);

    /// <summary>Appends the batches that continue the segment, and returns their size.</summary>
    /// <exception cref="IOException">The disk failed or is full.</exception>
    public int Append(ReadOnlySpan<byte> batches)
    {
        var before = _sizeBytes;
        while (!IsComplete && StoredBatch.TryRead(batches, out var batch) && batch.SizeBytes <= batches.Length)
        {
            var bytes = batches[..(int)batch.SizeBytes];
            if (!batch.HasValidCrc(bytes) || !TryAppend(batch, bytes))
            {
                break;
            }

            batches = batches[bytes.Length..];
        }

        return (int)(_sizeBytes - before);
    }

    /// <summary>Derives the indexes of the complete segment, and syncs its files. Returns false if the segment must not be used.</summary>
    /// <exception cref="IOException">The disk failed or is full.</exception>
    public bool TryFinish()
    {
        var transactions = new RebuiltTransactions(
            Plan,
            _writer!.WriteBatches(),
            EndOffset,
            _resetOffset,
            _nowMs - _config.ProducerIdExpirationMs
        );
        HasMismatch = (_isSparse && !HasOriginalSize) || !transactions.TryIndex();
        LostSnapshot = transactions.LostSnapshot;
        if (!HasMismatch)
        {
            // Readers of older views must not load the indexes of the new segment.
            Array.ForEach(Plan.Old, segment => segment.LoadIndexes());
            _finished = _writer!.Finish();
            _writer = null;
        }

        return !HasMismatch;
    }

    /// <summary>Deletes the files, unless the log has taken them.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    public void Dispose()
    {
        try
        {
            _output?.Dispose();
            _writer?.Abandon();
            if (TakeSegment() is { } unused)
            {
                CleanedWriter.Discard(unused.Disk, unused);
            }
        }
        finally
        {
            _onEnded();
        }
    }

    /// <summary>Transfers the finished segment to the caller, or returns null if another has it. Thread-safe.</summary>
    internal Segment? TakeSegment() => Interlocked.Exchange(ref _finished, null);

    private bool TryAppend(in StoredBatch batch, ReadOnlySpan<byte> bytes)
    {
        if (batch.BaseOffset >= Plan.EndOffset && _sizeBytes == Plan.SizeBytes)
        {
            // The original segment has ended with unused offsets too.
            _isSparse = true;
            return false;
        }

        var isSparse = batch.BaseOffset > NextOffset || batch.Header.RecordCount != batch.LastOffset - batch.BaseOffset + 1;
        if (
            batch.Magic != RecordBatchHeader.MagicV2
            || batch.BaseOffset < (_sizeBytes == 0 ? Plan.BaseOffset : NextOffset)
            || batch.LastOffset < NextOffset
            || batch.LastOffset >= Math.Min(Plan.EndOffset, Plan.BaseOffset + int.MaxValue)
            || batch.LeaderEpoch != Plan.View.Epochs.GetEpochAt(Math.Max(batch.BaseOffset, NextOffset))
            || _sizeBytes + bytes.Length > (isSparse || _isSparse ? Plan.SizeBytes : int.MaxValue)
        )
        {
            HasMismatch = true;
            return false;
        }

        _output ??= new ByteWriter();
        _writer ??= new CleanedWriter(Plan.Old.FirstOrDefault() ?? Plan.Next, Plan.BaseOffset, _config.IndexIntervalBytes, _output);
        var start = _output.Length;
        _output.WriteSpan(bytes);
        (NextOffset, _sizeBytes, _isSparse) = (batch.LastOffset + 1, _sizeBytes + bytes.Length, _isSparse || isSparse);
        return _writer.TryAppend(start, aborted: null);
    }
}

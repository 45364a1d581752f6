using Barnabas.Base.Seams;
using Barnabas.Log.Batches;
using Barnabas.Log.Epochs;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Validates every batch of a data file and rebuilds the segment's indexes. Invalid bytes followed by a valid batch are a corrupt range,
/// and are kept. Invalid bytes at the end are a torn tail. Used once. Owned by the thread that recovers the log.
/// </summary>
internal sealed class SegmentScan(Segment segment, IDiskFile data, long fileBytes, LogConfig config, long nextSegmentOffset)
{
    private const int WindowBytes = 1 << 18;
    private byte[] _window = [];
    private long _windowStart;
    private int _windowLength;
    private long _next = segment.BaseOffset;

    /// <summary>The offset after the last valid batch, or the base offset if the segment is empty.</summary>
    internal long NextOffset => _next;

    /// <summary>The position of the torn tail, or the file length if there is none.</summary>
    internal long ValidBytes { get; private set; }

    /// <summary>Whether the scan stopped at invalid bytes although valid batches follow them.</summary>
    internal bool EndsAtHole { get; private set; }

    /// <summary>The first unused offset between the last batch and the valid batch or the start of the file before it, or null.</summary>
    internal long? LastGapOffset { get; private set; }

    /// <summary>Scans the file.</summary>
    /// <param name="epochs">The leader epochs before this segment.</param>
    /// <param name="hasValidSegmentAfter">Returns whether a later segment starts with a valid batch.</param>
    /// <param name="endsLog">Returns whether the scan stops at invalid bytes instead of skipping them.</param>
    internal LeaderEpochs Run(LeaderEpochs epochs, Func<bool> hasValidSegmentAfter, Predicate<CorruptRange>? endsLog = null)
    {
        var (position, validEnd) = (0L, 0L);
        while (position < fileBytes)
        {
            if (TryReadBatch(position, out var batch) && !IsMisplaced(position, batch))
            {
                LastGapOffset = batch.BaseOffset > _next && position == validEnd ? _next : null;
                segment.Append(batch.LastOffset, batch.MaxTimestamp, (int)batch.SizeBytes, config.IndexIntervalBytes);
                epochs = IsEpochContradicted(position, batch, epochs) ? epochs : epochs.WithBatch(batch.LeaderEpoch, batch.BaseOffset);
                _next = batch.LastOffset + 1;
                validEnd = position += batch.SizeBytes;
                continue;
            }

            var validPosition = FindValidBatch(position + 1, out var nextOffset);
            if (validPosition < 0 && !hasValidSegmentAfter())
            {
                break;
            }

            var end = validPosition < 0 ? fileBytes : validPosition;
            var range = new CorruptRange(
                segment.BaseOffset,
                (int)position,
                (int)end,
                _next,
                validPosition < 0 ? long.MaxValue : nextOffset
            );
            if (endsLog?.Invoke(range) == true)
            {
                EndsAtHole = true;
                break;
            }

            segment.Skip(range);
            position = end;
        }

        ValidBytes = position;
        _window = [];
        return epochs;
    }

    /// <summary>Returns whether a complete, valid batch with plausible offsets starts at the position.</summary>
    internal bool TryReadBatch(long position, out StoredBatch batch)
    {
        if (
            !StoredBatch.TryRead(ReadBytes(position, StoredBatch.HeaderBytes), out batch)
            || position + batch.SizeBytes > fileBytes
            || !CanFollow(batch)
        )
        {
            return false;
        }

        // A corrupt length can claim most of the file, which must not be loaded as a whole.
        var end = position + batch.SizeBytes;
        var checksum = new BatchChecksum(ReadBytes(position, (int)Math.Min(batch.SizeBytes, WindowBytes)));
        for (position += WindowBytes; position < end; position += WindowBytes)
        {
            checksum.Append(ReadBytes(position, (int)Math.Min(end - position, WindowBytes)));
        }

        return checksum.IsValid;
    }

    /// <summary>
    /// Returns the corrupt ranges from a batch boundary to the first valid batch after <paramref name="position"/>. Changes nothing.
    /// </summary>
    internal List<CorruptRange> FindCorruptRanges(int from, int position)
    {
        var ranges = new List<CorruptRange>();
        while (from <= position && from < fileBytes)
        {
            if (TryReadBatch(from, out var batch) && !IsMisplaced(from, batch))
            {
                (_next, from) = (batch.LastOffset + 1, from + (int)batch.SizeBytes);
                continue;
            }

            var valid = FindValidBatch(from + 1, out var nextOffset);
            ranges.Add(
                new(segment.BaseOffset, from, (int)(valid < 0 ? fileBytes : valid), _next, valid < 0 ? nextSegmentOffset : nextOffset)
            );
            from = ranges[^1].EndPosition;
        }

        return ranges;
    }

    /// <summary>
    /// Returns the position of the first batch that ends at or after the log start offset, even if earlier bytes are corrupt. Returns 0 if
    /// corrupt bytes before that batch may hide a record that is not deleted. The caller keeps the segment open.
    /// </summary>
    internal static int FindLogStart(LogView view, Segment segment)
    {
        var nextOffset = view.GetNextOffset(view.FindSegmentIndex(segment.BaseOffset));
        return view.LogStartOffset > segment.BaseOffset
            ? new SegmentScan(segment, segment.Data, segment.SizeBytes, LogConfig.Default, nextOffset).SkipTo(view.LogStartOffset)
            : 0;
    }

    private int SkipTo(long offset)
    {
        var position = 0;
        while (position < fileBytes)
        {
            if (TryReadBatch(position, out var batch) && !IsMisplaced(position, batch))
            {
                if (batch.LastOffset >= offset)
                {
                    // If no batch has that offset, a corrupt base offset may have made a retained batch look deleted.
                    return batch.BaseOffset <= offset ? position : 0;
                }

                (_next, position) = (batch.LastOffset + 1, position + (int)batch.SizeBytes);
            }
            else if (FindCorruptRanges(position, position) is [var range] && range.NextOffset <= offset)
            {
                position = range.EndPosition;
            }
            else
            {
                return 0;
            }
        }

        return nextSegmentOffset <= offset ? position : 0;
    }

    private bool CanFollow(in StoredBatch batch) =>
        batch.LastOffset >= batch.BaseOffset
        && batch.BaseOffset >= _next
        && batch.LastOffset < nextSegmentOffset
        && batch.LastOffset - segment.BaseOffset <= int.MaxValue;

    /// <summary>
    /// Returns whether a batch follows an offset gap and the next batch does not start after it. In that case the batch's base offset,
    /// which the checksum does not cover, is corrupt. A gap alone is normal in a compacted log.
    /// </summary>
    private bool IsMisplaced(long position, in StoredBatch batch) =>
        batch.BaseOffset > _next && TryReadBatch(position + batch.SizeBytes, out var next) && next.BaseOffset <= batch.LastOffset;

    /// <summary>
    /// Returns whether a batch starts a new leader epoch, but the next batch has a lower epoch. In that case the first batch's epoch, which
    /// the checksum does not cover, is corrupt.
    /// </summary>
    private bool IsEpochContradicted(long position, in StoredBatch batch, LeaderEpochs epochs) =>
        batch.LeaderEpoch > epochs.Latest && TryReadBatch(position + batch.SizeBytes, out var next) && next.LeaderEpoch < batch.LeaderEpoch;

    /// <summary>Returns the position of the next valid magic 2 batch, found by searching for the magic byte, or -1.</summary>
    private long FindValidBatch(long from, out long baseOffset)
    {
        baseOffset = -1;
        var position = from + RecordBatchHeader.MagicAt;
        while (position < fileBytes)
        {
            var bytes = ReadBytes(position, 1 << 16);
            var magic = bytes.IndexOf((byte)RecordBatchHeader.MagicV2);
            if (magic < 0)
            {
                position += bytes.Length;
                continue;
            }

            var start = position + magic - RecordBatchHeader.MagicAt;
            if (TryReadBatch(start, out var batch))
            {
                baseOffset = batch.BaseOffset;
                return start;
            }

            position += magic + 1;
        }

        return -1;
    }

    /// <summary>Returns <paramref name="length"/> bytes of the file, or fewer at its end.</summary>
    private ReadOnlySpan<byte> ReadBytes(long position, int length)
    {
        length = (int)Math.Min(length, fileBytes - position);
        if (position < _windowStart || position + length > _windowStart + _windowLength)
        {
            if (_window.Length < length)
            {
                _window = new byte[Math.Min(Math.Max(length, WindowBytes), fileBytes)];
            }

            _windowStart = position;
            _windowLength = data.Read(_window.AsSpan(0, (int)Math.Min(_window.Length, fileBytes - position)), position);
        }

        CorruptLogException.ThrowIfShort(data, _windowStart + _windowLength, position + length);
        return _window.AsSpan((int)(position - _windowStart), length);
    }
}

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
    internal long GoodBytes { get; private set; }

    /// <summary>Whether the scan stopped at invalid bytes although valid batches follow them.</summary>
    internal bool EndsAtHole { get; private set; }

    /// <summary>Scans the file.</summary>
    /// <param name="epochs">The leader epochs before this segment.</param>
    /// <param name="isGoodBehind">Returns whether a later segment starts with a valid batch.</param>
    /// <param name="stopFromOffset">The offset from which the scan stops at invalid bytes instead of skipping them.</param>
    internal LeaderEpochs Run(LeaderEpochs epochs, Func<bool> isGoodBehind, long stopFromOffset = long.MaxValue)
    {
        var at = 0L;
        while (at < fileBytes)
        {
            if (TryReadBatch(at, out var frame) && !IsMisplaced(at, frame))
            {
                segment.Append(frame.LastOffset, frame.MaxTimestamp, (int)frame.SizeBytes, config.IndexIntervalBytes);
                epochs = IsEpochTakenBack(at, frame, epochs) ? epochs : epochs.Fitting(frame.LeaderEpoch, frame.BaseOffset);
                _next = frame.LastOffset + 1;
                at += frame.SizeBytes;
                continue;
            }

            var good = FindGoodBatch(at + 1, out var nextOffset);
            if (good < 0 && !isGoodBehind())
            {
                break;
            }

            if (_next >= stopFromOffset)
            {
                EndsAtHole = true;
                break;
            }

            var end = good < 0 ? fileBytes : good;
            segment.Skip(new LogDamage(segment.BaseOffset, (int)at, (int)end, _next, good < 0 ? long.MaxValue : nextOffset));
            at = end;
        }

        GoodBytes = at;
        _window = [];
        return epochs;
    }

    /// <summary>Returns whether a complete, valid batch with plausible offsets starts at the position.</summary>
    internal bool TryReadBatch(long at, out StoredBatch frame)
    {
        if (!StoredBatch.TryRead(Bytes(at, StoredBatch.HeaderBytes), out frame) || at + frame.SizeBytes > fileBytes || !CanFollow(frame))
        {
            return false;
        }

        return frame.HasValidCrc(Bytes(at, (int)frame.SizeBytes));
    }

    private bool CanFollow(in StoredBatch frame) =>
        frame.LastOffset >= frame.BaseOffset && frame.BaseOffset >= _next && frame.LastOffset < nextSegmentOffset
        && frame.LastOffset - segment.BaseOffset <= int.MaxValue;

    /// <summary>
    /// Returns whether a batch leaves an offset gap that the next batch falls into. Its base offset, which the checksum does not cover, is
    /// then corrupt. A gap alone is normal in a compacted log.
    /// </summary>
    private bool IsMisplaced(long at, in StoredBatch frame) =>
        frame.BaseOffset > _next && TryReadBatch(at + frame.SizeBytes, out var behind) && behind.BaseOffset <= frame.LastOffset;

    /// <summary>
    /// Returns whether a batch starts a new epoch, but the next batch has a lower one. Its epoch, which the checksum does not cover, is
    /// then corrupt.
    /// </summary>
    private bool IsEpochTakenBack(long at, in StoredBatch frame, LeaderEpochs epochs) =>
        frame.LeaderEpoch > epochs.Latest
        && TryReadBatch(at + frame.SizeBytes, out var behind) && behind.LeaderEpoch < frame.LeaderEpoch;

    /// <summary>Returns the position of the next valid magic 2 batch, found by searching for the magic byte, or -1.</summary>
    private long FindGoodBatch(long from, out long baseOffset)
    {
        baseOffset = -1;
        var at = from + RecordBatchHeader.MagicAt;
        while (at < fileBytes)
        {
            var bytes = Bytes(at, 1 << 16);
            var magic = bytes.IndexOf((byte)RecordBatchHeader.MagicV2);
            if (magic < 0)
            {
                at += bytes.Length;
                continue;
            }

            var start = at + magic - RecordBatchHeader.MagicAt;
            if (TryReadBatch(start, out var frame))
            {
                baseOffset = frame.BaseOffset;
                return start;
            }

            at += magic + 1;
        }

        return -1;
    }

    /// <summary>Returns <paramref name="length"/> bytes of the file, or fewer at its end.</summary>
    private ReadOnlySpan<byte> Bytes(long at, int length)
    {
        length = (int)Math.Min(length, fileBytes - at);
        if (at < _windowStart || at + length > _windowStart + _windowLength)
        {
            if (_window.Length < length)
            {
                _window = new byte[Math.Min(Math.Max(length, WindowBytes), fileBytes)];
            }

            _windowStart = at;
            _windowLength = data.Read(_window.AsSpan(0, (int)Math.Min(_window.Length, fileBytes - at)), at);
        }

        return _window.AsSpan((int)(at - _windowStart), Math.Min(length, (int)(_windowStart + _windowLength - at)));
    }
}

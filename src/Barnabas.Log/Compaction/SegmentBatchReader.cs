using Barnabas.Log.Batches;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Compaction;

/// <summary>
/// Reads the batches of sealed segments in order and verifies their checksums and offsets, so that corrupt data never gets a new checksum.
/// Owned by its compaction job, which keeps the view's segments open.
/// </summary>
internal sealed class SegmentBatchReader(LogView view, int windowBytes)
{
    private byte[] _window = [];
    private Segment? _segment;
    private int _windowStart,
        _windowLength,
        _next;
    private int _batchStart,
        _length;
    private long _nextOffset,
        _endOffset;

    /// <summary>The current batch. Valid until the next call to <see cref="MoveNext"/>.</summary>
    internal ReadOnlySpan<byte> Batch => _window.AsSpan(_batchStart, _length);

    /// <summary>The reason that reading stopped before the end of the segment, or null.</summary>
    internal string? Error { get; private set; }

    internal void Open(Segment segment, int position)
    {
        _segment = segment;
        _next = position;
        _windowLength = 0;
        _nextOffset = segment.BaseOffset;
        _endOffset = view.GetNextOffset(view.FindSegmentIndex(segment.BaseOffset));
    }

    /// <summary>Advances to the next batch. Returns false at the end of the segment, or after setting <see cref="Error"/>.</summary>
    internal bool MoveNext(out RecordBatchHeader header)
    {
        header = default;
        if (_next >= _segment!.SizeBytes)
        {
            return false;
        }

        Load(StoredBatch.HeaderBytes);
        if (!StoredBatch.TryRead(Window, out var frame) || frame.SizeBytes > _segment.SizeBytes - _next)
        {
            return Stop("is not a valid batch");
        }

        if (frame.Magic != RecordBatchHeader.MagicV2)
        {
            return Stop($"is a message in the old format v{frame.Magic}, which can be fetched but not compacted");
        }

        _length = (int)frame.SizeBytes;
        Load(_length);
        if (Window.Length < _length || !frame.HasValidCrc(Window[.._length]))
        {
            return Stop("is a batch with an invalid checksum");
        }

        // The checksum does not cover the base offset.
        if (frame.BaseOffset < _nextOffset || frame.BaseOffset >= _endOffset || frame.LastOffset >= _endOffset)
        {
            return Stop("is a batch whose offsets are out of order");
        }

        _nextOffset = frame.LastOffset + 1;
        _batchStart = _next - _windowStart;
        _next += _length;
        header = frame.Header;
        return true;
    }

    private ReadOnlySpan<byte> Window => _window.AsSpan(_next - _windowStart, _windowLength - (_next - _windowStart));

    private bool Stop(string reason)
    {
        Error = $"the data at byte {_next} of {_segment!.GetPath(SegmentNames.Data)} {reason}";
        return false;
    }

    /// <summary>Ensures that the window holds this many bytes from the next batch on, or all bytes up to the end of the segment.</summary>
    private void Load(int length)
    {
        length = Math.Min(length, _segment!.SizeBytes - _next);
        if (_windowLength > 0 && _next >= _windowStart && _next + length <= _windowStart + _windowLength)
        {
            return;
        }

        if (_window.Length < Math.Max(length, windowBytes))
        {
            _window = new byte[Math.Max(length, windowBytes)];
        }

        _windowStart = _next;
        var readLength = Math.Min(_window.Length, _segment.SizeBytes - _next);
        _windowLength = _segment.Data.Read(_window.AsSpan(0, readLength), _next);
    }
}

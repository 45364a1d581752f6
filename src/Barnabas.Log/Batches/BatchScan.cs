using Barnabas.Base.Seams;
using Barnabas.Log.Recovery;

namespace Barnabas.Log.Batches;

/// <summary>
/// Iterates over the batch headers of a file through a small buffer that the caller supplies. Owned by its creator. The bytes below the
/// given end position must not change.
/// </summary>
internal ref struct BatchScan
{
    private readonly IByteSource _data;
    private readonly Span<byte> _buffer;
    private readonly ReadOnlySpan<CorruptRange> _corruptRanges;
    private readonly int _end;
    private int _bufferStart;
    private int _bufferLength;
    private int _next;

    /// <summary>
    /// Starts at <paramref name="position"/>, which must be the first byte of a batch, and stops at <paramref name="end"/>. Known corrupt
    /// ranges are skipped.
    /// </summary>
    internal BatchScan(IByteSource data, int position, int end, Span<byte> buffer, ReadOnlySpan<CorruptRange> corruptRanges = default)
    {
        _corruptRanges = corruptRanges;
        _data = data;
        _buffer = buffer;
        _end = end;
        _next = position;
    }

    /// <summary>The position of the current batch.</summary>
    internal int Position { get; private set; }

    /// <summary>The position of the next batch.</summary>
    internal readonly int NextPosition => _next;

    /// <summary>Whether the scan stopped early, at bytes that are not a complete batch.</summary>
    internal bool HasInvalidBatch { get; private set; }

    /// <summary>Reads the next header. Returns false at the end position, or at bytes that are not a batch.</summary>
    internal bool MoveNext(out StoredBatch batch)
    {
        batch = default;
        SkipCorruptRanges();
        if (_next >= _end)
        {
            return false;
        }

        Position = _next;
        if (!StoredBatch.TryRead(ReadHeaderBytes(Position), out batch) || Position + batch.SizeBytes > _end)
        {
            HasInvalidBatch = true;
            return false;
        }

        _next = (int)(Position + batch.SizeBytes);
        return true;
    }

    private void SkipCorruptRanges()
    {
        foreach (var range in _corruptRanges)
        {
            if (range.Position <= _next && _next < range.EndPosition)
            {
                _next = range.EndPosition;
            }
        }
    }

    private ReadOnlySpan<byte> ReadHeaderBytes(int position)
    {
        var length = Math.Min(StoredBatch.HeaderBytes, _end - position);
        if (position < _bufferStart || position + length > _bufferStart + _bufferLength)
        {
            _bufferStart = position;
            _bufferLength = _data.Read(_buffer[..Math.Min(_buffer.Length, _end - position)], position);
        }

        var start = position - _bufferStart;
        return _buffer.Slice(start, Math.Max(0, Math.Min(length, _bufferLength - start)));
    }
}

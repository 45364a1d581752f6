using Barnabas.Base.Seams;
using Barnabas.Log.Batches;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Repair;

/// <summary>
/// Verifies the batches of one segment in steps, bypassing the page cache, and marks its corrupt ranges, so that reads avoid them. Owned by
/// its creator. Blocks.
/// </summary>
public sealed class SegmentCheck
{
    private readonly LogView _view;
    private readonly int _index;
    private BatchVerifier _verifier;
    private int _start,
        _position;

    /// <summary>Begins with the segment of a view that contains an offset.</summary>
    public SegmentCheck(LogView view, long offset)
    {
        (_view, _index) = (view, view.FindSegmentIndex(offset));
        _verifier = new BatchVerifier(Segment.BaseOffset, EndOffset);
    }

    /// <summary>The offset after the segment.</summary>
    public long EndOffset => _view.GetNextOffset(_index);

    /// <summary>Whether all bytes are verified, or the log has deleted, replaced or truncated the segment.</summary>
    public bool IsDone => _position >= End || _view.Generation.HasEnded;

    /// <summary>Whether the segment has a corrupt range.</summary>
    public bool IsCorrupt => Segment.CorruptRanges is not null;

    private Segment Segment => _view.Segments[_index];

    private int End => _view.GetEndPosition(_index);

    /// <summary>
    /// Rereads the batches at which the verification of a slice failed, and marks them if they are corrupt. The caller holds the slice.
    /// </summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static void Mark(LogView view, in LogSlice slice, BatchVerifier failed) =>
        Mark(view, slice.SegmentIndex, slice.Bytes.Position + failed.ValidBytes);

    /// <summary>Verifies the next bytes, and returns their number.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public int Step(Span<byte> buffer)
    {
        if (IsDone || !Segment.Lease.TryRetain())
        {
            _position = End;
            return 0;
        }

        try
        {
            var bytes = buffer[..Math.Min(buffer.Length, End - _position)];
            CorruptLogException.ThrowIfShort(
                Segment.Data,
                _position + Segment.Data.ReadUncached(bytes, _position),
                _position + bytes.Length
            );
            _position += bytes.Length;
            _verifier.Append(bytes);
            if (!_verifier.IsValid || (_position == End && _start + _verifier.ValidBytes < End))
            {
                SkipInvalid(_start + _verifier.ValidBytes);
            }

            return bytes.Length;
        }
        finally
        {
            Segment.Lease.Release();
        }
    }

    /// <summary>Ends the check after a <see cref="Step"/> has thrown, and optionally marks the unverified rest as corrupt.</summary>
    public void GiveUp(bool marksRest)
    {
        if (marksRest && !_view.Generation.HasEnded)
        {
            Segment.AddCorruptRange(new(Segment.BaseOffset, _start + _verifier.ValidBytes, End, _verifier.NextOffset, EndOffset));
        }

        _position = End;
    }

    private void SkipInvalid(int position)
    {
        Mark(_view, _index, position);

        // If the second read has found no fault, the first one was wrong, and the next check covers the rest.
        var range = Segment.CorruptRanges?.LastOrDefault(each => each.Position <= position && position <= each.EndPosition);
        _start = _position = range?.EndPosition > _start ? range.EndPosition : End;
        _verifier = new BatchVerifier(range?.NextOffset ?? EndOffset, EndOffset);
    }

    // The scan starts at an intact batch, which shows the first damaged offset. A corrupt base offset is noticed only at the next batch.
    private static void Mark(LogView view, int index, int position)
    {
        var segment = view.Segments[index];
        var from = position;
        List<CorruptRange> ranges;
        do
        {
            from = Math.Max(0, segment.Offsets.FindLastPosition(0, from - 1));
            var scan = new SegmentScan(segment, segment.Data, view.GetEndPosition(index), LogConfig.Default, view.GetNextOffset(index));
            ranges = scan.FindCorruptRanges(from, position);
        } while (from > 0 && ranges is [var first, ..] && first.Position == from);

        if (!view.Generation.HasEnded)
        {
            ranges.ForEach(segment.AddCorruptRange);
        }
    }
}

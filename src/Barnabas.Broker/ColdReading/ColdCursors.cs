using Barnabas.Log.Segments;

namespace Barnabas.Broker.ColdReading;

/// <summary>
/// The positions at which recent cold reads have ended, which predict the next reads. Guarded by the lock of its
/// <see cref="ColdBlockCache"/>.
/// </summary>
internal sealed class ColdCursors
{
    private const int MaxCursors = 128;
    private const long ActiveUs = 1_000_000;

    // The least recently used cursor is first.
    private readonly List<(SliceOrigin Origin, int Position, long UsedUs)> _cursors = [];

    /// <summary>The number of segments that have a cursor.</summary>
    public int SegmentCount { get; private set; }

    /// <summary>Records a read. It continues the nearest earlier one, because the page cache may have served the bytes between.</summary>
    public void Advance(in SliceOrigin origin, int start, int end, long nowUs)
    {
        var index = FindNearest(origin, start);
        if (index >= 0 || _cursors.Count == MaxCursors)
        {
            RemoveAt(Math.Max(0, index));
        }

        SegmentCount += HasCursor(origin) ? 0 : 1;
        _cursors.Add((origin, end, nowUs));
    }

    /// <summary>Returns how many bytes the nearest consumer reads before it needs a block, or the maximum value if none will.</summary>
    public int GetDistance(ColdBlock block) =>
        FindNearest(block.Origin, block.End - 1) is >= 0 and var index ? Math.Max(0, block.Start - _cursors[index].Position) : int.MaxValue;

    /// <summary>Returns whether a consumer has read in the last second, and is now within an inclusive range of positions.</summary>
    public bool HasActive(in SliceOrigin origin, int minPosition, int maxPosition, long nowUs)
    {
        foreach (var (segment, position, usedUs) in _cursors)
        {
            if (segment.IsSameSegment(origin) && position >= minPosition && position <= maxPosition && nowUs - usedUs < ActiveUs)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Forgets the consumers that have stopped.</summary>
    public void Expire(long usedBeforeUs)
    {
        while (_cursors.Count > 0 && _cursors[0].UsedUs <= usedBeforeUs)
        {
            RemoveAt(0);
        }
    }

    private void RemoveAt(int index)
    {
        var origin = _cursors[index].Origin;
        _cursors.RemoveAt(index);
        SegmentCount -= HasCursor(origin) ? 0 : 1;
    }

    private bool HasCursor(in SliceOrigin origin) => FindNearest(origin, int.MaxValue) >= 0;

    private int FindNearest(in SliceOrigin origin, int maxPosition)
    {
        var (nearest, position) = (-1, -1);
        for (var i = 0; i < _cursors.Count; i++)
        {
            var cursor = _cursors[i];
            if (cursor.Origin.IsSameSegment(origin) && cursor.Position > position && cursor.Position <= maxPosition)
            {
                (nearest, position) = (i, cursor.Position);
            }
        }

        return nearest;
    }
}

using Barnabas.Log.Indexes;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Compaction;

/// <summary>Groups adjacent segments that fit into one segment at their current sizes. Owned by one compaction job.</summary>
internal ref struct SegmentGroups(LogView view, int count, LogConfig config)
{
    private int _next,
        _counted;
    private long _bytes,
        _indexBytes,
        _timeIndexBytes;

    /// <summary>Groups the first <paramref name="count"/> segments of a view, in order. Each group has at least one segment.</summary>
    internal static Queue<Segment[]> Create(LogView view, int count, LogConfig config)
    {
        var groups = new Queue<Segment[]>();
        var builder = new SegmentGroups(view, count, config);
        while (builder._next < count)
        {
            groups.Enqueue(builder.NextGroup());
        }

        return groups;
    }

    private Segment[] NextGroup()
    {
        var first = _counted = _next;
        _bytes = view.Segments[_next++].SizeBytes;
        _indexBytes = _timeIndexBytes = 0;
        while (_next < count && Fits(first))
        {
            _bytes += view.Segments[_next++].SizeBytes;
        }

        return view.Segments[first.._next];
    }

    private bool Fits(int first)
    {
        var segment = view.Segments[_next];
        var isInRange = segment.SizeBytes == 0 || view.GetNextOffset(_next) - 1 - view.Segments[first].BaseOffset <= int.MaxValue;
        if (!isInRange || _bytes + segment.SizeBytes > config.SegmentBytes)
        {
            return false;
        }

        // Index sizes are checked last, because counting entries may read a file, and most segments are too large to merge anyway.
        for (; _counted <= _next; _counted++)
        {
            _indexBytes += view.Segments[_counted].Offsets.Count * (long)OffsetIndex.EntryBytes;
            _timeIndexBytes += view.Segments[_counted].Times.Count * (long)TimeIndex.EntryBytes;
        }

        return _indexBytes <= config.MaxIndexBytes && _timeIndexBytes <= config.MaxIndexBytes;
    }
}

using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Topics;
using Barnabas.Log;
using Barnabas.Log.Epochs;

namespace Barnabas.Cluster.Tiering.Segments;

/// <summary>The offsets that one remote segment supplies to a log. Immutable.</summary>
/// <param name="Segment">The segment, which may extend beyond the range.</param>
/// <param name="Start">The first offset.</param>
/// <param name="End">The offset after the last.</param>
public readonly record struct RemoteRange(RemoteSegment Segment, long Start, long End)
{
    /// <summary>The offset up to which this range and the following ones have no hole.</summary>
    public long CoveredEnd { get; init; }

    public bool IsWhole => Start == Segment.StartOffset && End == Segment.EndOffset;
}

/// <summary>Consecutive offsets that no remote segment supplies. The end is exclusive. Immutable.</summary>
public readonly record struct OffsetHole(long Start, long End);

/// <summary>
/// The remote part of one log: the finished copies that match its epoch history, in order and without overlaps. Immutable.
/// </summary>
public sealed class RemoteRanges
{
    private readonly RemoteRange[] _all,
        _withAborts;

    /// <summary>Selects from segments that are ordered by their start offsets.</summary>
    public RemoteRanges(IEnumerable<RemoteSegment> segments, LeaderEpochs history)
    {
        var ranges = new List<RemoteRange>();

        // In an overlap, the segment that starts later is used. It may replace a part of a copy that the store has lost.
        var open = new Stack<(RemoteSegment Segment, long End)>();
        var offset = 0L;
        foreach (var segment in segments)
        {
            if (segment.State == RemoteSegmentState.CopyFinished && segment.FindValidEnd(history) is var end && end > segment.StartOffset)
            {
                AddRangesUpTo(segment.StartOffset);
                open.Push((segment, end));
                LastRestartOffset = Math.Max(LastRestartOffset, end == segment.EndOffset ? end : 0);
            }
        }

        AddRangesUpTo(long.MaxValue);
        _all = [.. ranges];
        for (var i = _all.Length - 1; i >= 0; i--)
        {
            Check.That(_all[i].Start < _all[i].End && (i == 0 || _all[i - 1].End <= _all[i].Start));
            var isContinued = i + 1 < _all.Length && _all[i + 1].Start == _all[i].End;
            _all[i] = _all[i] with { CoveredEnd = isContinued ? _all[i + 1].CoveredEnd : _all[i].End };
        }

        _withAborts = Array.FindAll(_all, range => range.Segment.HasAborts);

        void AddRangesUpTo(long limit)
        {
            while (offset < limit && open.TryPeek(out var top))
            {
                if (top.End <= offset)
                {
                    open.Pop();
                    continue;
                }

                ranges.Add(new RemoteRange(top.Segment, offset, Math.Min(top.End, limit)));
                offset = ranges[^1].End;
            }

            offset = limit;
        }
    }

    /// <summary>The offset after the last range, or 0.</summary>
    public long EndOffset => _all is [.., var last] ? last.End : 0;

    /// <summary>The highest end of a segment that belongs to the log entirely, or 0. A follower can restart only at such an end.</summary>
    public long LastRestartOffset { get; }

    /// <summary>
    /// Returns the ranges that overlap the offsets from <paramref name="start"/> up to <paramref name="end"/> (exclusive).
    /// </summary>
    public ReadOnlySpan<RemoteRange> Between(long start, long end) => Select(_all, start, end);

    /// <summary>Like <see cref="Between"/>, for the segments that have a transaction index.</summary>
    public ReadOnlySpan<RemoteRange> WithAbortsBetween(long start, long end) => Select(_withAborts, start, end);

    /// <summary>Returns the first offset at or after the given one that no range covers.</summary>
    public long GetCoveredEnd(long offset) => Between(offset, offset + 1) is [var range] ? range.CoveredEnd : offset;

    /// <summary>Returns the first covered offset after an uncovered one, or <paramref name="limit"/> if that is lower.</summary>
    public long GetHoleEnd(long offset, long limit) => Between(offset, limit) is [var next, ..] ? next.Start : limit;

    /// <summary>Returns the uncovered offsets from <paramref name="start"/> up to <paramref name="end"/> (exclusive).</summary>
    public IEnumerable<OffsetHole> ListHoles(long start, long end)
    {
        while ((start = GetCoveredEnd(start)) < end)
        {
            yield return new(start, start = GetHoleEnd(start, end));
        }
    }

    /// <summary>Returns the exception for a log that has neither a local nor a remote copy of an offset.</summary>
    public TieredStorageException DescribeHole(long offset, LogView view)
    {
        var end = GetHoleEnd(offset, view.LocalLogStartOffset);
        return new(
            $"{TopicNames.RemoteLogMetadata} lists no segment for the offsets {offset} to {end - 1}. "
                + $"The leader searches the store for them. Only if their objects are lost for good, delete the records before offset {end}"
        );
    }

    private static ReadOnlySpan<RemoteRange> Select(ReadOnlySpan<RemoteRange> ranges, long start, long end) =>
        start < end
            ? ranges[~ranges.BinarySearch(new Bound(start, IsStart: true))..~ranges.BinarySearch(new Bound(end, IsStart: false))]
            : [];

    private readonly record struct Bound(long Offset, bool IsStart) : IComparable<RemoteRange>
    {
        public int CompareTo(RemoteRange other) => (IsStart ? other.End <= Offset : other.Start < Offset) ? 1 : -1;
    }
}

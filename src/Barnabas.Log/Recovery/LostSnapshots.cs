using Barnabas.Log.Producers;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Collects the producer snapshots that a crash between a roll and its flush has lost. Without the snapshot after a segment, a repair of
/// that segment would need a copy of the whole log. Used once. Owned by the thread that loads the log.
/// </summary>
/// <param name="segments">All segments of the log.</param>
/// <param name="scanned">The segments that recovery has verified.</param>
/// <param name="stored">The offsets of the snapshot files.</param>
internal sealed class LostSnapshots(Segment[] segments, HashSet<Segment> scanned, List<long> stored)
{
    // The snapshots stay in memory until the flush, and an operator may have deleted those of thousands of segments.
    private const int MaxSegments = 16;

    /// <summary>The snapshots, in ascending order.</summary>
    public List<(long Offset, byte[] Bytes)> Rebuilt { get; } = [];

    /// <summary>Keeps the replayed state at the start of a segment, unless it has a file or follows a corrupt or missing range.</summary>
    public void OnSegmentStart(Segment segment, ProducerStates states)
    {
        var index = Array.IndexOf(segments, segment, Math.Max(0, segments.Length - MaxSegments));
        if (
            index > 0
            && scanned.Contains(segments[index - 1])
            && !stored.Contains(segment.BaseOffset)
            && segment.BaseOffset > Rebuilt.LastOrDefault().Offset
            && segments.Take(index).All(each => each.CorruptRanges is null)
            && segments.Take(index + 1).All(each => each.MissingBefore is null)
        )
        {
            Rebuilt.Add((segment.BaseOffset, ProducerSnapshot.ToBytes(states)));
        }
    }
}

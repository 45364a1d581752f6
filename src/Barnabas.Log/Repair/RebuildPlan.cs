using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Repair;

/// <summary>The segment that a repair writes. Immutable.</summary>
/// <param name="View">The log when the repair began.</param>
/// <param name="BaseOffset">The base offset of the new segment.</param>
/// <param name="EndOffset">The offset after its range.</param>
/// <param name="Next">The segment after the damage.</param>
/// <param name="SizeBytes">The size that the range had, or -1 if that is unknown.</param>
internal sealed record RebuildPlan(LogView View, long BaseOffset, long EndOffset, Segment Next, int SizeBytes)
{
    /// <summary>The range whose start the segment restores, or null if the segment is corrupt.</summary>
    public MissingRange? Missing { get; private init; }

    /// <summary>The segment that is replaced, if there is one. A shortened segment that still has batches stays.</summary>
    public Segment[] Old => Array.FindAll(View.Segments, segment => segment.BaseOffset == BaseOffset);

    /// <summary>The segments before the new one.</summary>
    public Segment[] Earlier => Array.FindAll(View.Segments, segment => segment.BaseOffset < BaseOffset);

    /// <summary>Whether the segment starts with deleted records, which other replicas do not serve.</summary>
    public bool IsTrimmed => View.LogStartOffset > BaseOffset;

    /// <summary>Plans to replace a sealed, corrupt segment.</summary>
    public static RebuildPlan ForCorrupt(LogView view, int index) =>
        new(
            view,
            view.Segments[index].BaseOffset,
            view.Segments[index + 1].FirstExpectedOffset,
            view.Segments[index + 1],
            view.Segments[index].SizeBytes
        );

    /// <summary>Plans to restore the first lost segment before <paramref name="next"/> that is not deleted.</summary>
    public static RebuildPlan ForMissing(LogView view, Segment next)
    {
        var missing = next.MissingBefore!;
        var firstOffset = Math.Max(missing.FirstOffset, view.LogStartOffset);
        var marker = missing.Markers.Where(each => each.BaseOffset <= firstOffset).MaxBy(each => each.BaseOffset);
        var baseOffset = Math.Max(missing.FirstOffset, marker?.BaseOffset ?? 0);
        var endOffset = missing.Markers.Select(each => each.BaseOffset).Where(each => each > firstOffset).Append(next.BaseOffset).Min();
        var sizeBytes = marker is { IsInferred: false }
            ? marker.SizeBytes - (Array.Find(view.Segments, segment => segment.BaseOffset == marker.BaseOffset)?.SizeBytes ?? 0)
            : -1;
        return new(view, baseOffset, endOffset, next, marker?.NextOffset == endOffset ? sizeBytes : -1) { Missing = missing };
    }
}

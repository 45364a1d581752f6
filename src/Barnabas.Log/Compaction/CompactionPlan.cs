using Barnabas.Log.Batches;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Compaction;

/// <summary>
/// The cleanable range of a log and its dirty ratio. Created from a published view on any background thread, and executed by a
/// <see cref="CompactionJob"/>. Immutable.
/// </summary>
public sealed class CompactionPlan
{
    private CompactionPlan(LogView view, long firstDirty, long firstUncleanable, long cleanBytes, long dirtyBytes)
    {
        View = view;
        FirstDirtyOffset = firstDirty;
        FirstUncleanableOffset = firstUncleanable;
        CleanBytes = cleanBytes;
        DirtyBytes = dirtyBytes;
    }

    /// <summary>The offset below which no key appears twice.</summary>
    public long FirstDirtyOffset { get; }

    /// <summary>
    /// The base offset of the first segment that must not be cleaned: the active segment, the segment that contains the last stable offset,
    /// or the first segment with records newer than <c>min.compaction.lag.ms</c>.
    /// </summary>
    public long FirstUncleanableOffset { get; }

    /// <summary>The size of the log below the first dirty offset.</summary>
    public long CleanBytes { get; }

    /// <summary>The size of the log between the first dirty offset and the first uncleanable offset.</summary>
    public long DirtyBytes { get; }

    /// <summary>The dirty share of the cleanable range, from 0 to 1.</summary>
    public double DirtyRatio => DirtyBytes == 0 ? 0 : (double)DirtyBytes / (CleanBytes + DirtyBytes);

    /// <summary>Whether a record has waited for compaction longer than <c>max.compaction.lag.ms</c>.</summary>
    public bool IsOverdue { get; private init; }

    internal LogView View { get; }

    /// <summary>
    /// Creates a plan, or returns null if nothing can be compacted. Reads a few batch headers if <c>max.compaction.lag.ms</c> is set.
    /// </summary>
    public static CompactionPlan? Create(LogView view, LogConfig config, long nowMs)
    {
        var dirty =
            view.FirstDirtyOffset < view.LocalLogStartOffset || view.FirstDirtyOffset > view.LogEndOffset
                ? view.LocalLogStartOffset
                : view.FirstDirtyOffset;
        var end = FindFirstUncleanable(view, dirty, config, nowMs);
        var clean = 0L;
        var dirtyBytes = 0L;
        var isOverdue = false;
        for (var i = 0; i < end; i++)
        {
            var segment = view.Segments[i];
            clean += segment.BaseOffset < dirty ? segment.SizeBytes : 0;
            if (view.GetNextOffset(i) > dirty)
            {
                dirtyBytes += segment.SizeBytes;
                isOverdue |= ExceedsLag(segment, config.MaxCompactionLagMs, nowMs);
            }
        }

        return dirtyBytes == 0
            ? null
            : new CompactionPlan(view, dirty, view.Segments[end].BaseOffset, clean, dirtyBytes) { IsOverdue = isOverdue };
    }

    /// <summary>Returns the plan limited to the given number of leading segments, or null if none of them is dirty.</summary>
    internal CompactionPlan? LimitTo(int segments) =>
        View.FindSegmentIndex(FirstUncleanableOffset) == segments ? this
        : View.Segments[segments].BaseOffset <= FirstDirtyOffset ? null
        : new CompactionPlan(View, FirstDirtyOffset, View.Segments[segments].BaseOffset, CleanBytes, DirtyBytes) { IsOverdue = IsOverdue };

    /// <summary>Returns the index of the first segment that must not be cleaned.</summary>
    private static int FindFirstUncleanable(LogView view, long dirty, LogConfig config, long nowMs)
    {
        var end = Math.Min(view.FindSegmentIndex(view.LastStableOffset), view.Segments.Length - 1);
        for (var i = view.FindSegmentIndex(dirty); config.MinCompactionLagMs > 0 && i < end; i++)
        {
            if (view.Segments[i].RetentionTimestampMs > nowMs - config.MinCompactionLagMs)
            {
                return i;
            }
        }

        return end;
    }

    private static bool ExceedsLag(Segment segment, long lagMs, long nowMs)
    {
        if (lagMs == long.MaxValue || !segment.Lease.TryRetain())
        {
            return false;
        }

        try
        {
            Span<byte> buffer = stackalloc byte[StoredBatch.HeaderBytes];
            var scan = new BatchScan(segment.Data, 0, segment.SizeBytes, buffer);
            return scan.MoveNext(out var first) && first.MaxTimestamp > 0 && first.MaxTimestamp < nowMs - Math.Max(0, lagMs);
        }
        finally
        {
            segment.Lease.Release();
        }
    }
}

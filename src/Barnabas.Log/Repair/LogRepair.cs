using Barnabas.Log.Compaction;
using Barnabas.Log.Flushing;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Repair;

/// <summary>
/// Starts the rebuilds of a log's damaged segments, and installs their results with the swap of compaction. Owned by the log's owner.
/// </summary>
public sealed class LogRepair
{
    private readonly PartitionLog _log;
    private readonly FlushBacklog _backlog;

    internal LogRepair(PartitionLog log, FlushBacklog backlog) => (_log, _backlog) = (log, backlog);

    /// <summary>The corrupt range that counts as <see cref="PartitionLog.Missing"/>, or null.</summary>
    internal MissingRange? CopyRequest { get; private set; }

    /// <summary>
    /// Returns whether only a copy of a whole log can repair this one. Compacted replicas differ, so a range of another could restore a
    /// record whose tombstone this log has removed. A tiered log that has lost its oldest segment lacks the producer state before it.
    /// </summary>
    public static bool NeedsCopy(LogView view, LogConfig config, DamagedRange damage) =>
        config.Cleanup.HasFlag(CleanupPolicy.Compact)
        || view.FirstDirtyOffset > 0
        || (config.Tiering is not null && damage.FirstOffset < view.FirstSegmentOffset);

    /// <summary>
    /// Creates the rebuild of the first segment of a range. Returns null if the range is gone, or until its segment is sealed and flushed,
    /// and has left the shared journal. Rolls the log if necessary, which can throw <see cref="IOException"/>.
    /// </summary>
    public SegmentRebuild? Begin(DamagedRange damage, long nowMs)
    {
        var view = _log.View;
        if (_log.IsFailed || !DamagedRange.List(view).Contains(damage))
        {
            return null;
        }

        var index = view.FindSegmentIndex(damage.IsMissing ? damage.NextOffset : damage.FirstOffset);
        if (!damage.IsMissing && index == view.Segments.Length - 1)
        {
            _log.Roll(nowMs);
            return null;
        }

        // A shortened segment must keep its marker, which the swap of a corrupt one replaces.
        if (
            !damage.IsMissing
            && view.Segments[index + 1].MissingBefore?.Markers.Exists(marker => marker.BaseOffset == view.Segments[index].BaseOffset)
                == true
        )
        {
            return null;
        }

        // A pending flush would overwrite the new segment's files, and a replay of the shared journal its bytes. The rebuild
        // also needs the producer snapshot that the flush writes.
        var plan = damage.IsMissing ? RebuildPlan.ForMissing(view, view.Segments[index]) : RebuildPlan.ForCorrupt(view, index);
        Segment[] affected = [.. plan.Earlier, .. plan.Old];
        var isBusy =
            _backlog.CountFlushed(affected) < affected.Length
            || _backlog.HasUnwrittenSnapshot(plan.Next.BaseOffset)
            || affected.Any(segment => segment.Lease.Journaled is not null);
        return !isBusy && _log.Compaction.TryExclude() is { } onEnded ? new SegmentRebuild(_log, plan, nowMs, onEnded) : null;
    }

    /// <summary>
    /// Publishes a finished segment. Returns null, and changes nothing, if the log has changed around it. The returned job renames the
    /// files, and must run in order with the log's other jobs before the rebuild is disposed.
    /// </summary>
    public SwapJob? Install(SegmentRebuild rebuild)
    {
        var (plan, writer) = (rebuild.Plan, _log.Writer);
        if (
            _log.IsFailed
            || plan.View.Generation.HasEnded
            || (plan.Missing is not null && plan.Next.MissingBefore != plan.Missing)
            || !writer.Segments.Contains(plan.Old.FirstOrDefault() ?? plan.Next)
            || rebuild.TakeSegment() is not { } segment
        )
        {
            return null;
        }

        if (plan.Old is [var old])
        {
            segment.MissingBefore = old.MissingBefore;
            segment.FollowsRestored = old.FollowsRestored;
            writer.Swap(plan.Old, segment);
        }
        else
        {
            writer.Insert(segment);
        }

        if (rebuild.LostSnapshot is { } snapshot)
        {
            _log.AddProducerSnapshot(rebuild.EndOffset, snapshot);
        }

        var markers = plan.Missing is null ? default((Action, Action)?) : ShrinkMissing(plan, segment, rebuild.EndOffset);

        // A reader that finds no missing range must also find the view with the new segment.
        _log.RefreshView();
        _log.FindMissing();
        _log.RefreshView();
        return _log.Compaction.CreateSwap(new CleanedGroup(plan.Old, segment) { Markers = markers });
    }

    /// <summary>Treats a corrupt range as <see cref="PartitionLog.Missing"/>, so that the replica copies the whole log.</summary>
    public void RequestCopy(DamagedRange damage)
    {
        CopyRequest = new MissingRange(damage.FirstOffset, damage.NextOffset) { IsCorrupt = true };
        _log.FindMissing();
    }

    internal void CancelCopy()
    {
        CopyRequest = null;
        _log.FindMissing();
    }

    // The markers are the only evidence of the loss, so they are deleted after the new segment is durable.
    private (Action Before, Action After) ShrinkMissing(RebuildPlan plan, Segment restored, long endOffset)
    {
        var (missing, next) = (plan.Missing!, plan.Next);
        var obsolete = missing.Markers.FindAll(marker => marker.BaseOffset < endOffset);
        var remaining = missing.Markers.FindAll(marker => marker.BaseOffset >= endOffset);
        var isMarked = endOffset == next.BaseOffset || remaining.Exists(marker => marker.BaseOffset == endOffset);
        var rest = isMarked ? null : SealMarker.Describe(next, endOffset, next.BaseOffset, SealMarker.UnknownSize);
        missing.IsRestored = next.FollowsRestored = true;
        next.MissingBefore =
            endOffset == next.BaseOffset
                ? null
                : new MissingRange(endOffset, next.BaseOffset) { Markers = rest is null ? remaining : [rest, .. remaining] };
        var previous = plan.Earlier.LastOrDefault();
        return (() => rest?.Store(next.Disk), ReplaceMarkers);

        void ReplaceMarkers()
        {
            SealMarker.Delete(next.Disk, obsolete);
            if (previous is not null)
            {
                SealMarker.Remove([previous]);
                SealMarker.Create(previous, restored.BaseOffset);
            }

            SealMarker.Create(restored, endOffset);
        }
    }
}

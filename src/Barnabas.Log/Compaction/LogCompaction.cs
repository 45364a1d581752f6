using Barnabas.Base.Seams;
using Barnabas.Log.Flushing;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Compaction;

/// <summary>Starts compaction jobs for one log and applies their results. Owned by the log's owner.</summary>
public sealed class LogCompaction
{
    private readonly PartitionLog _log;
    private readonly SegmentWriter _writer;
    private readonly FlushBacklog _backlog;
    private readonly IDisk _disk;
    private SwapJob? _swap;
    private int _truncations;

    // A second job would overwrite the files of the first. The job's thread clears this.
    private volatile bool _hasJob;

    internal LogCompaction(PartitionLog log, SegmentWriter writer, FlushBacklog backlog, LoadedLog loaded)
    {
        _log = log;
        _writer = writer;
        _backlog = backlog;
        _disk = loaded.Disk;
        FirstDirtyOffset = loaded.FirstDirtyOffset;
    }

    /// <summary>The offset below which no key appears twice, or -1 if unknown.</summary>
    internal long FirstDirtyOffset { get; private set; }

    /// <summary>
    /// Whether no job may start or change the log, because it is being copied. A copy that has a key's old record would otherwise miss the
    /// tombstone or the transaction marker that compaction removes before the copy reaches it.
    /// </summary>
    public bool IsPaused { get; set; }

    /// <summary>
    /// Creates a job for the flushed part of the plan. Unflushed segments are excluded, because their pending flush would overwrite the new
    /// segment's files. Returns null if no dirty segment is flushed, a planned segment is no longer in the log, the log has failed, or an
    /// earlier job is not disposed. Run the job on a background thread, call <see cref="Swap"/> after each cleaned group, then call
    /// <see cref="Complete"/>.
    /// </summary>
    public CompactionJob? Begin(CompactionPlan plan, CompactionOptions options)
    {
        var sources = plan.View.Segments.AsSpan(0, plan.View.FindSegmentIndex(plan.FirstUncleanableOffset));

        // The swap syncs the segments with the markers that the job has seen, so those must not be cached.
        if (_hasJob || IsPaused || _log.IsFailed || _log.HasCachedBytes || _log.Missing is not null || _writer.IndexOf(sources) < 0)
        {
            return null;
        }

        sources = sources[.._backlog.CountFlushed(sources)];

        // A replay of the shared journal would write a segment's entries into the file that has replaced it.
        sources = Array.FindIndex(plan.View.Segments, 0, sources.Length, s => s.Lease.Journaled is not null) is >= 0 and var journaled
            ? sources[..journaled]
            : sources;
        if (plan.LimitTo(sources.Length) is not { } flushed)
        {
            return null;
        }

        foreach (var segment in sources)
        {
            segment.Lease.Retain();
        }

        var job = new CompactionJob(
            new CompactionInput
            {
                Disk = _disk,
                Plan = flushed,
                Options = options,
                Producers = new LiveProducers(_log.Producers),
                Generation = _truncations,
                OnEnded = () => _hasJob = false,
            }
        );
        _hasJob = true;
        return job;
    }

    /// <summary>
    /// Publishes the group that the last step cleaned in place of its source segments. Returns null, and changes nothing, if a source
    /// segment is gone, or the log was truncated or has failed. The returned job renames the files, and must run in order with the log's
    /// other jobs before compaction continues.
    /// </summary>
    public SwapJob? Swap(CompactionJob job)
    {
        var group = job.Cleaned!;
        if (IsPaused || _log.IsFailed || _writer.IndexOf(group.Old) < 0 || job.Generation != _truncations)
        {
            return null;
        }

        _swap = new SwapJob(_disk, group, GetUnsyncedMarkerSegments(job));
        _writer.Swap(group.Old, group.New);
        job.DetachCleaned();
        _log.RefreshView();
        return _swap;
    }

    /// <summary>Keeps jobs from starting until the result is called, from any thread. Returns null if a job exists.</summary>
    internal Action? TryExclude()
    {
        if (_hasJob)
        {
            return null;
        }

        _hasJob = true;
        return () => _hasJob = false;
    }

    /// <summary>Creates the swap of a repaired segment, which a truncation then finishes first.</summary>
    internal SwapJob CreateSwap(CleanedGroup group) => _swap = new SwapJob(_disk, group, []);

    /// <summary>
    /// Returns the unsynced segments that may hold transaction markers on which the job relied. If a power failure lost such a marker, its
    /// transaction would be open again, although compaction has already removed the records that the transaction superseded. The job's
    /// source segments were flushed earlier.
    /// </summary>
    private Segment[] GetUnsyncedMarkerSegments(CompactionJob job)
    {
        var from = Math.Max(job.FirstUncleanableOffset, _log.RecoveryPoint);
        var segments = _writer.Segments;
        return job.MarkersEnd <= from
            ? []
            : [.. segments.Where((s, i) => s.BaseOffset < job.MarkersEnd && (s == segments[^1] || segments[i + 1].BaseOffset > from))];
    }

    /// <summary>Records the job's end offset as the start of the next compaction, unless the log was truncated in the meantime.</summary>
    public void Complete(CompactionJob job)
    {
        if (!_log.IsFailed && job.Generation == _truncations)
        {
            FirstDirtyOffset = job.EndOffset;
            _log.RefreshView();
        }
    }

    /// <summary>
    /// Completes a pending swap, so that the segment files have their final names before a truncation. See
    /// <see cref="SwapJob.FinishSwap"/>. Blocks.
    /// </summary>
    internal void FinishSwap() => _swap?.FinishSwap();

    internal void OnTruncated(long logEnd)
    {
        _truncations++;
        FirstDirtyOffset = Math.Min(FirstDirtyOffset, logEnd);
    }
}

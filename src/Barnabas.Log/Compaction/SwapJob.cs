using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Compaction;

/// <summary>
/// Renames the files of a group that the log has already swapped in memory, and deletes the old files. The job runs on a background thread,
/// in order with the log's other jobs: <see cref="Run"/> immediately, and <see cref="Remove"/> after <c>file.delete.delay.ms</c>. A crash
/// before the first directory sync leaves the old segments; after a later crash, recovery completes the swap. Owned by the thread that
/// claims the job first: the background thread, or the log's owner when it must truncate and cannot wait for the job queue.
/// </summary>
public sealed class SwapJob
{
    private const int Waiting = 0,
        Running = 1,
        Ended = 2;
    private static readonly string[] IndexesFirst = [.. SegmentNames.SegmentSuffixes.Reverse()];
    private readonly IDisk _disk;
    private readonly CleanedGroup _group;
    private readonly Segment[] _markers;
    private readonly ResumableSteps _steps;
    private int _state;

    /// <summary>Retains the segments whose transaction markers must be synced before the swap.</summary>
    internal SwapJob(IDisk disk, CleanedGroup group, Segment[] markers)
    {
        _disk = disk;
        _group = group;
        _markers = markers;
        _steps = new ResumableSteps(PlanRenames());
        Array.ForEach(markers, segment => segment.Lease.Retain());
    }

    private string Directory => _group.New.Directory;

    /// <summary>
    /// Renames the files, unless that is already done. May be retried after a <see cref="ResourceExhaustedException"/>.
    /// </summary>
    public void Run()
    {
        if (Interlocked.CompareExchange(ref _state, Running, Waiting) != Waiting)
        {
            return;
        }

        var state = Ended;
        try
        {
            _steps.Run();
        }
        catch (ResourceExhaustedException)
        {
            state = Waiting;
            throw;
        }
        finally
        {
            Volatile.Write(ref _state, state);
        }
    }

    /// <summary>Deletes and closes the old files. Call it only once.</summary>
    public void Remove()
    {
        foreach (var segment in _group.Old)
        {
            foreach (var suffix in SegmentNames.SegmentSuffixes.Append(SegmentNames.ProducerSnapshot))
            {
                _disk.Delete(segment.GetPath(suffix) + SegmentNames.Deleted);
            }
        }

        Abandon();
    }

    /// <summary>
    /// Closes the old files without changing them. Call it if neither <see cref="Run"/> nor <see cref="Remove"/> will follow.
    /// </summary>
    public void Abandon()
    {
        foreach (var segment in _group.Old.Concat(_markers))
        {
            segment.Lease.Release();
        }
    }

    /// <summary>
    /// Runs the job, or waits for another thread to finish it. The log's owner calls this before a truncation, which needs the final file
    /// names. If the other thread runs out of disk space, this thread retries the job and throws any resulting exception. Blocks.
    /// </summary>
    internal void FinishSwap()
    {
        while (Volatile.Read(ref _state) != Ended)
        {
            Run();
            SpinWait.SpinUntil(() => Volatile.Read(ref _state) != Running);
        }
    }

    private Action[] PlanRenames()
    {
        long? markedNextOffset = null;
        var (removeMarkers, createMarkers) = _group.Markers ?? (RemoveMarkers, CreateMarker);
        return
        [
            DeleteLeftovers,
            () => markedNextOffset = _group.Old.LastOrDefault()?.SealMarker?.NextOffset,
            removeMarkers,
            // The markers that compaction relied on must be durable before any record is deleted because of them.
            () => Array.ForEach(_markers, segment => segment.Data.Sync()),
            () => RenameNewFiles("compact.before-swap-name", SegmentNames.Cleaned, SegmentNames.Swap),
            () => SyncNames("compact.before-swap-is-durable"),
            RenameOldFiles,
            () => RenameNewFiles("compact.before-final-name", SegmentNames.Swap, ""),
            () => SyncNames("compact.before-names-are-durable"),
            createMarkers,
        ];

        void RemoveMarkers() => SealMarker.Remove(_group.Old);

        void CreateMarker()
        {
            if (markedNextOffset is { } nextOffset)
            {
                SealMarker.Create(_group.New, nextOffset);
            }
        }
    }

    // The data file is renamed first. While a data file has the .swap suffix, recovery deletes the indexes that have their final names,
    // because it assumes that they belong to the old segments.
    private void RenameNewFiles(string faultPoint, string from, string to)
    {
        foreach (var suffix in SegmentNames.SegmentSuffixes)
        {
            FaultPoint.Here(faultPoint);
            Rename(_group.New.GetPath(suffix), from, to);
        }
    }

    private void RenameOldFiles()
    {
        for (var i = _group.Old.Length - 1; i >= 0; i--)
        {
            // The data file is renamed last. While it exists, recovery deletes the segment's other files with it.
            foreach (var suffix in IndexesFirst)
            {
                FaultPoint.Here("compact.before-old-goes");
                Rename(_group.Old[i].GetPath(suffix), "", SegmentNames.Deleted);
            }

            if (i > 0)
            {
                Rename(_group.Old[i].GetPath(SegmentNames.ProducerSnapshot), "", SegmentNames.Deleted);
            }
        }
    }

    private void SyncNames(string faultPoint)
    {
        FaultPoint.Here(faultPoint);
        _disk.SyncDirectory(Directory);
    }

    /// <summary>
    /// Deletes the <c>.deleted</c> files of earlier swaps ahead of their delay, so that every <c>.deleted</c> file from this group's base
    /// offset on belongs to this swap. Recovery restores such files if the new segment is corrupt.
    /// </summary>
    private void DeleteLeftovers()
    {
        foreach (var entry in _disk.List(Directory))
        {
            if (SegmentNames.TryParseAny(entry.Name, SegmentNames.Deleted, out var offset) && offset >= _group.New.BaseOffset)
            {
                _disk.Delete(Path.Join(Directory, entry.Name));
            }
        }
    }

    private void Rename(string path, string from, string to)
    {
        if (_disk.FileExists(path + from))
        {
            _disk.Rename(path + from, path + to);
        }
    }
}

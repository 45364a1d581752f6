using Barnabas.Base.Seams;
using Barnabas.Log.Epochs;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Flushing;

/// <summary>Tracks the changes that have not been handed to a flush job yet. Owned by the log's owner.</summary>
internal sealed class FlushBacklog(IDisk disk, string directory, LogCloser closer)
{
    private const int MaxSealedPerJob = 8;
    private readonly List<Segment> _sealed = [];
    private readonly List<PendingSnapshot> _snapshots = [];

    // Unlike the list above, this one keeps the snapshots that jobs have taken. Null until the first snapshot.
    private List<PendingSnapshot>? _unwritten;
    private bool _epochsChanged;
    private bool _directoryChanged;
    private bool _wasTruncated;
    private bool _hasUnmarked;
    private SegmentWriter? _markedLog;
    private List<SealMarker>? _lostEnd;

    /// <summary>
    /// Whether a roll or truncation needs to be made durable. A new partition directory or leader epoch alone does not trigger a flush,
    /// which saves one file write per new partition. This is safe because recovery rebuilds the epochs from the batches above the recovery
    /// point, and only a flush advances the recovery point.
    /// </summary>
    internal bool HasWork => _sealed.Count > 0 || _snapshots.Count > 0 || _wasTruncated || _hasUnmarked;

    /// <summary>Writes what remains when the log closes.</summary>
    internal LogCloser Closer => closer;

    /// <summary>Creates a backlog with the indexes, snapshots and leader epochs that recovery rebuilt but has not written yet.</summary>
    internal static FlushBacklog FromLoadedLog(LoadedLog loaded)
    {
        var backlog = new FlushBacklog(loaded.Disk, loaded.DirectoryPath, new LogCloser(loaded)) { _directoryChanged = true };
        backlog._sealed.AddRange(loaded.Unflushed);
        backlog._epochsChanged = !ReferenceEquals(loaded.Epochs, loaded.StoredEpochs);
        backlog._lostEnd = loaded.LostEnd;
        foreach (var (offset, bytes) in loaded.LostSnapshots)
        {
            backlog.AddSnapshot(offset, bytes);
        }

        return backlog;
    }

    /// <summary>Makes the jobs create a <see cref="SealMarker"/> for every flushed segment from now on.</summary>
    internal void MarkSegments(SegmentWriter writer)
    {
        if (_markedLog is null)
        {
            _markedLog = writer;
            _hasUnmarked = _lostEnd is not null || FindUnmarked(long.MaxValue).Length > 0;
        }
    }

    internal void OnMarkerRemoved() => _hasUnmarked = true;

    internal void AddSealed(Segment segment) => _sealed.Add(segment);

    internal void AddSnapshot(long offset, byte[] bytes)
    {
        _snapshots.Add(new PendingSnapshot(offset, bytes));
        _unwritten?.RemoveAll(static snapshot => snapshot.Bytes is null);
        (_unwritten ??= []).Add(_snapshots[^1]);
    }

    /// <summary>Returns the latest snapshot that has no file yet, as on a full disk, or null.</summary>
    internal (long Offset, byte[] Bytes)? FindUnwrittenSnapshot()
    {
        (long Offset, byte[] Bytes)? latest = null;
        foreach (var snapshot in _unwritten ?? [])
        {
            if (snapshot.Bytes is { } bytes && snapshot.Offset >= (latest?.Offset ?? 0))
            {
                latest = (snapshot.Offset, bytes);
            }
        }

        return latest;
    }

    /// <summary>Returns whether a snapshot has no file yet, even if a job has taken it.</summary>
    internal bool HasUnwrittenSnapshot(long offset) => _unwritten?.Exists(each => each.Offset == offset && each.Bytes is not null) == true;

    internal void DropSnapshotsAbove(long offset)
    {
        _snapshots.RemoveAll(snapshot => snapshot.Offset > offset);
        _unwritten?.RemoveAll(snapshot => snapshot.Offset > offset);
    }

    /// <summary>Returns the number of leading segments that have no pending flush.</summary>
    internal int CountFlushed(ReadOnlySpan<Segment> segments)
    {
        var count = 0;
        while (count < segments.Length && !_sealed.Contains(segments[count]))
        {
            count++;
        }

        return count;
    }

    internal void OnEpochsChanged() => _epochsChanged = true;

    internal void OnDirectoryChanged() => _directoryChanged = true;

    /// <summary>
    /// Drops what a truncation made obsolete: segments that were deleted or truncated, and snapshots after the new log end offset.
    /// </summary>
    internal void OnTruncated(Segment[] segments, long logEnd)
    {
        _sealed.RemoveAll(segment => !segments.Contains(segment));
        DropSnapshotsAbove(logEnd);
        _epochsChanged = true;
        _directoryChanged = true;
        _wasTruncated = true;
        closer.OnTruncated();
    }

    /// <summary>Removes deleted segments from the backlog.</summary>
    internal void Remove(ReadOnlySpan<Segment> deleted)
    {
        foreach (var segment in deleted)
        {
            _sealed.Remove(segment);
        }
    }

    /// <summary>
    /// Creates a job for the oldest sealed segments of an open log. The job size is limited so that, after a crash left many segments
    /// unflushed, the recovery point advances early and the flushes of other logs are not delayed. <paramref name="endOffset"/> is the base
    /// offset of the active segment.
    /// </summary>
    internal FlushJob TakeOldest(long endOffset, LogGeneration generation, LeaderEpochs epochs)
    {
        if (_sealed.Count <= MaxSealedPerJob)
        {
            return Take(null, endOffset, generation, epochs);
        }

        var later = _sealed[MaxSealedPerJob..];
        _sealed.RemoveRange(MaxSealedPerJob, later.Count);
        var end = later[0].BaseOffset;
        var laterSnapshots = _snapshots.FindAll(snapshot => snapshot.Offset > end);
        _snapshots.RemoveAll(snapshot => snapshot.Offset > end);
        var job = Take(null, end, generation, epochs);
        _sealed.AddRange(later);
        _snapshots.AddRange(laterSnapshots);
        _directoryChanged = true;
        return job;
    }

    /// <summary>Creates a job for the entire backlog.</summary>
    internal FlushJob Take(Segment? active, long endOffset, LogGeneration generation, LeaderEpochs epochs)
    {
        var job = new FlushJob(disk, directory)
        {
            Sealed = [.. _sealed],
            Unmarked = _hasUnmarked || _sealed.Count > 0 ? FindUnmarked(endOffset) : [],
            StaleMarkers = _markedLog is null ? null : _lostEnd,
            Active = active,
            DeletesActiveIndexes = active?.IndexedBytes >= 0,
            Snapshots = [.. _snapshots],
            Epochs = _epochsChanged ? epochs : null,
            IsDirectoryChanged = _directoryChanged,
            EndOffset = endOffset,
            Generation = generation,
        };
        active?.IndexedBytes = -1;
        closer.StoredEpochs = job.Epochs ?? closer.StoredEpochs;
        _sealed.Clear();
        _snapshots.Clear();
        _epochsChanged = false;
        _directoryChanged = false;
        _wasTruncated = false;
        _hasUnmarked = false;
        _lostEnd = _markedLog is null ? _lostEnd : null;
        return job.RetainSegments();
    }

    private (Segment, long)[] FindUnmarked(long endOffset) =>
        _markedLog?.Segments is { Length: > 1 } segments
            ?
            [
                .. from pair in segments.Zip(segments.Skip(1))
                where pair.First.SealMarker is null && pair.First.BaseOffset < endOffset
                select (pair.First, pair.Second.BaseOffset),
            ]
            : [];
}

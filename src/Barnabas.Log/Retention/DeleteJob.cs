using Barnabas.Base.Seams;
using Barnabas.Log.Flushing;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Retention;

/// <summary>
/// Deletes the files of segments that were removed from a log. Owned by the background thread that runs a log's jobs in creation order:
/// <see cref="Rename"/> immediately, and <see cref="Remove"/> after <c>file.delete.delay.ms</c>. Slices that are being sent stay readable.
/// After a crash between the two steps, the next startup deletes the files.
/// </summary>
public sealed class DeleteJob
{
    private readonly IDisk _disk;
    private readonly string _directory;
    private readonly Segment[] _segments;
    private readonly FlushJob _pendingFlush;
    private bool _isFlushed;

    internal DeleteJob(IDisk disk, string directory, Segment[] segments, FlushJob pendingFlush)
    {
        _disk = disk;
        _directory = directory;
        _segments = segments;
        _pendingFlush = pendingFlush;
    }

    public int SegmentCount => _segments.Length;

    /// <summary>
    /// Marks the files as deleted, oldest segment first, so that a crash leaves no gap. May be retried after a
    /// <see cref="ResourceExhaustedException"/>.
    /// </summary>
    public void Rename()
    {
        if (!_isFlushed)
        {
            _pendingFlush.RunAndKeepOpen();
            _pendingFlush.Abandon();
            _isFlushed = true;
        }

        SealMarker.Remove(_segments);
        RenameFiles();
    }

    /// <summary>Deletes and closes the files. Call it only once.</summary>
    public void Remove()
    {
        foreach (var (path, segment) in Files())
        {
            FaultPoint.Here("delete.before-remove");
            _disk.Delete(path + SegmentNames.Deleted);
            if (path.EndsWith(SegmentNames.Data, StringComparison.Ordinal))
            {
                segment.Lease.Release();
            }
        }
    }

    /// <summary>
    /// Closes the files without changing them. Call it if neither <see cref="Rename"/> nor <see cref="Remove"/> will follow.
    /// </summary>
    public void Abandon()
    {
        if (!_isFlushed)
        {
            _pendingFlush.Abandon();
        }

        foreach (var segment in _segments)
        {
            segment.Lease.Release();
        }
    }

    private void RenameFiles()
    {
        foreach (var (path, _) in Files())
        {
            if (_disk.FileExists(path))
            {
                FaultPoint.Here("delete.before-rename");
                _disk.Rename(path, path + SegmentNames.Deleted);
            }
        }

        Array.ForEach(_segments, segment => segment.RollMarker?.Delete(_disk));
        FaultPoint.Here("delete.before-directory-sync");
        _disk.SyncDirectory(_directory);
    }

    private IEnumerable<(string Path, Segment Segment)> Files()
    {
        foreach (var segment in _segments)
        {
            foreach (var suffix in SegmentNames.SegmentSuffixes)
            {
                yield return (segment.GetPath(suffix), segment);
            }

            yield return (segment.GetPath(SegmentNames.ProducerSnapshot), segment);
        }
    }
}

using Barnabas.Base.Seams;
using Barnabas.Log.Directories;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Copying;

/// <summary>
/// Copies as much of the end of a log as half of the free space holds, byte for byte, so that corrupt ranges are kept too. The newest
/// segment comes first, so the copied records are always consecutive. Owned by the log's owner, which lends it to a background loop for its
/// steps. The log must not be truncated meanwhile.
/// </summary>
public sealed class TailCopy : IDisposable
{
    private const int ChunkBytes = 1 << 20;
    private const string NoSpace = "too little disk space is free above the reserve";

    private readonly TailDirectories _directories;
    private readonly long _endOffset;
    private readonly List<(Segment Segment, int EndPosition)> _segments = [];
    private readonly List<(string Path, long Length)> _files = [];
    private byte[]? _buffer;

    // The bytes of the current segment that have been copied.
    private int _copied;

    /// <summary>Prepares a copy that starts at <paramref name="offset"/> or later. Never blocks.</summary>
    /// <param name="directories">The destination.</param>
    /// <param name="partition">The log's partition.</param>
    /// <param name="history">Identifies the truncation. Its copies share a directory.</param>
    /// <param name="view">The log.</param>
    /// <param name="offset">The first offset that is to be truncated.</param>
    public TailCopy(TailDirectories directories, TopicPartition partition, uint history, LogView view, long offset)
    {
        (_directories, _endOffset, FirstOffset) = (directories, view.LogEndOffset, offset);
        Tail = new(partition, directories.GetPath(partition, history, view.HighWatermark), offset, view.HighWatermark);
        for (var i = view.FindSegmentIndex(offset); i < view.Segments.Length; i++)
        {
            if (view.GetEndPosition(i) > 0)
            {
                view.Segments[i].Lease.Retain();
                _segments.Add((view.Segments[i], view.GetEndPosition(i)));
            }
        }
    }

    /// <summary>The records that are to be truncated, their directory, and the error with which a step has ended the copy.</summary>
    public KeptTail Tail { get; private set; }

    /// <summary>The offset from which the complete copy has all records.</summary>
    public long FirstOffset { get; private set; }

    /// <summary>Whether the copy is durable.</summary>
    public bool IsComplete { get; private set; }

    private IDisk Disk => _directories.Disk;

    /// <summary>Does the next part of the work, and returns the bytes written. Must not be called after an error. Blocks.</summary>
    /// <param name="hasSpace">Returns whether so many bytes may be written.</param>
    /// <exception cref="IOException">The disk failed or is full, or the directory was deleted.</exception>
    public int Step(Func<long, bool> hasSpace)
    {
        if (_buffer is null)
        {
            Begin(hasSpace);
        }
        else if (_segments.Count > 0)
        {
            return CopyChunk(hasSpace);
        }
        else
        {
            Disk.SyncDirectory(Path.GetDirectoryName(Tail.Path)!);
            IsComplete = IsIntact();
            Tail = Tail with { Error = IsComplete ? null : "the copy was deleted or changed" };
        }

        return 0;
    }

    /// <summary>Returns whether every copied file is known to exist with its length. Blocks.</summary>
    public bool IsIntact()
    {
        try
        {
            var lengths = Disk.List(Tail.Path).ToDictionary(entry => Path.Join(Tail.Path, entry.Name), entry => entry.Length);
            return _files.TrueForAll(file => lengths.GetValueOrDefault(file.Path, -1) >= file.Length);
        }
        catch (IOException)
        {
            return false;
        }
    }

    /// <summary>Releases the segments that have not been copied.</summary>
    public void Dispose()
    {
        _segments.ForEach(remaining => remaining.Segment.Lease.Release());
        _segments.Clear();
        _buffer = [];
    }

    private void Begin(Func<long, bool> hasSpace)
    {
        Tail = Tail with { Path = _directories.FindStarted(Tail.Partition, Tail.Path) };

        // The lowest offset that fits is never inside a batch. The other half of the space remains for the other partitions.
        bool Fits(long offset) => hasSpace(2 * Enumerable.Range(0, _segments.Count).Sum(i => (long)GetLength(i, offset)));
        for (var fitting = Fits(FirstOffset) ? FirstOffset : _endOffset; FirstOffset < fitting; )
        {
            var middle = FirstOffset + ((fitting - FirstOffset) / 2);
            (FirstOffset, fitting) = Fits(middle) ? (FirstOffset, middle) : (middle + 1, fitting);
        }

        if (FirstOffset == _endOffset)
        {
            Tail = Tail with { Error = NoSpace };
            return;
        }

        while (_segments.Count > 0 && GetLength(0, FirstOffset) == 0)
        {
            _segments[0].Segment.Lease.Release();
            _segments.RemoveAt(0);
        }

        Disk.CreateDirectory(Tail.Path);
        _buffer = new byte[ChunkBytes];
    }

    private int CopyChunk(Func<long, bool> hasSpace)
    {
        var (segment, endPosition) = _segments[^1];
        var length = GetLength(_segments.Count - 1, FirstOffset);
        var wanted = Math.Min(ChunkBytes, length - _copied);
        if (!hasSpace(wanted))
        {
            Tail = Tail with { Error = NoSpace };
            return 0;
        }

        var read = segment.Lease.Data.Read(_buffer.AsSpan(0, wanted), endPosition - length + _copied);
        var partial = Path.Join(Tail.Path, TailDirectories.PartialName);
        using (var file = Disk.Open(partial, _copied == 0 ? FileOpen.CreateOrTruncate : FileOpen.OpenOrCreate))
        {
            if (file.Length != _copied)
            {
                Tail = Tail with { Error = "the copy was deleted or changed" };
                return 0;
            }

            // One sync of a whole segment would hold up the syncs that acknowledgements wait for.
            file.Write(_buffer.AsSpan(0, read), _copied);
            file.Sync();
        }

        _copied += read;
        if (read < wanted)
        {
            // No retry would find the lost bytes, so the follower continues.
            Disk.Open(Path.Join(Tail.Path, TailDirectories.IncompleteName), FileOpen.OpenOrCreate).Dispose();
            Disk.SyncDirectory(Tail.Path);
        }

        if (read < wanted || _copied == length)
        {
            Publish(partial, SegmentNames.GetPath(Tail.Path, Math.Max(FirstOffset, segment.BaseOffset), SegmentNames.Data));
            segment.Lease.Release();
            _segments.RemoveAt(_segments.Count - 1);
            _copied = 0;
        }

        return read;
    }

    private void Publish(string partial, string path)
    {
        // A copy from before a power failure can have records that the log has lost since. It is therefore kept even if it began at
        // another offset, although the directory then has some records twice.
        if (Disk.List(Tail.Path).Any(entry => entry.Name == Path.GetFileName(path) && entry.Length > _copied))
        {
            Disk.Delete(partial);
        }
        else
        {
            Disk.Rename(partial, path);
        }

        Disk.SyncDirectory(Tail.Path);
        _files.Add((path, _copied));
    }

    // Returns the bytes of a segment from the batch that has the offset on.
    private int GetLength(int index, long offset)
    {
        var (segment, endPosition) = _segments[index];
        try
        {
            var isBefore = index + 1 < _segments.Count && _segments[index + 1].Segment.BaseOffset <= offset;
            return isBefore ? 0 : endPosition - segment.FindReadPosition(offset, endPosition);
        }
        catch (Exception e) when (e is CorruptLogException or FileNotFoundException)
        {
            return endPosition;
        }
    }
}

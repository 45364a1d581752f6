using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Copying;

/// <summary>
/// Copies the end of a log into a directory of segment files, byte for byte, so that corrupt ranges are kept too. Owned by the log's owner,
/// which lends it to a background loop for each step. The log must not be truncated meanwhile.
/// </summary>
public sealed class TailCopy : IDisposable
{
    private const int ChunkBytes = 1 << 20;

    private readonly IDisk _disk;
    private readonly long _offset;
    private readonly Queue<(Segment Segment, int EndPosition)> _segments = [];
    private byte[]? _buffer;

    // The first byte to copy from the current segment, or -1 before it is known, and how many have been copied.
    private int _startPosition = -1,
        _copied;

    internal TailCopy(IDisk disk, string path, LogView view, long offset)
    {
        (_disk, Path, _offset) = (disk, path, offset);
        for (var i = view.FindSegmentIndex(offset); i < view.Segments.Length; i++)
        {
            if (view.GetEndPosition(i) > 0)
            {
                view.Segments[i].Lease.Retain();
                _segments.Enqueue((view.Segments[i], view.GetEndPosition(i)));
            }
        }
    }

    /// <summary>The directory that receives the records.</summary>
    public string Path { get; }

    /// <summary>Whether the whole copy is durable.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>Copies and syncs the next chunk, and returns its size. It may be repeated after a lack of resources. Blocks.</summary>
    /// <exception cref="IOException">The disk failed or is full.</exception>
    public int Step()
    {
        _disk.CreateDirectory(Path);
        if (!_segments.TryPeek(out var current))
        {
            _disk.SyncDirectory(Path);
            _disk.SyncDirectory(System.IO.Path.GetDirectoryName(Path)!);
            IsComplete = true;
            return 0;
        }

        var (segment, endPosition) = current;
        _startPosition = _startPosition < 0 ? FindStart(segment, endPosition) : _startPosition;
        var position = _startPosition + _copied;
        var chunk = (_buffer ??= new byte[ChunkBytes]).AsSpan(0, Math.Min(ChunkBytes, endPosition - position));
        chunk = chunk[..segment.Lease.Data.Read(chunk, position)];
        using (var file = _disk.Open(SegmentNames.GetPath(Path, segment.BaseOffset, SegmentNames.Data), FileOpen.OpenOrCreate))
        {
            // One sync of a whole segment would hold up the syncs that acknowledgements wait for.
            file.Write(chunk, _copied);
            file.Sync();
        }

        _copied += chunk.Length;
        if (chunk.IsEmpty || position + chunk.Length == endPosition)
        {
            _segments.Dequeue().Segment.Lease.Release();
            (_startPosition, _copied) = (0, 0);
        }

        return chunk.Length;
    }

    /// <summary>Releases the segments that have not been copied.</summary>
    public void Dispose()
    {
        while (_segments.TryDequeue(out var remaining))
        {
            remaining.Segment.Lease.Release();
        }
    }

    private int FindStart(Segment segment, int endPosition)
    {
        try
        {
            return _offset <= segment.BaseOffset ? 0 : segment.FindReadPosition(_offset, endPosition);
        }
        catch (Exception e) when (e is CorruptLogException or FileNotFoundException)
        {
            return 0;
        }
    }
}

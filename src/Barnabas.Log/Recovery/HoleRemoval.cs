using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Removes holes from a data file during recovery. A hole is a corrupt byte range in unflushed data. The file is replaced atomically: after
/// a crash it is either unchanged or fully rewritten, and the next startup deletes any temporary copy. Stateless; blocks.
/// </summary>
internal static class HoleRemoval
{
    private const int ChunkBytes = 1 << 20;

    /// <summary>Rewrites a segment's data file without the holes, and returns the new open file.</summary>
    internal static IDiskFile Run(IDisk disk, Segment segment, CorruptRange[] holes)
    {
        var path = segment.GetPath(SegmentNames.Data);
        var temporary = path + ".tmp";
        using (var copy = disk.Open(temporary, FileOpen.CreateOrTruncate))
        {
            var from = 0L;
            var to = 0L;
            foreach (var hole in holes)
            {
                to += Copy(segment.Data, from, hole.Position, copy, to);
                from = hole.EndPosition;
            }

            Copy(segment.Data, from, segment.Data.Length, copy, to);
            copy.Sync();
        }

        FaultPoint.Here("holes.before-rename");
        disk.Rename(temporary, path);
        disk.SyncDirectory(segment.Directory);
        return disk.OpenCached(path, FileOpen.ReadWrite);
    }

    private static long Copy(IDiskFile source, long from, long end, IDiskFile target, long to)
    {
        var chunk = new byte[(int)Math.Min(ChunkBytes, end - from)];
        for (var at = from; at < end; )
        {
            var read = source.Read(chunk.AsSpan(0, (int)Math.Min(chunk.Length, end - at)), at);
            if (read == 0)
            {
                throw new CorruptLogException($"{source.Path} became shorter during recovery");
            }

            target.Write(chunk.AsSpan(0, read), to + at - from);
            at += read;
        }

        return end - from;
    }
}

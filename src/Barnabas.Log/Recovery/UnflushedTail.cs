using System.Buffers.Binary;
using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>
/// The end of a log, after its last acknowledged record, that a power failure or a failed sync has left with a hole. A disk writes
/// unsynced pages in any order, so valid batches can follow the hole. Stateless; blocks.
/// </summary>
public static class UnflushedTail
{
    /// <summary>The end of the name of a saved tail.</summary>
    public const string Suffix = ".tail.damaged";

    private const int SectorBytes = 512,
        CopyBytes = 1 << 20;

    /// <summary>
    /// Returns whether a range looks like a write that did not reach the disk: it ends its segment in the middle of a batch, or its part
    /// of a sector has only zeros. Changed bits do not look like that.
    /// </summary>
    public static bool IsUnwritten(IDisk disk, string directory, CorruptRange range)
    {
        using var data = disk.Open(SegmentNames.GetPath(directory, range.SegmentBaseOffset, SegmentNames.Data), FileOpen.Read);
        Span<byte> sector = stackalloc byte[SectorBytes];
        for (var position = range.Position; position < range.EndPosition; )
        {
            var part = sector[..Math.Min(SectorBytes - (position % SectorBytes), range.EndPosition - position)];
            if (!part[..data.Read(part, position)].ContainsAnyExcept((byte)0))
            {
                return true;
            }

            position += part.Length;
        }

        const int LengthEnd = 12;
        return range.EndPosition == data.Length
            && (
                data.Read(sector[..LengthEnd], range.Position) < LengthEnd
                || BinaryPrimitives.ReadInt32BigEndian(sector[8..]) > range.EndPosition - range.Position - LengthEnd
            );
    }

    /// <summary>Copies the log from a position of a segment to its end into a file that no broker reads, and returns its path.</summary>
    public static string Save(IDisk disk, string directory, long baseOffset, int position, long nowMs)
    {
        var path = SegmentNames.GetPath(directory, baseOffset, $".{nowMs}{Suffix}");
        var buffer = new byte[CopyBytes];
        using (var copy = disk.Open(path, FileOpen.CreateOrTruncate))
        {
            foreach (var entry in disk.List(directory))
            {
                if (SegmentNames.TryParse(entry.Name, SegmentNames.Data, out var offset) && offset >= baseOffset)
                {
                    using var data = disk.Open(Path.Join(directory, entry.Name), FileOpen.Read);
                    for (long at = offset == baseOffset ? position : 0; data.Read(buffer, at) is > 0 and var read; at += read)
                    {
                        copy.Write(buffer.AsSpan(0, read), copy.Length);
                    }
                }
            }

            copy.Sync();
        }

        disk.SyncDirectory(directory);
        return path;
    }
}

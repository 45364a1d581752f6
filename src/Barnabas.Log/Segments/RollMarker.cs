using System.Globalization;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Segments;

/// <summary>
/// An empty file whose name states the size of a sealed segment until that segment is flushed. In a compacted log, nothing else
/// distinguishes a segment that has lost its last batches in a power failure from a cleaned segment. The name ends with <c>.deleted</c>, so
/// that a program that would not maintain the marker removes it at startup. Immutable.
/// </summary>
/// <param name="Path">The path, such as <c>dir/00000000000000000042.1048576.unflushed.deleted</c>.</param>
/// <param name="BaseOffset">The segment's base offset.</param>
/// <param name="SizeBytes">The segment's size at the roll.</param>
internal sealed record RollMarker(string Path, long BaseOffset, int SizeBytes)
{
    /// <summary>The end of every marker's name.</summary>
    internal const string Suffix = ".unflushed" + SegmentNames.Deleted;

    /// <summary>Marks a segment. Call it before creating the next segment, so that no power failure keeps only that segment.</summary>
    internal static void Create(IDisk disk, Segment segment)
    {
        // A roll that has run out of disk space leaves its marker.
        segment.RollMarker?.Delete(disk);
        var path = segment.GetPath(string.Create(CultureInfo.InvariantCulture, $".{segment.SizeBytes}{Suffix}"));
        segment.RollMarker = new RollMarker(path, segment.BaseOffset, segment.SizeBytes);
        disk.Open(path, FileOpen.CreateOrTruncate).Dispose();
    }

    /// <summary>Returns the marker that a directory entry is, or null.</summary>
    internal static RollMarker? Parse(string directory, DiskEntry entry) =>
        !entry.IsDirectory
        && entry.Name.EndsWith(Suffix, StringComparison.Ordinal)
        && entry.Name.Split('.') is [var name, var size, _, _]
        && SegmentNames.TryParse(name, "", out var baseOffset)
        && int.TryParse(size, NumberStyles.None, CultureInfo.InvariantCulture, out var sizeBytes)
            ? new RollMarker(System.IO.Path.Join(directory, entry.Name), baseOffset, sizeBytes)
            : null;

    /// <summary>Deletes the file, if it exists. That must be durable before compaction or a truncation shrinks the segment.</summary>
    internal void Delete(IDisk disk) => disk.Delete(Path);
}

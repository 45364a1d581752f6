using System.Globalization;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Segments;

/// <summary>
/// An empty file whose name describes a flushed segment. It proves that another program has deleted or shortened the segment, and that an
/// offset gap after the intact segment is legitimate. The name does not start with the base offset, so that it survives the removal of
/// the segment's files. It ends with <c>.deleted</c> for the same reason as that of a <see cref="RollMarker"/>. Immutable.
/// </summary>
/// <param name="Path">The path, such as <c>dir/sealed.2a.5f.1048576.deleted</c>, where the offsets are hexadecimal.</param>
/// <param name="BaseOffset">The segment's base offset.</param>
/// <param name="NextOffset">The base offset of the next segment.</param>
/// <param name="SizeBytes">The segment's size.</param>
internal sealed record SealMarker(string Path, long BaseOffset, long NextOffset, int SizeBytes)
{
    /// <summary>The start of every marker's name.</summary>
    internal const string Prefix = "sealed.";

    /// <summary>The size of an inferred marker. No batch is this small.</summary>
    internal const int UnknownSize = 1;

    /// <summary>Whether the marker stands for an unexplained gap, instead of a segment that is known to have existed.</summary>
    internal bool IsInferred => SizeBytes == UnknownSize;

    /// <summary>Marks a sealed segment whose data and name are durable, unless it has a marker.</summary>
    internal static void Create(Segment segment, long nextOffset) =>
        segment.SealMarker ??= Write(segment, segment.BaseOffset, nextOffset, segment.SizeBytes);

    /// <summary>Marks the unexplained gap before a segment.</summary>
    internal static SealMarker CreateInferred(long firstOffset, Segment next) => Write(next, firstOffset, next.BaseOffset, UnknownSize);

    /// <summary>Deletes the markers of segments durably. Call it before those segments are deleted, replaced or truncated.</summary>
    internal static void Remove(Segment[] segments)
    {
        Delete(segments[0].Disk, [.. segments.Select(segment => segment.SealMarker).OfType<SealMarker>()]);
        Array.ForEach(segments, segment => segment.SealMarker = null);
    }

    /// <summary>Deletes markers of one log durably.</summary>
    internal static void Delete(IDisk disk, List<SealMarker> markers)
    {
        markers.ForEach(marker => disk.Delete(marker.Path));
        if (markers is [var first, ..])
        {
            disk.SyncDirectory(System.IO.Path.GetDirectoryName(first.Path)!);
        }
    }

    /// <summary>Returns the marker that a directory entry is, or null.</summary>
    internal static SealMarker? Parse(string directory, DiskEntry entry) =>
        !entry.IsDirectory
        && entry.Name.StartsWith(Prefix, StringComparison.Ordinal)
        && entry.Name.Split('.') is [_, var offset, var next, var size, "deleted"]
        && long.TryParse(offset, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var baseOffset)
        && long.TryParse(next, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var nextOffset)
        && int.TryParse(size, NumberStyles.None, CultureInfo.InvariantCulture, out var sizeBytes)
            ? new SealMarker(System.IO.Path.Join(directory, entry.Name), baseOffset, nextOffset, sizeBytes)
            : null;

    /// <summary>Returns a marker in the directory of a segment, without creating its file.</summary>
    internal static SealMarker Describe(Segment neighbor, long baseOffset, long nextOffset, int sizeBytes)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"{Prefix}{baseOffset:x}.{nextOffset:x}.{sizeBytes}{SegmentNames.Deleted}");
        return new SealMarker(System.IO.Path.Join(neighbor.Directory, name), baseOffset, nextOffset, sizeBytes);
    }

    /// <summary>Creates the file.</summary>
    internal void Store(IDisk disk) => disk.Open(Path, FileOpen.CreateOrTruncate).Dispose();

    private static SealMarker Write(Segment neighbor, long baseOffset, long nextOffset, int sizeBytes)
    {
        var marker = Describe(neighbor, baseOffset, nextOffset, sizeBytes);
        try
        {
            marker.Store(neighbor.Disk);
        }
        catch (ResourceExhaustedException)
        {
            // A marker must not delay the deletions that free the disk. The next startup creates it.
        }

        return marker;
    }
}

using System.Globalization;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Segments;

/// <summary>
/// An empty file whose name states that a flushed segment exists, and its size. Offset gaps can be legitimate, so nothing else proves that
/// another program has deleted or shortened a segment. The name does not start with the base offset, so that it survives the removal of
/// the segment's files. It ends with <c>.deleted</c> for the same reason as that of a <see cref="RollMarker"/>. Immutable.
/// </summary>
/// <param name="Path">The path, such as <c>dir/sealed.2a.1048576.deleted</c>, where the base offset is hexadecimal.</param>
/// <param name="BaseOffset">The segment's base offset.</param>
/// <param name="SizeBytes">The segment's size.</param>
internal sealed record SealMarker(string Path, long BaseOffset, int SizeBytes)
{
    /// <summary>The start of every marker's name.</summary>
    internal const string Prefix = "sealed.";

    /// <summary>Marks a sealed segment whose data and name are durable, unless it has a marker.</summary>
    internal static void Create(Segment segment)
    {
        if (segment.SealMarker is not null || segment.SizeBytes == 0)
        {
            return;
        }

        var name = string.Create(CultureInfo.InvariantCulture, $"{Prefix}{segment.BaseOffset:x}.{segment.SizeBytes}{SegmentNames.Deleted}");
        segment.SealMarker = new SealMarker(System.IO.Path.Join(segment.Directory, name), segment.BaseOffset, segment.SizeBytes);
        try
        {
            segment.Disk.Open(segment.SealMarker.Path, FileOpen.CreateOrTruncate).Dispose();
        }
        catch (ResourceExhaustedException)
        {
            // A marker must not delay the deletions that free the disk. The next startup creates it.
        }
    }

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
        && entry.Name.Split('.') is [_, var offset, var size, "deleted"]
        && long.TryParse(offset, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var baseOffset)
        && int.TryParse(size, NumberStyles.None, CultureInfo.InvariantCulture, out var sizeBytes)
            ? new SealMarker(System.IO.Path.Join(directory, entry.Name), baseOffset, sizeBytes)
            : null;
}

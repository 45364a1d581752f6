namespace Barnabas.Log.Segments;

/// <summary>Determines whether a fetch can read a segment without waiting for the disk. Stateless.</summary>
internal static class PageCacheResidency
{
    /// <summary>This many bytes at the end of the active segment are assumed to be in the page cache.</summary>
    private const int RecentBytes = 16 << 20;

    /// <summary>
    /// How far a scan from an index entry may read beyond the slice: one default index interval plus a header, rounded up.
    /// </summary>
    private const int ScanBytes = 8 << 10;

    /// <summary>
    /// Returns whether the slice at an offset, and the scan to its start, are in memory. This costs one system call, or none at the tail of
    /// the log.
    /// </summary>
    internal static bool IsResident(Segment segment, long offset, int end, int maxBytes, bool isActive)
    {
        if (isActive && end <= RecentBytes)
        {
            return true;
        }

        if (!segment.IsIndexLoaded)
        {
            return false;
        }

        var from = GetFloorPosition(segment, offset);
        return (isActive && from >= end - RecentBytes)
            || segment.Data.IsResident(from, (int)Math.Min(end - from, (long)Math.Max(0, maxBytes) + ScanBytes));
    }

    /// <summary>Returns the indexed position before an offset, where a lookup starts reading.</summary>
    private static int GetFloorPosition(Segment segment, long offset) => offset <= segment.BaseOffset
        ? 0
        : segment.Offsets.Find((int)Math.Min(offset - segment.BaseOffset, int.MaxValue)).Before;
}

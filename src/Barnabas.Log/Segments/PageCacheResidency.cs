namespace Barnabas.Log.Segments;

/// <summary>Determines whether a fetch can read a segment without waiting for the disk. Stateless.</summary>
public static class PageCacheResidency
{
    /// <summary>
    /// This many bytes at the end of the active segment are assumed to be in the page cache. The assumption is wrong for a partition that
    /// has long been idle, so it covers only fetches that are small enough for a system call to matter.
    /// </summary>
    private const int RecentBytes = 64 << 10;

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

        // A consumer at the tail needs no index lookup and no scan.
        if (isActive && segment.FindPosition(offset, end, mayRead: false) is >= 0 and var start && end - start <= RecentBytes)
        {
            return true;
        }

        if (!segment.IsIndexLoaded)
        {
            return false;
        }

        // The slice starts between the two index entries.
        var (next, from) = FindIndexEntries(segment, offset);
        return (isActive && from >= end - RecentBytes)
            || segment.Data.IsResident(from, (int)Math.Min(end, (long)Math.Max(from, next) + Math.Max(0, maxBytes) + ScanBytes) - from);
    }

    /// <summary>
    /// Returns whether a non-empty slice that was read at an offset is in memory, including the bytes from the index entry before it. The
    /// previous cold read has dropped those bytes, so a consumer of an old log stays on that path even if the kernel has read ahead.
    /// </summary>
    public static bool IsResident(LogView view, in LogSlice slice, long offset)
    {
        var from = Math.Min(FindIndexEntries(view.Segments[slice.SegmentIndex], offset).Before, slice.Bytes.Position);
        return slice.Bytes.Data.IsResident(from, slice.Bytes.End - from);
    }

    /// <summary>Returns the indexed positions around an offset. A lookup starts reading at the one before it.</summary>
    private static (int AtOrAfter, int Before) FindIndexEntries(Segment segment, long offset) =>
        offset <= segment.BaseOffset ? (0, 0) : segment.Offsets.Find((int)Math.Min(offset - segment.BaseOffset, int.MaxValue));
}

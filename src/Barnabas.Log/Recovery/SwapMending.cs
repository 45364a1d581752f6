using Barnabas.Base.Seams;
using Barnabas.Log.Batches;
using Barnabas.Log.Epochs;
using Barnabas.Log.Indexes;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Completes a segment swap that a crash interrupted, or rolls it back if the <c>.swap</c> file is corrupt. Stateless; safe to run again
/// after a crash.
/// </summary>
internal static class SwapMending
{
    /// <summary>Resolves every swap in a partition directory. Call it before the <c>.deleted</c> files are removed.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="directory">The partition directory.</param>
    /// <param name="listing">The directory's entries before any repair.</param>
    /// <param name="firstCleaned">The lowest offset of an incomplete compaction. Swaps from this offset on are discarded.</param>
    /// <returns>The names of the data files that were discarded as corrupt.</returns>
    internal static List<string> Finish(IDisk disk, string directory, IReadOnlyList<DiskEntry> listing, long firstCleaned)
    {
        var spoiled = new List<string>();

        // Data files are swapped first, because that step deletes the indexes at their offsets and must not delete the new ones.
        foreach (var suffix in SegmentNames.SegmentSuffixes)
        {
            foreach (var entry in listing)
            {
                var path = Path.Join(directory, entry.Name);
                if (!entry.IsDirectory && SegmentNames.TryParse(entry.Name, suffix + SegmentNames.Swap, out var offset)
                    && disk.FileExists(path) && Finish(disk, path, offset, offset >= firstCleaned) == SwapState.Spoiled)
                {
                    spoiled.Add(entry.Name);
                }
            }
        }

        return spoiled;
    }

    private static SwapState Finish(IDisk disk, string path, long offset, bool isIncomplete)
    {
        var target = path[..^SegmentNames.Swap.Length];
        var isData = target.EndsWith(SegmentNames.Data, StringComparison.Ordinal);

        // The source segments of a discarded swap still exist. So does the index of a data file that no swap replaced.
        if (isIncomplete || (!isData && disk.FileExists(target)))
        {
            disk.Delete(path);
            return SwapState.Whole;
        }

        if (isData)
        {
            var state = Look(disk, path, offset, out var last);
            if (state != SwapState.Whole)
            {
                Undo(disk, path, offset);
                return state;
            }

            DeleteReplaced(disk, Path.GetDirectoryName(path)!, offset, last);
        }

        disk.Rename(path, target);
        return SwapState.Whole;
    }

    /// <summary>Validates every byte of a swap file, because the segments that it replaces cannot be restored afterwards.</summary>
    private static SwapState Look(IDisk disk, string path, long offset, out long last)
    {
        last = offset;
        using var data = disk.Open(path, FileOpen.Read);
        if (data.Length == 0)
        {
            return SwapState.Empty;
        }

        if (data.Length > int.MaxValue)
        {
            return SwapState.Spoiled;
        }

        var probe = new Segment(disk, Path.GetDirectoryName(path)!, offset, new SegmentLease(data), new SegmentIndexes());
        var scan = new SegmentScan(probe, data, data.Length, LogConfig.Default, long.MaxValue);
        scan.Run(LeaderEpochs.Empty, () => false);
        last = scan.NextOffset - 1;
        return probe.Damages is { Length: > 0 } || scan.GoodBytes < data.Length ? SwapState.Spoiled : SwapState.Whole;
    }

    private static void DeleteReplaced(IDisk disk, string directory, long offset, long last)
    {
        foreach (var entry in disk.List(directory))
        {
            // This includes indexes whose data file was removed before the crash. They would be mistaken for the new segment's indexes.
            if (SegmentNames.TryParseAny(entry.Name, "", out var at) && at >= offset && at <= last)
            {
                disk.Delete(Path.Join(directory, entry.Name));
            }
        }
    }

    /// <summary>Restores the old segments. The swap's data file is deleted last, so that a crash repeats the rollback.</summary>
    private static void Undo(IDisk disk, string path, long offset)
    {
        var directory = Path.GetDirectoryName(path)!;
        foreach (var suffix in SegmentNames.SegmentSuffixes[1..])
        {
            disk.Delete(SegmentNames.PathOf(directory, offset, suffix) + SegmentNames.Swap);
        }

        TakeBack(disk, directory, offset);
        DeleteIncompleteIndexes(disk, directory, offset);
        disk.SyncDirectory(directory);
        disk.Delete(path);
    }

    /// <summary>Deletes all indexes of a segment that lost any of them, which forces a scan. A partial set would look complete.</summary>
    private static void DeleteIncompleteIndexes(IDisk disk, string directory, long from)
    {
        foreach (var entry in disk.List(directory))
        {
            if (SegmentNames.TryParseAny(entry.Name, SegmentNames.Deleted, out var at) && at >= from)
            {
                foreach (var suffix in SegmentNames.SegmentSuffixes[1..])
                {
                    disk.Delete(SegmentNames.PathOf(directory, at, suffix));
                }
            }
        }
    }

    /// <summary>
    /// Restores the segments that the swap renamed to <c>.deleted</c>. Barnabas first removes the leftovers of earlier swaps, but Kafka
    /// does not, so a file is not restored if another segment contains its offsets.
    /// </summary>
    private static void TakeBack(IDisk disk, string directory, long from)
    {
        var there = new SortedSet<long>();
        var away = new SortedSet<long>();
        foreach (var entry in disk.List(directory))
        {
            if (SegmentNames.TryParse(entry.Name, SegmentNames.Data, out var at))
            {
                there.Add(at);
            }
            else if (SegmentNames.TryParse(entry.Name, SegmentNames.Data + SegmentNames.Deleted, out at) && at >= from)
            {
                away.Add(at);
            }
        }

        // The active segment is never swapped, so only files below it are candidates.
        foreach (var at in away.Where(at => at < there.Max))
        {
            var before = there.GetViewBetween(from, at);
            if (before.Count == 0 || LastOffset(disk, SegmentNames.PathOf(directory, before.Max, SegmentNames.Data)) < at)
            {
                var path = SegmentNames.PathOf(directory, at, SegmentNames.Data);
                disk.Rename(path + SegmentNames.Deleted, path);
                there.Add(at);
            }
        }
    }

    private static long LastOffset(IDisk disk, string path)
    {
        using var data = disk.Open(path, FileOpen.Read);
        Span<byte> buffer = stackalloc byte[4096];
        var scan = new BatchScan(data, 0, (int)Math.Min(int.MaxValue, data.Length), buffer);
        var last = -1L;
        while (scan.MoveNext(out var frame))
        {
            last = frame.LastOffset;
        }

        return last;
    }

    private enum SwapState
    {
        Whole,
        Empty,
        Spoiled,
    }
}

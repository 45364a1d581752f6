using Barnabas.Base.Seams;
using Barnabas.Log.Batches;
using Barnabas.Log.Epochs;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Completes a segment swap that a crash interrupted, or rolls it back if the <c>.swap</c> file is corrupt. Stateless; safe to run again
/// after a crash.
/// </summary>
internal static class SwapRecovery
{
    /// <summary>Resolves every swap in a partition directory. Call it before the <c>.deleted</c> files are removed.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="directory">The partition directory.</param>
    /// <param name="listing">The directory's entries before any repair.</param>
    /// <param name="firstCleaned">The lowest offset of an incomplete compaction. Swaps from this offset on are discarded.</param>
    /// <returns>The names of the data files that were discarded as corrupt.</returns>
    internal static List<string> Finish(IDisk disk, string directory, IReadOnlyList<DiskEntry> listing, long firstCleaned)
    {
        var corrupt = new List<string>();

        // Data files are swapped first, because that step deletes all indexes in the replaced offset range. The new indexes must still have
        // their .swap suffix at that point.
        foreach (var suffix in SegmentNames.SegmentSuffixes)
        {
            foreach (var entry in listing)
            {
                var path = Path.Join(directory, entry.Name);
                if (
                    !entry.IsDirectory
                    && SegmentNames.TryParse(entry.Name, suffix + SegmentNames.Swap, out var offset)
                    && disk.FileExists(path)
                    && Finish(disk, path, offset, offset >= firstCleaned) == SwapState.Corrupt
                )
                {
                    corrupt.Add(entry.Name);
                }
            }
        }

        return corrupt;
    }

    private static SwapState Finish(IDisk disk, string path, long offset, bool isIncomplete)
    {
        var target = path[..^SegmentNames.Swap.Length];
        var isData = target.EndsWith(SegmentNames.Data, StringComparison.Ordinal);

        // An incomplete swap can be discarded, because its source segments still exist. If an index already exists under the final name, no
        // swap replaced its data file, so the existing index is kept.
        if (isIncomplete || (!isData && disk.FileExists(target)))
        {
            disk.Delete(path);
            return SwapState.Valid;
        }

        if (isData)
        {
            var state = Validate(disk, path, offset, out var last);
            if (state != SwapState.Valid)
            {
                RollBack(disk, path, offset);
                return state;
            }

            DeleteReplaced(disk, Path.GetDirectoryName(path)!, offset, last);
        }

        disk.Rename(path, target);
        return SwapState.Valid;
    }

    /// <summary>Validates every byte of a swap file, because the segments that it replaces cannot be restored afterwards.</summary>
    private static SwapState Validate(IDisk disk, string path, long offset, out long last)
    {
        last = offset;
        using var data = disk.Open(path, FileOpen.Read);
        if (data.Length == 0)
        {
            return SwapState.Empty;
        }

        if (data.Length > int.MaxValue)
        {
            return SwapState.Corrupt;
        }

        var probe = new Segment(disk, Path.GetDirectoryName(path)!, offset, new SegmentLease(data), new SegmentIndexes());
        var scan = new SegmentScan(probe, data, data.Length, LogConfig.Default, long.MaxValue);
        scan.Run(LeaderEpochs.Empty, () => false);
        last = scan.NextOffset - 1;
        return probe.CorruptRanges is { Length: > 0 } || scan.ValidBytes < data.Length ? SwapState.Corrupt : SwapState.Valid;
    }

    private static void DeleteReplaced(IDisk disk, string directory, long offset, long last)
    {
        foreach (var entry in disk.List(directory))
        {
            // Indexes whose data file was removed before the crash are deleted too. They would be mistaken for the new segment's indexes.
            if (SegmentNames.TryParseAny(entry.Name, "", out var baseOffset) && baseOffset >= offset && baseOffset <= last)
            {
                disk.Delete(Path.Join(directory, entry.Name));
            }
        }
    }

    /// <summary>
    /// Restores the old segments. The swap's data file is deleted last, so that the next startup repeats an interrupted rollback.
    /// </summary>
    private static void RollBack(IDisk disk, string path, long offset)
    {
        var directory = Path.GetDirectoryName(path)!;
        foreach (var suffix in SegmentNames.SegmentSuffixes[1..])
        {
            disk.Delete(SegmentNames.GetPath(directory, offset, suffix) + SegmentNames.Swap);
        }

        RestoreDeletedSegments(disk, directory, offset);
        DeleteIncompleteIndexes(disk, directory, offset);
        disk.SyncDirectory(directory);
        disk.Delete(path);
    }

    /// <summary>
    /// Deletes the remaining indexes of each segment that has a <c>.deleted</c> file, so that recovery scans the segment. A partial set of
    /// indexes could be mistaken for a complete set.
    /// </summary>
    private static void DeleteIncompleteIndexes(IDisk disk, string directory, long from)
    {
        foreach (var entry in disk.List(directory))
        {
            if (SegmentNames.TryParseAny(entry.Name, SegmentNames.Deleted, out var baseOffset) && baseOffset >= from)
            {
                foreach (var suffix in SegmentNames.SegmentSuffixes[1..])
                {
                    disk.Delete(SegmentNames.GetPath(directory, baseOffset, suffix));
                }
            }
        }
    }

    /// <summary>
    /// Restores the segments that the swap renamed to <c>.deleted</c>. Barnabas removes the <c>.deleted</c> files of earlier swaps before
    /// it swaps, but Kafka does not. A file is therefore not restored if another segment already contains its offsets.
    /// </summary>
    private static void RestoreDeletedSegments(IDisk disk, string directory, long from)
    {
        var present = new SortedSet<long>();
        var deleted = new SortedSet<long>();
        foreach (var entry in disk.List(directory))
        {
            if (SegmentNames.TryParse(entry.Name, SegmentNames.Data, out var baseOffset))
            {
                present.Add(baseOffset);
            }
            else if (SegmentNames.TryParse(entry.Name, SegmentNames.Data + SegmentNames.Deleted, out baseOffset) && baseOffset >= from)
            {
                deleted.Add(baseOffset);
            }
        }

        // The active segment is never swapped, so only files with a lower base offset than the active segment are restored.
        foreach (var baseOffset in deleted.Where(baseOffset => baseOffset < present.Max))
        {
            var before = present.GetViewBetween(from, baseOffset);
            if (before.Count == 0 || ReadLastOffset(disk, SegmentNames.GetPath(directory, before.Max, SegmentNames.Data)) < baseOffset)
            {
                var path = SegmentNames.GetPath(directory, baseOffset, SegmentNames.Data);
                disk.Rename(path + SegmentNames.Deleted, path);
                present.Add(baseOffset);
            }
        }
    }

    private static long ReadLastOffset(IDisk disk, string path)
    {
        using var data = disk.Open(path, FileOpen.Read);
        Span<byte> buffer = stackalloc byte[4096];
        var scan = new BatchScan(data, 0, (int)Math.Min(int.MaxValue, data.Length), buffer);
        var last = -1L;
        while (scan.MoveNext(out var batch))
        {
            last = batch.LastOffset;
        }

        return last;
    }

    private enum SwapState
    {
        Valid,
        Empty,
        Corrupt,
    }
}

using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Completes or rolls back what a crash interrupted in a partition directory: deletions, compactions, swaps, temporary files and orphaned
/// indexes. Stateless; safe to run again after a crash.
/// </summary>
internal static class PartitionDirectoryRepair
{
    private const string Temporary = ".tmp";

    /// <summary>Creates or repairs the directory, and returns its entries afterwards.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="directory">The partition directory.</param>
    /// <param name="corruptSwaps">Receives the names of the <c>.swap</c> files that were discarded as corrupt.</param>
    /// <param name="before">Receives the entries before the repair.</param>
    internal static IReadOnlyList<DiskEntry> Run(
        IDisk disk,
        string directory,
        out List<string> corruptSwaps,
        out IReadOnlyList<DiskEntry> before
    )
    {
        if (!disk.DirectoryExists(directory))
        {
            disk.CreateDirectory(directory);
        }

        corruptSwaps = [];
        var listing = before = disk.List(directory);
        if (
            listing.Any(entry =>
                Path.GetExtension(entry.Name.AsSpan()) is SegmentNames.Cleaned or SegmentNames.Swap or SegmentNames.Deleted or Temporary
                && !IsSealMarker(entry.Name)
            )
        )
        {
            corruptSwaps = FinishChanges(disk, directory, listing);
            listing = disk.List(directory);
        }

        return DeleteOrphans(disk, directory, listing) ? disk.List(directory) : listing;
    }

    private static List<string> FinishChanges(IDisk disk, string directory, IReadOnlyList<DiskEntry> listing)
    {
        var firstCleaned = long.MaxValue;
        foreach (var entry in listing)
        {
            if (SegmentNames.TryParseAny(entry.Name, SegmentNames.Cleaned, out var cleaned))
            {
                firstCleaned = Math.Min(firstCleaned, cleaned);
            }
        }

        DeleteAll(disk, directory, listing, name => name.EndsWith(SegmentNames.Cleaned, StringComparison.Ordinal) || IsTemporary(name));
        var corrupt = SwapRecovery.Finish(disk, directory, listing, firstCleaned);
        DeleteAll(disk, directory, disk.List(directory), name =>
            name.EndsWith(SegmentNames.Deleted, StringComparison.Ordinal)
            && !name.EndsWith(RollMarker.Suffix, StringComparison.Ordinal)
            && !IsSealMarker(name)
        );
        return corrupt;
    }

    private static bool IsSealMarker(string name) => name.StartsWith(SealMarker.Prefix, StringComparison.Ordinal);

    private static void DeleteAll(IDisk disk, string directory, IReadOnlyList<DiskEntry> listing, Predicate<string> isLeftover)
    {
        foreach (var entry in listing)
        {
            if (!entry.IsDirectory && isLeftover(entry.Name))
            {
                disk.Delete(Path.Join(directory, entry.Name));
            }
        }
    }

    // Returns whether it deleted an index whose data file is missing.
    private static bool DeleteOrphans(IDisk disk, string directory, IReadOnlyList<DiskEntry> listing)
    {
        var segments = new HashSet<long>();
        foreach (var entry in listing)
        {
            if (SegmentNames.TryParse(entry.Name, SegmentNames.Data, out var offset))
            {
                segments.Add(offset);
            }
        }

        var orphans = listing.Where(entry => SegmentNames.TryParseAny(entry.Name, "", out var at) && !segments.Contains(at)).ToList();
        orphans.ForEach(orphan => disk.Delete(Path.Join(directory, orphan.Name)));
        return orphans.Count > 0;
    }

    /// <summary>Returns whether Barnabas or Kafka created this temporary file. Other files are ignored.</summary>
    private static bool IsTemporary(string name) =>
        name is SegmentNames.LeaderEpochs + Temporary or SegmentNames.PartitionMetadata + Temporary
        || SegmentNames.TryParseAny(name, Temporary, out _)
        || SegmentNames.TryParseAny(name, SegmentNames.Cleaned + Temporary, out _)
        || SegmentNames.TryParse(name, SegmentNames.ProducerSnapshot + Temporary, out _);
}

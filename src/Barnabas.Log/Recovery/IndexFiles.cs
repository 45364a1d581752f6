using Barnabas.Base.Seams;
using Barnabas.Log.Indexes;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>Checks the index files of a partition directory for plausibility at startup. Owned by the thread that loads the log.</summary>
internal sealed class IndexFiles(IDisk disk, string directory)
{
    private static readonly string[] Suffixes = SegmentNames.SegmentSuffixes[1..];
    private readonly Dictionary<string, DiskEntry> _listing = new(StringComparer.Ordinal);

    internal void Add(DiskEntry entry) => _listing[entry.Name] = entry;

    /// <summary>Returns whether the directory had a file with this name.</summary>
    internal bool Contains(string name) => _listing.ContainsKey(name);

    /// <summary>Returns whether the segment has any index file.</summary>
    internal bool HasAny(long baseOffset) => Array.Exists(Suffixes, suffix => Contains(GetFileName(baseOffset, suffix)));

    /// <summary>Returns the contents of an index file that exists.</summary>
    internal byte[] Read(long baseOffset, string suffix) =>
        _listing[GetFileName(baseOffset, suffix)].Length == 0
            ? []
            : SmallFile.Read(disk, SegmentNames.GetPath(directory, baseOffset, suffix));

    /// <summary>
    /// Deletes the index files of a scanned segment. Otherwise, if the segment grew, was flushed and rolled, and the broker then crashed,
    /// recovery would mistake the outdated files for complete indexes.
    /// </summary>
    internal void Delete(long baseOffset)
    {
        foreach (var suffix in Suffixes)
        {
            if (_listing.Remove(GetFileName(baseOffset, suffix)))
            {
                disk.Delete(SegmentNames.GetPath(directory, baseOffset, suffix));
            }
        }
    }

    /// <summary>Returns the wall-clock modification time of a segment's data file.</summary>
    internal long GetModifiedMs(long baseOffset) => _listing[GetFileName(baseOffset, SegmentNames.Data)].ModifiedMs;

    /// <summary>
    /// Returns the segment's transaction index if all its indexes are present and plausible. Otherwise passes the offending path to
    /// <paramref name="onRebuild"/> and returns null. As in Kafka, a missing transaction index, or a wrong but plausible one, cannot be
    /// detected.
    /// </summary>
    internal TransactionIndex? ReadTransactions(long baseOffset, long nextBase, Action<string> onRebuild) =>
        HasWholeEntries(baseOffset, SegmentNames.OffsetIndex, OffsetIndex.EntryBytes, onRebuild)
        && HasWholeEntries(baseOffset, SegmentNames.TimeIndex, TimeIndex.EntryBytes, onRebuild)
            ? ReadPlausible(baseOffset, nextBase, onRebuild)
            : null;

    private static string GetFileName(long baseOffset, string suffix) => SegmentNames.GetName(baseOffset, suffix);

    private bool HasWholeEntries(long baseOffset, string suffix, int entryBytes, Action<string> onRebuild)
    {
        if (_listing.TryGetValue(GetFileName(baseOffset, suffix), out var entry) && entry.Length % entryBytes == 0)
        {
            return true;
        }

        onRebuild(SegmentNames.GetPath(directory, baseOffset, suffix));
        return false;
    }

    private TransactionIndex? ReadPlausible(long baseOffset, long nextBase, Action<string> onRebuild)
    {
        if (!_listing.ContainsKey(GetFileName(baseOffset, SegmentNames.TransactionIndex)))
        {
            return new TransactionIndex();
        }

        var path = SegmentNames.GetPath(directory, baseOffset, SegmentNames.TransactionIndex);
        var read = TransactionIndex.FromBytes(SmallFile.Read(disk, path), baseOffset, nextBase);
        if (read is null)
        {
            onRebuild(path);
        }

        return read;
    }
}

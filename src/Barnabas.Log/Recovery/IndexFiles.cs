using Barnabas.Base.Seams;
using Barnabas.Log.Indexes;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Recovery;

/// <summary>Checks the index files of a partition directory for plausibility at startup. Owned by the thread that loads the log.</summary>
internal sealed class IndexFiles(IDisk disk, string directory)
{
    private readonly Dictionary<string, DiskEntry> _listing = new(StringComparer.Ordinal);

    internal void Note(DiskEntry entry) => _listing[entry.Name] = entry;

    /// <summary>Returns the wall-clock modification time of a segment's data file.</summary>
    internal long ModifiedMs(long baseOffset) => _listing[NameOf(baseOffset, SegmentNames.Data)].ModifiedMs;

    /// <summary>
    /// Returns the segment's transaction index if all its indexes are present and plausible. Otherwise passes the offending path to
    /// <paramref name="isRebuilt"/> and returns null. As in Kafka, a missing transaction index, or a wrong but plausible one, cannot be
    /// detected.
    /// </summary>
    internal TransactionIndex? ReadTransactions(long baseOffset, long nextBase, Action<string> isRebuilt) =>
        HasWholeEntries(baseOffset, SegmentNames.OffsetIndex, OffsetIndex.EntryBytes, isRebuilt)
        && HasWholeEntries(baseOffset, SegmentNames.TimeIndex, TimeIndex.EntryBytes, isRebuilt)
            ? ReadPlausible(baseOffset, nextBase, isRebuilt)
            : null;

    private static string NameOf(long baseOffset, string suffix) => Path.GetFileName(SegmentNames.PathOf("", baseOffset, suffix));

    private bool HasWholeEntries(long baseOffset, string suffix, int entryBytes, Action<string> isRebuilt)
    {
        if (_listing.TryGetValue(NameOf(baseOffset, suffix), out var entry) && entry.Length % entryBytes == 0)
        {
            return true;
        }

        isRebuilt(SegmentNames.PathOf(directory, baseOffset, suffix));
        return false;
    }

    private TransactionIndex? ReadPlausible(long baseOffset, long nextBase, Action<string> isRebuilt)
    {
        if (!_listing.ContainsKey(NameOf(baseOffset, SegmentNames.TransactionIndex)))
        {
            return new TransactionIndex();
        }

        var path = SegmentNames.PathOf(directory, baseOffset, SegmentNames.TransactionIndex);
        var read = TransactionIndex.FromBytes(SmallFile.Read(disk, path), baseOffset, nextBase);
        if (read is null)
        {
            isRebuilt(path);
        }

        return read;
    }
}

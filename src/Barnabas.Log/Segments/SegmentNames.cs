using System.Globalization;

namespace Barnabas.Log.Segments;

/// <summary>Kafka's file names inside a partition directory. Stateless.</summary>
internal static class SegmentNames
{
    internal const string Data = ".log",
        OffsetIndex = ".index",
        TimeIndex = ".timeindex",
        TransactionIndex = ".txnindex",
        ProducerSnapshot = ".snapshot",
        Deleted = ".deleted",
        Cleaned = ".cleaned",
        Swap = ".swap";

    internal const string LeaderEpochs = "leader-epoch-checkpoint",
        PartitionMetadata = "partition.metadata";

    private const int Digits = 20;

    /// <summary>
    /// The suffixes of a segment's files, data file first. Producer snapshots are not included, because they belong to the log as a whole.
    /// </summary>
    internal static readonly string[] SegmentSuffixes = [Data, OffsetIndex, TimeIndex, TransactionIndex];

    /// <summary>Returns a path such as <c>dir/00000000000000000042.log</c>.</summary>
    internal static string GetPath(string directory, long offset, string suffix) => Path.Join(directory, GetName(offset, suffix));

    /// <summary>Returns a name such as <c>00000000000000000042.log</c>.</summary>
    internal static string GetName(long offset, string suffix) => string.Create(CultureInfo.InvariantCulture, $"{offset:D20}{suffix}");

    /// <summary>Parses a name that consists of 20 digits and exactly this suffix.</summary>
    internal static bool TryParse(string name, string suffix, out long offset)
    {
        offset = 0;
        return name.Length == Digits + suffix.Length
            && name.EndsWith(suffix, StringComparison.Ordinal)
            && long.TryParse(name.AsSpan(0, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out offset);
    }

    /// <summary>Parses the name of any segment file followed by this suffix, such as <c>00000000000000000042.index.swap</c>.</summary>
    internal static bool TryParseAny(string name, string suffix, out long offset)
    {
        foreach (var inner in SegmentSuffixes)
        {
            if (name.Length == Digits + inner.Length + suffix.Length && TryParse(name, inner + suffix, out offset))
            {
                return true;
            }
        }

        offset = 0;
        return false;
    }
}

using System.Globalization;

namespace Barnabas.Cluster.Raft;

/// <summary>Identifies a snapshot by the offset after its last record, and that record's epoch.</summary>
public readonly record struct SnapshotId(long EndOffset, int Epoch)
{
    internal const string Suffix = ".checkpoint";

    /// <summary>The ID of the bootstrap snapshot, which precedes the first record.</summary>
    public static readonly SnapshotId Bootstrap = new(0, 0);

    /// <summary>The file name: 20 digits for the offset and 10 for the epoch.</summary>
    public string FileName => string.Create(CultureInfo.InvariantCulture, $"{EndOffset:D20}-{Epoch:D10}{Suffix}");

    /// <summary>Parses a file name. Returns false unless it names a completed snapshot.</summary>
    public static bool TryParse(string name, out SnapshotId id)
    {
        id = default;
        if (
            name.Length != 31 + Suffix.Length
            || name[20] != '-'
            || !name.EndsWith(Suffix, StringComparison.Ordinal)
            || !long.TryParse(name.AsSpan(0, 20), NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
            || !int.TryParse(name.AsSpan(21, 10), NumberStyles.None, CultureInfo.InvariantCulture, out var epoch)
        )
        {
            return false;
        }

        id = new SnapshotId(offset, epoch);
        return true;
    }
}

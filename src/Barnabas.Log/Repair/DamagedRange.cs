namespace Barnabas.Log.Repair;

/// <summary>Records that a log has lost, or whose bytes are corrupt. Immutable.</summary>
/// <param name="FirstOffset">The first unreadable offset, which is not below the log start offset.</param>
/// <param name="NextOffset">The first readable offset after the range.</param>
/// <param name="IsMissing">Whether the records are absent instead of corrupt.</param>
public readonly record struct DamagedRange(long FirstOffset, long NextOffset, bool IsMissing)
{
    /// <summary>Returns the known damage of a log, in order. Reads no file.</summary>
    public static List<DamagedRange> List(LogView view)
    {
        var ranges = new List<DamagedRange>();
        for (var i = 0; i < view.Segments.Length; i++)
        {
            if (view.Segments[i].MissingBefore is { } missing)
            {
                Add(missing.FirstOffset, missing.NextOffset, isMissing: true);
            }

            foreach (var corrupt in view.Segments[i].CorruptRanges ?? [])
            {
                Add(corrupt.FirstOffset, Math.Min(corrupt.NextOffset, view.GetNextOffset(i)), isMissing: false);
            }
        }

        return ranges;

        // Bytes between two consecutive batches hide no record.
        void Add(long firstOffset, long nextOffset, bool isMissing)
        {
            if (Math.Max(firstOffset, view.LogStartOffset) < nextOffset)
            {
                ranges.Add(new DamagedRange(Math.Max(firstOffset, view.LogStartOffset), nextOffset, isMissing));
            }
        }
    }

    /// <inheritdoc/>
    public override string ToString() => $"the records from {FirstOffset} to {NextOffset - 1} are {(IsMissing ? "missing" : "corrupt")}";
}

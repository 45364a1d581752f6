namespace Barnabas.Histories.Model;

/// <summary>All records of one partition at one isolation level, read after all clients have stopped. Immutable.</summary>
public sealed class FinalLog
{
    private readonly Dictionary<long, string> _values;
    private readonly long[] _offsets;

    /// <summary>Creates the log from a final read.</summary>
    public FinalLog(Entry reading)
    {
        Position = reading.Offset;
        End = reading.End;
        Records = reading.Records;
        _values = reading.Records.DistinctBy(record => record.Offset).ToDictionary(record => record.Offset, record => record.Value);
        _offsets = [.. _values.Keys.Order()];
    }

    /// <summary>The position that the consumer reached.</summary>
    public long Position { get; }

    /// <summary>The log end offset, including undecided records.</summary>
    public long End { get; }

    /// <summary>The records in the order in which they were read.</summary>
    public IReadOnlyList<ConsumedRecord> Records { get; }

    /// <summary>Returns the value at an offset, or null.</summary>
    public string? At(long offset) => _values.GetValueOrDefault(offset);

    /// <summary>
    /// Returns the first record offset in the range from <paramref name="from"/> to <paramref name="to"/> (exclusive), or -1.
    /// </summary>
    public long First(long from, long to)
    {
        var index = Array.BinarySearch(_offsets, from);
        index = index < 0 ? ~index : index;
        return index < _offsets.Length && _offsets[index] < to ? _offsets[index] : -1;
    }
}

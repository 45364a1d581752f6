using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Indexes;
using Barnabas.Log.Producers;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Inspection;

/// <summary>The contents of an index or producer snapshot file, as a table for display. Immutable.</summary>
/// <param name="Columns">The column names.</param>
/// <param name="Rows">The numeric values, with null where a value is absent.</param>
public sealed record SideFile(string[] Columns, IReadOnlyList<object?[]> Rows)
{
    private const int OffsetDigits = 20;

    /// <summary>Reads an index or producer snapshot. Returns null if the file name matches neither. Blocks.</summary>
    /// <exception cref="MalformedException">The contents are invalid for the file's type.</exception>
    public static SideFile? Read(IDisk disk, string path)
    {
        var name = Path.GetFileName(path);
        if (name.Length < OffsetDigits || !long.TryParse(name.AsSpan(0, OffsetDigits), NumberStyles.None, CultureInfo.InvariantCulture, out var offset))
        {
            return null;
        }

        return name[OffsetDigits..] switch
        {
            SegmentNames.OffsetIndex => OfOffsets(SmallFile.Read(disk, path), offset, path),
            SegmentNames.TimeIndex => OfTimes(SmallFile.Read(disk, path), offset, path),
            SegmentNames.TransactionIndex => OfTransactions(SmallFile.Read(disk, path), offset, path),
            SegmentNames.ProducerSnapshot => OfProducers(SmallFile.Read(disk, path), offset, path),
            _ => null,
        };
    }

    private static SideFile OfOffsets(byte[] bytes, long baseOffset, string path)
    {
        var index = OffsetIndex.FromBytes(bytes) ?? throw Wrong(path);
        return new SideFile(["offset", "position"], [.. Enumerable.Range(0, index.Count)
            .Select(i => OffsetIndex.ReadEntry(bytes.AsSpan(i * OffsetIndex.EntryBytes)))
            .Select(entry => new object?[] { baseOffset + entry.RelativeOffset, entry.Position })]);
    }

    private static SideFile OfTimes(byte[] bytes, long baseOffset, string path)
    {
        var rows = new List<object?[]>();
        foreach (var entry in (TimeIndex.FromBytes(bytes) ?? throw Wrong(path)).Entries())
        {
            rows.Add([entry.TimestampMs, baseOffset + entry.RelativeOffset]);
        }

        return new SideFile(["timestamp", "offset"], rows);
    }

    private static SideFile OfTransactions(byte[] bytes, long baseOffset, string path)
    {
        var rows = new List<object?[]>();
        foreach (var aborted in (TransactionIndex.FromBytes(bytes, baseOffset, long.MaxValue) ?? throw Wrong(path)).Entries)
        {
            rows.Add([aborted.ProducerId, aborted.FirstOffset, aborted.LastOffset, aborted.LastStableOffset]);
        }

        return new SideFile(["producer id", "first offset", "last offset", "last stable offset"], rows);
    }

    private static SideFile OfProducers(byte[] bytes, long offset, string path)
    {
        var states = new ProducerStates();
        return !ProducerSnapshot.TryLoad(bytes, offset, states) ? throw Wrong(path) : new SideFile(
            ["producer id", "producer epoch", "coordinator epoch", "last sequence", "last offset", "last timestamp", "transaction start"],
            [.. states.Entries.Select(entry => new object?[]
            {
                entry.ProducerId, (int)entry.Epoch, entry.CoordinatorEpoch, entry.LastSequence, entry.Count > 0 ? entry.Last.LastOffset : null,
                entry.LastTimestampMs, entry.TransactionFirstOffset < 0 ? null : entry.TransactionFirstOffset,
            })]);
    }

    private static MalformedException Wrong(string path) => new($"{path} is corrupt or is not the type of file that its name indicates; the broker rebuilds it from the records at startup");
}

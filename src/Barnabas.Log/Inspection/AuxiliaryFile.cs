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
public sealed record AuxiliaryFile(string[] Columns, IReadOnlyList<object?[]> Rows)
{
    private const int OffsetDigits = 20;

    /// <summary>Reads an index or producer snapshot. Returns null if the file name matches neither. Blocks.</summary>
    /// <exception cref="MalformedException">The contents are invalid for the file's type.</exception>
    public static AuxiliaryFile? Read(IDisk disk, string path)
    {
        var name = Path.GetFileName(path);
        if (
            name.Length < OffsetDigits
            || !long.TryParse(name.AsSpan(0, OffsetDigits), NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
        )
        {
            return null;
        }

        return name[OffsetDigits..] switch
        {
            SegmentNames.OffsetIndex => FromOffsetIndex(SmallFile.Read(disk, path), offset, path),
            SegmentNames.TimeIndex => FromTimeIndex(SmallFile.Read(disk, path), offset, path),
            SegmentNames.TransactionIndex => FromTransactionIndex(SmallFile.Read(disk, path), offset, path),
            SegmentNames.ProducerSnapshot => FromProducerSnapshot(SmallFile.Read(disk, path), offset, path),
            _ => null,
        };
    }

    private static AuxiliaryFile FromOffsetIndex(byte[] bytes, long baseOffset, string path)
    {
        var index = OffsetIndex.FromBytes(bytes) ?? throw CreateMalformedException(path);
        return new AuxiliaryFile(
            ["offset", "position"],
            [
                .. Enumerable
                    .Range(0, index.Count)
                    .Select(i => OffsetIndex.ReadEntry(bytes.AsSpan(i * OffsetIndex.EntryBytes)))
                    .Select(entry => new object?[] { baseOffset + entry.RelativeOffset, entry.Position }),
            ]
        );
    }

    private static AuxiliaryFile FromTimeIndex(byte[] bytes, long baseOffset, string path)
    {
        var rows = new List<object?[]>();
        foreach (var entry in (TimeIndex.FromBytes(bytes) ?? throw CreateMalformedException(path)).Entries())
        {
            rows.Add([entry.TimestampMs, baseOffset + entry.RelativeOffset]);
        }

        return new AuxiliaryFile(["timestamp", "offset"], rows);
    }

    private static AuxiliaryFile FromTransactionIndex(byte[] bytes, long baseOffset, string path)
    {
        var rows = new List<object?[]>();
        foreach (
            var aborted in (TransactionIndex.FromBytes(bytes, baseOffset, long.MaxValue) ?? throw CreateMalformedException(path)).Entries
        )
        {
            rows.Add([aborted.ProducerId, aborted.FirstOffset, aborted.LastOffset, aborted.LastStableOffset]);
        }

        return new AuxiliaryFile(["producer id", "first offset", "last offset", "last stable offset"], rows);
    }

    private static AuxiliaryFile FromProducerSnapshot(byte[] bytes, long offset, string path)
    {
        var states = new ProducerStates();
        return !ProducerSnapshot.TryLoad(bytes, offset, states)
            ? throw CreateMalformedException(path)
            : new AuxiliaryFile(
                [
                    "producer id",
                    "producer epoch",
                    "coordinator epoch",
                    "last sequence",
                    "last offset",
                    "last timestamp",
                    "transaction start",
                ],
                [
                    .. states.Entries.Select(entry =>
                        new object?[]
                        {
                            entry.ProducerId,
                            (int)entry.Epoch,
                            entry.CoordinatorEpoch,
                            entry.LastSequence,
                            entry.Count > 0 ? entry.Last.LastOffset : null,
                            entry.LastTimestampMs,
                            entry.TransactionFirstOffset < 0 ? null : entry.TransactionFirstOffset,
                        }
                    ),
                ]
            );
    }

    private static MalformedException CreateMalformedException(string path) =>
        new($"{path} is corrupt or is not the type of file that its name indicates; the broker rebuilds it from the records at startup");
}

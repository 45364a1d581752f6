using System.Runtime.InteropServices;

namespace Barnabas.Protocol.Schedules;

/// <summary>A record of an open transaction.</summary>
/// <param name="Offset">The record's offset.</param>
/// <param name="Action">The record's action.</param>
/// <param name="Name">The name that the action applies to, or 0 if the record affects no other record.</param>
internal readonly record struct UncommittedRecord(long Offset, ScheduleAction Action, UInt128 Name);

/// <summary>
/// The records of a schedule partition that wait for a transaction marker. Owned by the owner of its <see cref="ScheduleState"/>.
/// </summary>
public sealed class OpenScheduleTransactions : IDisposable
{
    private readonly Dictionary<long, List<UncommittedRecord>> _byProducer = [];
    private readonly Dictionary<UInt128, int> _actionCounts = [];

    /// <summary>The number of uncommitted records, including actions.</summary>
    public int Count { get; private set; }

    /// <summary>The lowest uncommitted offset, or <see cref="long.MaxValue"/>.</summary>
    public long FirstOffset => _byProducer.Count == 0 ? long.MaxValue : _byProducer.Values.Min(records => records[0].Offset);

    /// <summary>
    /// The uncommitted records that are to be delivered. Actions apply to them too, because a producer learns that its transaction is
    /// committed before the marker is written, and may then cancel the record.
    /// </summary>
    internal ScheduleEntryIndex Entries { get; } = new();

    /// <summary>Returns whether an uncommitted action applies to a name.</summary>
    public bool HasAction(UInt128 name) => _actionCounts.ContainsKey(name);

    public void Dispose() => Entries.Dispose();

    internal void Add(long producerId, UncommittedRecord record)
    {
        (CollectionsMarshal.GetValueRefOrAddDefault(_byProducer, producerId, out _) ??= []).Add(record);
        Count++;
        if (record.Name != 0)
        {
            CollectionsMarshal.GetValueRefOrAddDefault(_actionCounts, record.Name, out _)++;
        }
    }

    /// <summary>
    /// Ends a producer's transaction and returns its records in order. The caller removes them from <see cref="Entries"/>.
    /// </summary>
    internal ReadOnlySpan<UncommittedRecord> End(long producerId)
    {
        _byProducer.Remove(producerId, out var list);
        var records = CollectionsMarshal.AsSpan(list);
        Count -= records.Length;
        foreach (var record in records)
        {
            if (record.Name != 0 && _actionCounts.Remove(record.Name, out var count) && count > 1)
            {
                _actionCounts.Add(record.Name, count - 1);
            }
        }

        return records;
    }
}

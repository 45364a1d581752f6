using System.Diagnostics;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>
/// Models a compacted partition. The latest value of each key must be its last guaranteed record, or a later record whose outcome is
/// unknown. Owned by its writer during a round and by the test between rounds.
/// </summary>
internal sealed class KeyedModel(string topic, int keys)
{
    private static readonly TimeSpan VisibilityTimeout = TimeSpan.FromSeconds(10);

    /// <summary>The records sent for each key, in log order, starting at the last guaranteed record.</summary>
    private readonly List<KeyedRecord>[] _sent = [.. Enumerable.Range(0, keys).Select(_ => new List<KeyedRecord>())];
    private long _end;

    /// <summary>Whether compaction has removed most of the written records.</summary>
    public bool HasShrunk { get; private set; }

    /// <summary>Whether a record of an aborted transaction has been read.</summary>
    public bool HasAborted { get; private set; }

    public void Add(KeyedRecord record) => _sent[record.Key].Add(record);

    public void Acknowledge(KeyedRecord[] records, long offset)
    {
        for (var i = 0; i < records.Length; i++)
        {
            records[i].Offset = offset + i;
        }

        _end = offset + records.Length;
    }

    /// <summary>Reads the partition and checks it against the model.</summary>
    /// <param name="connection">A connection to the restarted broker.</param>
    /// <param name="promise">Specifies which records may be lost.</param>
    /// <param name="hasOpenTransaction">Whether an open transaction may hide later records.</param>
    public void Verify(WireClient connection, DurabilityGuarantee promise, bool hasOpenTransaction)
    {
        var durableEndOffset = promise.GetDurableEndOffset(topic, 0, _end);
        var (start, end) = WaitForBounds(connection, durableEndOffset);
        DataLossException.ThrowUnless(
            end >= durableEndOffset,
            $"{topic}: the log ends at {end}, but offsets below {durableEndOffset} were durable"
        );
        if (promise.MayLose)
        {
            MarkUncertain(durableEndOffset);
            _end = Math.Min(_end, end);
        }

        var (seen, stable) = KeyedReader.Read(connection, topic, start, promise.MayLose);
        DataLossException.ThrowUnless(
            stable >= end || hasOpenTransaction,
            $"{topic}: the last stable offset is {stable} and the log ends at {end}, but no transaction is open"
        );
        if (promise.MayLose && stable < durableEndOffset)
        {
            // The power loss removed a transaction marker. That transaction is open again, so consumers cannot read past its first record.
            MarkUncertain(stable);
        }

        CheckOrder(seen);
        HasShrunk |= stable - start > 3 * seen.Count;
        HasAborted |= seen.Exists(record => record.IsAborted);
        var last = new FetchedKeyedRecord?[keys];
        seen.Where(record => !record.IsAborted).ToList().ForEach(record => last[record.Key] = record);
        for (var key = 0; key < keys; key++)
        {
            CheckKey(_sent[key], key, last[key]);
        }
    }

    // With flush on acknowledgement, a restarted broker exposes recovered records only after it has flushed them.
    private (long Start, long End) WaitForBounds(WireClient connection, long durableEndOffset)
    {
        var watch = Stopwatch.StartNew();
        while (true)
        {
            var bounds = LogReader.GetBounds(connection, topic, 0);
            if (bounds.End >= Math.Max(0, durableEndOffset) || watch.Elapsed > VisibilityTimeout)
            {
                return bounds;
            }
        }
    }

    /// <summary>
    /// Marks the records from the given offset onward as uncertain, along with the transactions whose markers may be there.
    /// </summary>
    private void MarkUncertain(long durableEndOffset)
    {
        foreach (var record in _sent.SelectMany(records => records))
        {
            record.Offset = record.Offset < durableEndOffset ? record.Offset : -1;
            if (record.Transaction is { } transaction && (transaction.NextOffset < 0 || transaction.NextOffset > durableEndOffset))
            {
                transaction.IsUncertain = true;
            }
        }
    }

    /// <summary>Checks that records appear once, in the order sent, and at their acknowledged offsets.</summary>
    private void CheckOrder(List<FetchedKeyedRecord> seen)
    {
        var known = _sent.SelectMany(records => records).Where(record => record.Offset >= 0).ToDictionary(record => record.Offset);
        var last = new FetchedKeyedRecord(-1, -1, -1, false);
        foreach (var record in seen)
        {
            DataLossException.ThrowUnless(record.Offset > last.Offset, $"{topic}: {record} follows {last}");
            DataLossException.ThrowUnless(record.Number < 0 || record.Number > last.Number, $"{topic}: {record} follows {last}");
            last = record with { Number = Math.Max(last.Number, record.Number) };
            if (known.TryGetValue(record.Offset, out var sent))
            {
                DataLossException.ThrowUnless(
                    sent.Key == record.Key && (record.Number < 0 ? sent.IsTombstone : record.Number == sent.Number),
                    $"{topic}: record {sent.Number} with key {sent.Key} was acknowledged at the offset of {record}"
                );
                DataLossException.ThrowUnless(
                    !record.IsAborted || sent.Transaction is { IsCommitted: false },
                    $"{topic}: {record} is incorrectly reported as aborted"
                );
            }
        }
    }

    private void CheckKey(List<KeyedRecord> sent, int key, FetchedKeyedRecord? seen)
    {
        var lastGuaranteed = sent.FindLastIndex(record => record.Offset >= 0 && record.Transaction is null or { IsCommitted: true });
        var possible = sent.Skip(Math.Max(0, lastGuaranteed)).Where(record => record.Transaction is not { IsAborted: true });
        var isDeleted = seen is null or { Number: < 0 };
        var isValid = isDeleted
            ? lastGuaranteed < 0 || possible.Any(record => record.IsTombstone)
            : possible.Any(record => !record.IsTombstone && record.Number == seen!.Value.Number);
        DataLossException.ThrowUnless(
            isValid,
            $"{topic}: key {key} is {seen?.ToString() ?? "missing"}, expected one of "
                + string.Join(
                    ", ",
                    possible.Select(record => $"{record.Number}{(record.IsTombstone ? " deleted" : "")} at {record.Offset}")
                )
        );
        sent.RemoveRange(0, Math.Max(0, lastGuaranteed));
    }
}

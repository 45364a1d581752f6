using Barnabas.Log.Indexes;
using Barnabas.Log.Producers;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Compaction;

/// <summary>What compaction does with a batch, as far as that is known without decompressing it.</summary>
internal enum BatchAction
{
    /// <summary>The batch stays byte for byte.</summary>
    Copy,

    /// <summary>None of the records stays.</summary>
    Remove,

    /// <summary>All records stay, and the batch gets a delete horizon.</summary>
    SetHorizon,

    /// <summary>Each record is decided separately.</summary>
    Filter,
}

/// <summary>Decides which batches and records one compaction retains. Owned by its compaction job.</summary>
internal sealed class CleaningPolicy(OffsetMap map, AbortedRanges aborted, CleaningRules rules)
{
    // The producers that have a transactional data batch in the input after their latest marker.
    private readonly HashSet<long> _awaitingMarker = [];

    /// <summary>
    /// Returns the action for a batch, and the transaction index entry that accompanies it in the output. Call it once for each batch, in
    /// order from the start of the first segment.
    /// </summary>
    internal (BatchAction Action, AbortedTransaction? IndexEntry) Decide(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        if (!header.IsControl)
        {
            if (header.IsTransactional)
            {
                _awaitingMarker.Add(header.ProducerId);
            }

            return (aborted.Contains(header) ? BatchAction.Remove : BatchAction.Filter, null);
        }

        if (header.RecordCount == 0)
        {
            return (BatchAction.Remove, null);
        }

        if (!TransactionMarker.TryRead(batch, out _))
        {
            return (BatchAction.Copy, null);
        }

        // Data that this compaction removes counts too, because a consumer may just have read it and still needs the outcome.
        if (_awaitingMarker.Remove(header.ProducerId))
        {
            return (BatchAction.Copy, aborted.FindEntry(header));
        }

        return (
            HasExpired(header) ? BatchAction.Remove
            : header.HasDeleteHorizon ? BatchAction.Copy
            : BatchAction.SetHorizon,
            null
        );
    }

    /// <summary>Returns whether a record stays, in a batch whose action is <see cref="BatchAction.Filter"/>.</summary>
    internal bool Retains(in RecordBatchHeader header, in Record record)
    {
        // Beyond the map, even an expired tombstone stays, because the records that it deletes may remain.
        var offset = header.BaseOffset + record.OffsetDelta;
        return offset >= rules.MapEndOffset
            || (record.Key.HasValue && (record.Value.HasValue || !HasExpired(header)) && map.GetOffset(record.Key.Span) <= offset);
    }

    private bool HasExpired(in RecordBatchHeader header) => header.HasDeleteHorizon && header.BaseTimestamp <= rules.NowMs;
}

using Barnabas.Log.Indexes;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Compaction;

/// <summary>
/// Finds aborted transactions by producer and offset. Lookups may come in any order, so both passes of a compaction share one instance.
/// Immutable.
/// </summary>
internal sealed class AbortedRanges
{
    private readonly AbortedTransaction[] _entries;
    private readonly (long ProducerId, long MarkerOffset)[] _keys;

    internal AbortedRanges(IEnumerable<AbortedTransaction> entries)
    {
        _entries = [.. entries];
        _keys = Array.ConvertAll(_entries, entry => (entry.ProducerId, entry.LastOffset));
        Array.Sort(_keys, _entries);
    }

    /// <summary>Returns whether a data batch belongs to an aborted transaction.</summary>
    internal bool Contains(in RecordBatchHeader data)
    {
        if (!data.IsTransactional)
        {
            return false;
        }

        // A producer's transactions never overlap, so only its next abort marker can end the batch's transaction.
        var found = Search(data);
        var next = found < 0 ? ~found : found;
        return next < _entries.Length && _entries[next].ProducerId == data.ProducerId && _entries[next].FirstOffset <= data.LastOffset;
    }

    /// <summary>Returns the transaction index entry of a marker, or null if it has none.</summary>
    internal AbortedTransaction? FindEntry(in RecordBatchHeader marker) => Search(marker) is >= 0 and var found ? _entries[found] : null;

    private int Search(in RecordBatchHeader batch) => Array.BinarySearch(_keys, (batch.ProducerId, batch.LastOffset));
}

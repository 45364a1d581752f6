using Barnabas.Log.Indexes;
using Barnabas.Log.Producers;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Compaction;

/// <summary>
/// Tracks transactions in log order during compaction: which were aborted, and which have no batches left, so that their markers can be
/// removed. Owned by its compaction job.
/// </summary>
internal sealed class CleanedTransactions
{
    private readonly Queue<AbortedTransaction> _upcoming;
    private readonly Dictionary<long, Aborted> _aborted = [];
    private readonly HashSet<long> _committed = [];

    /// <summary><paramref name="aborted"/> must contain every aborted transaction that overlaps the range to be read.</summary>
    internal CleanedTransactions(IEnumerable<AbortedTransaction> aborted) =>
        _upcoming = new Queue<AbortedTransaction>(aborted.OrderBy(a => a.FirstOffset));

    /// <summary>Records a data batch, and returns whether it belongs to an aborted transaction.</summary>
    internal bool IsAborted(in RecordBatchHeader batch)
    {
        StartTransactionsUpTo(batch.LastOffset);
        if (!batch.IsTransactional)
        {
            return false;
        }

        if (_aborted.TryGetValue(batch.ProducerId, out var aborted) && batch.LastOffset < aborted.Transaction.LastOffset)
        {
            aborted.HasBatches = true;
            return true;
        }

        _committed.Add(batch.ProducerId);
        return false;
    }

    /// <summary>
    /// Records a control batch, and returns whether it may be removed. A marker is retained while any batch of its transaction remains. For
    /// a retained abort marker, <paramref name="indexEntry"/> is its transaction index entry.
    /// </summary>
    internal bool MayDropMarker(in RecordBatchHeader batch, ReadOnlySpan<byte> bytes, out AbortedTransaction? indexEntry)
    {
        indexEntry = null;
        StartTransactionsUpTo(batch.LastOffset);
        if (batch.RecordCount == 0)
        {
            return true;
        }

        if (!TransactionMarker.TryRead(bytes, out var marker))
        {
            return false;
        }

        if (!marker.IsAbort)
        {
            return !_committed.Remove(batch.ProducerId);
        }

        if (_aborted.Remove(batch.ProducerId, out var aborted) && aborted.HasBatches)
        {
            indexEntry = aborted.Transaction;
            return false;
        }

        return true;
    }

    private void StartTransactionsUpTo(long offset)
    {
        while (_upcoming.TryPeek(out var next) && next.FirstOffset <= offset)
        {
            _aborted[next.ProducerId] = new Aborted(_upcoming.Dequeue()); // Any earlier aborted transaction of this producer has ended.
        }
    }

    /// <summary>An aborted transaction whose marker has not been reached yet. Owned by the enclosing object.</summary>
    private sealed class Aborted(AbortedTransaction transaction)
    {
        public AbortedTransaction Transaction => transaction;

        public bool HasBatches { get; set; }
    }
}

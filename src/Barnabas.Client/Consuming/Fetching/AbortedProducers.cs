using Barnabas.Messages.Views;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>Identifies the batches of aborted transactions while fetched data is read in order. Owned by the read loop.</summary>
internal sealed class AbortedProducers
{
    private readonly HashSet<long> _aborted = [];
    private AbortedTransaction[] _transactions = [];
    private int _next;

    /// <summary>Resets the state for new fetched data, with the aborted transactions that overlap it.</summary>
    public void Begin(AbortedTransaction[] transactions)
    {
        _aborted.Clear();
        _transactions = transactions;
        _next = 0;
        if (transactions.Length > 1)
        {
            Array.Sort(transactions, (a, b) => a.FirstOffset.CompareTo(b.FirstOffset));
        }
    }

    /// <summary>
    /// Returns whether a batch belongs to an aborted transaction. Call it for every batch in order, including batches before the consumer's
    /// position, which may contain abort markers.
    /// </summary>
    /// <exception cref="Base.MalformedException">A marker is corrupt.</exception>
    public bool IsAborted(in RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        for (; _next < _transactions.Length && _transactions[_next].FirstOffset <= header.LastOffset; _next++)
        {
            _aborted.Add(_transactions[_next].ProducerId);
        }

        if (!header.IsControl)
        {
            return header.IsTransactional && _aborted.Contains(header.ProducerId);
        }

        if (
            _aborted.Contains(header.ProducerId)
            && new RecordReader(batch, header).TryRead(out var marker)
            && ControlRecords.TryReadType(marker.Key, out var type)
            && type == ControlRecordType.Abort
        )
        {
            // Later batches of this producer belong to another transaction.
            _aborted.Remove(header.ProducerId);
        }

        return false;
    }
}

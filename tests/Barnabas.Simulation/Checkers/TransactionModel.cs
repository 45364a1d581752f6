namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Derives the transactions and the last stable offset of one partition from its batches alone. Owned by the partition's history.
/// </summary>
internal sealed class TransactionModel
{
    private readonly Dictionary<long, Transaction> _open = [];
    private readonly List<Transaction> _all = [];

    public void Clear()
    {
        _open.Clear();
        _all.Clear();
    }

    /// <summary>Applies the next batch.</summary>
    public void Add(LoggedBatch batch)
    {
        if (!batch.IsTransactional)
        {
            return;
        }

        if (!batch.IsControl)
        {
            if (!_open.ContainsKey(batch.ProducerId))
            {
                _open[batch.ProducerId] = new Transaction(batch.ProducerId, batch.BaseOffset);
                _all.Add(_open[batch.ProducerId]);
            }
        }
        else if (_open.Remove(batch.ProducerId, out var ended))
        {
            ended.EndOffset = batch.BaseOffset;
            ended.IsAborted = batch.IsAbort;
        }
    }

    /// <summary>Returns the last stable offset for a high watermark. The result is never below the log start offset.</summary>
    public long GetLastStableOffset(long highWatermark, long logStart)
    {
        var stable = highWatermark;
        foreach (var transaction in _all)
        {
            if (transaction.EndOffset >= highWatermark)
            {
                stable = Math.Min(stable, transaction.FirstOffset);
            }
        }

        return Math.Max(stable, Math.Min(logStart, highWatermark));
    }

    /// <summary>Whether a batch belongs to an aborted transaction.</summary>
    public bool IsAborted(LoggedBatch batch) =>
        batch is { IsTransactional: true, IsControl: false }
        && _all.Exists(transaction =>
            transaction.ProducerId == batch.ProducerId
            && transaction.IsAborted
            && transaction.FirstOffset <= batch.BaseOffset
            && batch.BaseOffset < transaction.EndOffset
        );

    /// <summary>Whether the producer has a transaction without a marker.</summary>
    public bool IsOpen(long producerId) => _open.ContainsKey(producerId);

    private sealed class Transaction(long producerId, long firstOffset)
    {
        public long ProducerId => producerId;

        public long FirstOffset => firstOffset;

        /// <summary>The marker's offset, or <see cref="long.MaxValue"/> while the transaction is open.</summary>
        public long EndOffset { get; set; } = long.MaxValue;

        public bool IsAborted { get; set; }
    }
}

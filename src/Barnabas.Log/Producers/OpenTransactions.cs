using Barnabas.Base;

namespace Barnabas.Log.Producers;

/// <summary>A transaction whose marker is in the log.</summary>
internal readonly record struct CompletedTransaction(long ProducerId, long FirstOffset, long LastOffset, bool IsAborted);

/// <summary>
/// Tracks the transactions that hold back the last stable offset: those without a marker, and those whose marker is not yet replicated.
/// Owned by the log's owner.
/// </summary>
internal sealed class OpenTransactions
{
    // Open transactions are sorted by first offset. Completed transactions are in marker order.
    private readonly List<(long FirstOffset, long ProducerId)> _open = [];
    private readonly List<CompletedTransaction> _completed = [];

    internal void Begin(long firstOffset, long producerId)
    {
        var at = _open.Count;
        while (at > 0 && _open[at - 1].FirstOffset > firstOffset)
        {
            at--;
        }

        _open.Insert(at, (firstOffset, producerId));
    }

    internal void End(in CompletedTransaction transaction)
    {
        var first = transaction.FirstOffset;
        var producer = transaction.ProducerId;
        var wasOpen = _open.Remove((first, producer));
        Check.That(wasOpen);
        _completed.Add(transaction);
    }

    /// <summary>
    /// Carries over the transactions that completed before a truncation and whose markers remain. Snapshots contain only open transactions.
    /// </summary>
    internal void KeepCompleted(OpenTransactions before, long logEndOffset) =>
        _completed.AddRange(before._completed.Where(t => t.LastOffset < logEndOffset && !_completed.Contains(t)).ToArray());

    /// <summary>Removes the transactions whose markers are below the high watermark.</summary>
    internal void OnHighWatermark(long highWatermark)
    {
        if (_completed.Count > 0)
        {
            RemoveCompletedBelow(highWatermark);
        }
    }

    // This is a separate method so that the caller does not allocate the lambda's closure on every call.
    private void RemoveCompletedBelow(long offset) => _completed.RemoveAll(t => t.LastOffset < offset);

    /// <summary>Returns the first undecided offset, or <paramref name="highWatermark"/> if that is lower.</summary>
    internal long LastStableOffset(long highWatermark)
    {
        var stable = highWatermark;
        if (_open.Count > 0)
        {
            stable = Math.Min(stable, _open[0].FirstOffset);
        }

        foreach (var transaction in _completed)
        {
            stable = Math.Min(stable, transaction.FirstOffset);
        }

        return stable;
    }

    /// <summary>Returns what the last stable offset will be when the log is replicated up to <paramref name="logEndOffset"/>.</summary>
    internal long FirstOpenOffset(long logEndOffset) => _open.Count > 0 ? _open[0].FirstOffset : logEndOffset;

    internal void ClearOpen() => _open.Clear();

    internal void Clear()
    {
        _open.Clear();
        _completed.Clear();
    }
}

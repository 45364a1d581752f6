using Barnabas.Base;
using Barnabas.Log.Indexes;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Producers;

/// <summary>
/// The state of a log's idempotent and transactional producers, used to deduplicate retries and reject sequence gaps. Owned by the log's
/// owner. Above <see cref="MaxProducers"/> entries, the producers that have been idle longest are evicted.
/// </summary>
internal sealed class ProducerStates
{
    /// <summary>The maximum number of producer IDs per log. This many entries take about 20 MB.</summary>
    internal const int MaxProducers = 100_000;

    // A recovery may restore up to this many evicted producers.
    private const int EvictionsPerSnapshot = 100;

    private readonly Dictionary<long, ProducerEntry> _entries = [];
    private IdleProducers? _idle;

    internal OpenTransactions Transactions { get; } = new();

    internal int Count => _entries.Count;

    internal IEnumerable<ProducerEntry> Entries => _entries.Values;

    /// <summary>Takes the batches that a snapshot omits from the state before this log was closed or truncated.</summary>
    internal void TakeEarlierBatches(ProducerStates before)
    {
        foreach (var entry in before.Entries)
        {
            _entries.GetValueOrDefault(entry.ProducerId)?.TakeEarlierBatches(entry);
        }
    }

    /// <summary>
    /// Validates a batch that has a producer ID, without changing any state. If the batch is already in the log, returns NONE and sets
    /// <paramref name="duplicate"/>. <paramref name="batch"/> is read only for markers.
    /// </summary>
    internal ErrorCode Validate(in RecordBatchHeader header, ReadOnlySpan<byte> batch, AppendOrigin origin, out ProducerBatch? duplicate)
    {
        duplicate = null;
        if (!_entries.TryGetValue(header.ProducerId, out var entry))
        {
            return ErrorCode.None;
        }

        if (header.IsControl)
        {
            return ValidateMarker(entry, header, batch, origin == AppendOrigin.TransactionEndV2);
        }

        return origin == AppendOrigin.Client ? ValidateData(entry, header, out duplicate)
            : header.ProducerEpoch < entry.Epoch ? ErrorCode.InvalidProducerEpoch
            : ErrorCode.None;
    }

    /// <summary>
    /// Updates the state for an appended, replicated or replayed batch that has a producer ID. <paramref name="batch"/> is read only for
    /// control batches. Returns the aborted transaction if the batch is an abort marker.
    /// </summary>
    internal AbortedTransaction? Update(in RecordBatchHeader header, ReadOnlySpan<byte> batch, long baseOffset, long timestampMs)
    {
        if (!header.IsControl)
        {
            ApplyData(header, baseOffset, timestampMs);
            return null;
        }

        if (header.RecordCount == 0)
        {
            // Compaction emptied this marker, but retained it as the only evidence of the producer's epoch.
            GetOrAddEntry(header.ProducerId).SetEpoch(header.ProducerEpoch);
            return null;
        }

        if (
            !TransactionMarker.TryRead(batch, out var marker)
            || ApplyMarker(header, marker, baseOffset, timestampMs) is not { IsAborted: true } completed
        )
        {
            return null;
        }

        var stable = Transactions.FirstOpenOffset(baseOffset + 1);
        return new AbortedTransaction(completed.ProducerId, completed.FirstOffset, completed.LastOffset, stable);
    }

    internal bool Contains(long producerId) => _entries.ContainsKey(producerId);

    /// <summary>Returns whether the producer has an open transaction in this epoch, and the offset of its latest marker or -1.</summary>
    internal (bool IsOpen, long MarkerOffset) GetTransactionState(long producerId, short epoch) =>
        _entries.TryGetValue(producerId, out var entry)
            ? (entry.TransactionFirstOffset >= 0 && entry.Epoch == epoch, entry.MarkerOffset)
            : (false, -1);

    /// <summary>Adds an entry from a snapshot.</summary>
    internal void Restore(ProducerEntry entry)
    {
        _entries[entry.ProducerId] = entry;
        if (entry.TransactionFirstOffset >= 0)
        {
            Transactions.Begin(entry.TransactionFirstOffset, entry.ProducerId);
        }
    }

    internal void Clear()
    {
        _entries.Clear();
        Transactions.Clear();
    }

    /// <summary>Removes all producers. Transactions whose markers are not yet replicated still hold back the last stable offset.</summary>
    internal void ForgetAll()
    {
        _entries.Clear();
        Transactions.ClearOpen();
    }

    /// <summary>Removes expired producers, except those with an open transaction.</summary>
    internal void Expire(long nowMs, long expirationMs) => RemoveAll(entry => IsExpired(entry, nowMs, expirationMs));

    /// <inheritdoc cref="PartitionLog.SweepProducers"/>
    internal bool Sweep(long highWatermark, long nowUs, long minIdleUs, bool evicts)
    {
        _idle ??= new IdleProducers(highWatermark, nowUs);
        _idle.Observe(highWatermark, nowUs, minIdleUs);
        if (!evicts || _idle.EvictableEnd is not { } end)
        {
            return false;
        }

        var unsaved = _idle.UnsavedEvictions + RemoveAll(entry => entry.TransactionFirstOffset < 0 && entry.LastOffset < end);
        _idle.EvictableEnd = null;
        _idle.UnsavedEvictions = unsaved < EvictionsPerSnapshot ? unsaved : 0;
        return unsaved >= EvictionsPerSnapshot;
    }

    private int RemoveAll(Func<ProducerEntry, bool> matches)
    {
        var before = _entries.Count;
        foreach (var entry in _entries.Values)
        {
            if (matches(entry))
            {
                _entries.Remove(entry.ProducerId);
            }
        }

        // The budget counts only entries, so the table must not keep the size that a flood gave it.
        if (_entries.Count < before && _entries.Count < _entries.Capacity / 4)
        {
            _entries.TrimExcess();
        }

        return before - _entries.Count;
    }

    private static bool IsExpired(ProducerEntry entry, long nowMs, long expirationMs) =>
        entry.TransactionFirstOffset < 0 && nowMs - entry.LastTimestampMs >= expirationMs;

    private static ErrorCode ValidateData(ProducerEntry entry, in RecordBatchHeader header, out ProducerBatch? duplicate)
    {
        duplicate = null;
        if (header.ProducerEpoch == entry.Epoch && entry.TryFind(header.BaseSequence, header.LastSequence, out var original))
        {
            duplicate = original;
            return ErrorCode.None;
        }

        if (header.ProducerEpoch < entry.Epoch)
        {
            return ErrorCode.InvalidProducerEpoch;
        }

        var expected =
            header.ProducerEpoch != entry.Epoch ? 0
            : entry.LastSequence == int.MaxValue ? 0
            : entry.LastSequence + 1;
        if (entry.Epoch >= 0 && header.BaseSequence != expected)
        {
            return ErrorCode.OutOfOrderSequenceNumber;
        }

        return entry.TransactionFirstOffset >= 0 && !header.IsTransactional ? ErrorCode.InvalidTxnState : ErrorCode.None;
    }

    /// <summary>
    /// Validates a marker's producer epoch and coordinator epoch. With transaction version 2, the producer epoch must exceed that of the
    /// open transaction. If no transaction is open, the marker may be a retry with the same epoch.
    /// </summary>
    private static ErrorCode ValidateMarker(ProducerEntry entry, in RecordBatchHeader header, ReadOnlySpan<byte> batch, bool isVersion2)
    {
        var minEpoch = isVersion2 && entry.TransactionFirstOffset >= 0 ? entry.Epoch + 1 : entry.Epoch;
        if (header.ProducerEpoch < minEpoch)
        {
            return ErrorCode.InvalidProducerEpoch;
        }

        return TransactionMarker.TryRead(batch, out var marker) && marker.CoordinatorEpoch < entry.CoordinatorEpoch
            ? ErrorCode.TransactionCoordinatorFenced
            : ErrorCode.None;
    }

    private void ApplyData(in RecordBatchHeader header, long baseOffset, long timestampMs)
    {
        var entry = GetOrAddEntry(header.ProducerId);
        entry.SetEpoch(header.ProducerEpoch);
        entry.Add(new ProducerBatch(header.LastSequence, header.LastOffsetDelta, baseOffset + header.LastOffsetDelta, timestampMs));
        entry.LastTimestampMs = timestampMs;
        if (header.IsTransactional && entry.TransactionFirstOffset < 0)
        {
            entry.TransactionFirstOffset = baseOffset;
            Transactions.Begin(baseOffset, header.ProducerId);
        }
    }

    private CompletedTransaction? ApplyMarker(in RecordBatchHeader header, in TransactionMarker marker, long offset, long timestampMs)
    {
        var entry = GetOrAddEntry(header.ProducerId);
        entry.SetEpoch(header.ProducerEpoch);
        entry.CoordinatorEpoch = marker.CoordinatorEpoch;
        entry.LastTimestampMs = timestampMs;
        entry.MarkerOffset = offset;
        if (entry.TransactionFirstOffset < 0)
        {
            return null;
        }

        var completed = new CompletedTransaction(header.ProducerId, entry.TransactionFirstOffset, offset, marker.IsAbort);
        entry.TransactionFirstOffset = -1;
        Transactions.End(completed);
        return completed;
    }

    private ProducerEntry GetOrAddEntry(long producerId)
    {
        if (_entries.TryGetValue(producerId, out var entry))
        {
            return entry;
        }

        if (_entries.Count >= MaxProducers)
        {
            EvictIdleProducers();
        }

        return _entries[producerId] = new ProducerEntry(producerId);
    }

    /// <summary>
    /// Evicts the 10% of producers that have been idle longest, so that the sort runs only once per 10,000 new producers. Producers with an
    /// open transaction are kept. The order is that of the log, because an active producer may send old timestamps.
    /// </summary>
    private void EvictIdleProducers()
    {
        var idle = _entries
            .Values.Where(e => e.TransactionFirstOffset < 0)
            .OrderBy(e => e.LastOffset)
            .ThenBy(e => e.ProducerId)
            .Take(MaxProducers / 10)
            .ToList();
        foreach (var entry in idle)
        {
            _entries.Remove(entry.ProducerId);
        }
    }
}

namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Models what compaction may remove from a partition: a record that has a newer record with the same key, and an expired tombstone
/// together with all older records of its key. Owned by the partition's history.
/// </summary>
/// <param name="name">The topic and partition, for messages.</param>
/// <param name="deleteRetentionMs">The minimum time for which tombstones stay.</param>
internal sealed class CompactionModel(string name, long deleteRetentionMs)
{
    private readonly SortedDictionary<long, LoggedBatch> _batches = [];
    private readonly Dictionary<string, LatestRecord> _latest = [];
    private readonly Dictionary<long, List<(string Key, LatestRecord Record)>> _pending = [];

    /// <summary>The batches that the log currently holds. Compaction may have removed records from them.</summary>
    public IEnumerable<LoggedBatch> Batches => _batches.Values;

    /// <summary>The number of segment swaps observed.</summary>
    public int SwapCount { get; private set; }

    /// <summary>Resets the model after a truncation. The caller then adds the remaining batches again.</summary>
    public void Clear()
    {
        _batches.Clear();
        _latest.Clear();
        _pending.Clear();
    }

    /// <summary>Records a newly appended batch.</summary>
    /// <param name="batch">The next batch of the log.</param>
    /// <param name="nowMs">When the batch was first seen, or 0 if that is unknown.</param>
    public void Add(LoggedBatch batch, long nowMs)
    {
        _batches[batch.BaseOffset] = batch;
        if (batch.IsControl)
        {
            ApplyMarker(batch);
            return;
        }

        for (var i = 0; i < batch.Keys.Length; i++)
        {
            var record = new LatestRecord(batch.Offsets[i], batch.Values[i] == LoggedBatch.Tombstone, nowMs);
            if (!batch.IsTransactional)
            {
                _latest[batch.Keys[i]] = record;
                continue;
            }

            if (!_pending.TryGetValue(batch.ProducerId, out var records))
            {
                _pending[batch.ProducerId] = records = [];
            }

            records.Add((batch.Keys[i], record));
        }
    }

    /// <summary>Verifies the log's contents after a segment swap.</summary>
    /// <param name="batches">All batches, from the log start offset.</param>
    /// <param name="start">The log start offset.</param>
    /// <param name="nowMs">The wall-clock time.</param>
    public void Verify(List<LoggedBatch> batches, long start, long nowMs)
    {
        SwapCount++;
        _batches.Clear();
        var offsetsByKey = new Dictionary<string, List<long>>();
        foreach (var batch in batches)
        {
            _batches[batch.BaseOffset] = batch;
            for (var i = 0; i < batch.Keys.Length; i++)
            {
                if (!offsetsByKey.TryGetValue(batch.Keys[i], out var offsets))
                {
                    offsetsByKey[batch.Keys[i]] = offsets = [];
                }

                offsets.Add(batch.Offsets[i]);
            }
        }

        foreach (var (key, latest) in _latest)
        {
            var offsets = offsetsByKey.GetValueOrDefault(key) ?? [];
            if (latest.Offset < start || offsets.Contains(latest.Offset))
            {
                continue;
            }

            Invariant.CompactionKeepsLatest.Require(
                latest.IsTombstone,
                $"{name}: the latest record of {key}, at offset {latest.Offset}, was removed"
            );
            Invariant.CompactionKeepsLatest.Require(
                !offsets.Exists(offset => offset >= start && offset < latest.Offset),
                $"{name}: {key} was deleted at offset {latest.Offset} but reappeared at {string.Join(' ', offsets)}"
            );
            Invariant.TombstoneRetention.Require(
                nowMs - latest.SeenMs >= deleteRetentionMs,
                $"{name}: the tombstone of {key} at offset {latest.Offset} was removed after {nowMs - latest.SeenMs} ms"
            );
        }
    }

    /// <summary>Whether a batch of the log starts in the offset range.</summary>
    public bool HasAny(long from, long to) => _batches.Keys.Any(offset => offset >= from && offset < to);

    // A transaction's records take effect when it commits, but keep their order in the log.
    private void ApplyMarker(LoggedBatch marker)
    {
        if (!_pending.Remove(marker.ProducerId, out var records) || marker.IsAbort)
        {
            return;
        }

        foreach (var (key, record) in records)
        {
            if (!_latest.TryGetValue(key, out var latest) || latest.Offset < record.Offset)
            {
                _latest[key] = record;
            }
        }
    }

    private readonly record struct LatestRecord(long Offset, bool IsTombstone, long SeenMs);
}

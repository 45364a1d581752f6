namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Models what compaction may remove from a partition: a record that has a newer record with the same key, and an expired tombstone
/// together with all older records of its key. Owned by the partition's history.
/// </summary>
/// <param name="name">The topic and partition, for messages.</param>
/// <param name="deleteRetentionMs">The minimum time for which tombstones stay.</param>
internal sealed class CompactionModel(string name, long deleteRetentionMs)
{
    private readonly SortedDictionary<long, LoggedBatch> _kept = [];
    private readonly Dictionary<string, Newest> _newest = [];
    private readonly Dictionary<long, List<(string Key, Newest Record)>> _undecided = [];

    /// <summary>The batches that the log currently holds. Compaction may have removed records from them.</summary>
    public IEnumerable<LoggedBatch> Kept => _kept.Values;

    /// <summary>The number of segment swaps observed.</summary>
    public int Exchanges { get; private set; }

    /// <summary>Resets the model after a truncation. The caller then adds the remaining batches again.</summary>
    public void Clear()
    {
        _kept.Clear();
        _newest.Clear();
        _undecided.Clear();
    }

    /// <summary>Records a newly appended batch.</summary>
    /// <param name="batch">The next batch of the log.</param>
    /// <param name="nowMs">When the batch was first seen, or 0 if that is unknown.</param>
    public void Add(LoggedBatch batch, long nowMs)
    {
        _kept[batch.BaseOffset] = batch;
        if (batch.IsControl)
        {
            Decide(batch);
            return;
        }

        for (var i = 0; i < batch.Keys.Length; i++)
        {
            var record = new Newest(batch.Offsets[i], batch.Values[i] == LoggedBatch.Tombstone, nowMs);
            if (!batch.IsTransactional)
            {
                _newest[batch.Keys[i]] = record;
                continue;
            }

            if (!_undecided.TryGetValue(batch.ProducerId, out var records))
            {
                _undecided[batch.ProducerId] = records = [];
            }

            records.Add((batch.Keys[i], record));
        }
    }

    /// <summary>Verifies the log's contents after a segment swap.</summary>
    /// <param name="batches">All batches, from the log start offset.</param>
    /// <param name="start">The log start offset.</param>
    /// <param name="nowMs">The wall-clock time.</param>
    public void Match(List<LoggedBatch> batches, long start, long nowMs)
    {
        Exchanges++;
        _kept.Clear();
        var there = new Dictionary<string, List<long>>();
        foreach (var batch in batches)
        {
            _kept[batch.BaseOffset] = batch;
            for (var i = 0; i < batch.Keys.Length; i++)
            {
                if (!there.TryGetValue(batch.Keys[i], out var offsets))
                {
                    there[batch.Keys[i]] = offsets = [];
                }

                offsets.Add(batch.Offsets[i]);
            }
        }

        foreach (var (key, newest) in _newest)
        {
            var offsets = there.GetValueOrDefault(key) ?? [];
            if (newest.Offset < start || offsets.Contains(newest.Offset))
            {
                continue;
            }

            Invariant.CompactionKeepsLatest.Require(newest.IsTombstone, $"{name}: the latest record of {key}, at offset {newest.Offset}, was removed");
            Invariant.CompactionKeepsLatest.Require(
                !offsets.Exists(offset => offset >= start && offset < newest.Offset),
                $"{name}: {key} was deleted at offset {newest.Offset} but reappeared at {string.Join(' ', offsets)}");
            Invariant.TombstoneRetention.Require(
                nowMs - newest.SeenMs >= deleteRetentionMs,
                $"{name}: the tombstone of {key} at offset {newest.Offset} was removed after {nowMs - newest.SeenMs} ms");
        }
    }

    /// <summary>Whether a batch of the log starts in the offset range.</summary>
    public bool HasAny(long from, long to) => _kept.Keys.Any(offset => offset >= from && offset < to);

    // A transaction's records take effect when it commits, but keep their order in the log.
    private void Decide(LoggedBatch marker)
    {
        if (!_undecided.Remove(marker.ProducerId, out var records) || marker.IsAbort)
        {
            return;
        }

        foreach (var (key, record) in records)
        {
            if (!_newest.TryGetValue(key, out var newest) || newest.Offset < record.Offset)
            {
                _newest[key] = record;
            }
        }
    }

    private readonly record struct Newest(long Offset, bool IsTombstone, long SeenMs);
}

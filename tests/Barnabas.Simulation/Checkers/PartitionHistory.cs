using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Producers;

namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Models one partition across restarts: every batch that a view has published, and which of them a restart may lose. Owned by the
/// simulator's thread.
/// </summary>
/// <param name="name">The topic and partition, for messages.</param>
/// <param name="sent">The records that clients sent, or null for an internal topic, whose records are not counted.</param>
internal sealed class PartitionHistory(string name, SentRecords? sent)
{
    private readonly List<LoggedBatch> _batches = [];
    private readonly Dictionary<long, (short Epoch, int Last)> _lastSequence = [];
    private readonly Dictionary<string, int> _copies = [];

    /// <summary>The topic and partition, for messages.</summary>
    public string Name => name;

    /// <summary>Whether the partition belongs to an internal topic.</summary>
    public bool IsInternal => sent is null;

    /// <summary>The offset after the last batch.</summary>
    public long End { get; private set; }

    /// <summary>The last observed log start offset.</summary>
    public long Start { get; set; }

    /// <summary>
    /// Records below this offset survive a power loss: they were acknowledged as flushed, or are below the recovery point.
    /// </summary>
    public long DurableEnd { get; private set; }

    /// <summary>Records below this offset were published as committed and have not been lost since.</summary>
    public long CommittedEnd { get; private set; }

    /// <summary>
    /// Records below this offset must exist: everything written and not truncated, or only the durable part after a power loss.
    /// </summary>
    public long SafeEnd { get; private set; }

    /// <summary>The partition's transactions.</summary>
    public TransactionModel Transactions { get; } = new();

    /// <summary>The compaction model, or null if the log is not compacted.</summary>
    public CompactionModel? Compaction { get; private set; }

    /// <summary>Called for each new batch.</summary>
    public Action<LoggedBatch>? Appended { get; set; }

    /// <summary>Called after a truncation, with the remaining batches.</summary>
    public Action<IReadOnlyList<LoggedBatch>>? Truncated { get; set; }

    /// <summary>The wall-clock time, for tombstone expiry.</summary>
    public long NowMs { get; set; }

    /// <summary>How often the log has legitimately lost records.</summary>
    public int Losses { get; private set; }

    /// <summary>Marks the topic as compacted.</summary>
    public void EnableCompaction() => Compaction ??= new CompactionModel(name, IsInternal ? 86_400_000 : TopicModel.DeleteRetentionMs);

    /// <summary>Verifies the complete contents of a compacted log after a segment swap.</summary>
    public void OnSegmentsSwapped(List<LoggedBatch> batches, long start)
    {
        batches.Where(batch => batch.BaseOffset < End).ToList().ForEach(batch => Verify(batch, "a compacted log"));
        Compaction!.Verify(batches, start, NowMs);
    }

    /// <summary>Records a batch that a view has newly published.</summary>
    public void Append(LoggedBatch batch)
    {
        Invariant.ContiguousOffsets.Require(batch.BaseOffset == End, $"{name}: {batch} does not start at the log end offset {End}");
        Invariant.ContiguousOffsets.Require(
            batch.LastOffset - batch.BaseOffset == batch.Values.Length - 1,
            $"{name}: {batch} has offsets without records"
        );
        Count(batch, isNew: true);
        _batches.Add(batch);
        End = batch.LastOffset + 1;
        SafeEnd = End;
        Appended?.Invoke(batch);
    }

    /// <summary>Records that the broker has reported everything below the offset as flushed.</summary>
    public void MarkDurable(long end) => DurableEnd = Math.Max(DurableEnd, end);

    /// <summary>Records that a view has published everything below the offset as committed.</summary>
    public void Commit(long end) => CommittedEnd = Math.Max(CommittedEnd, end);

    /// <summary>Records that the log is about to be truncated.</summary>
    public void ExpectTruncation(long end) => SafeEnd = Math.Min(SafeEnd, end);

    /// <summary>Records a power loss, which may discard unflushed records.</summary>
    public void OnPowerLoss() => SafeEnd = Math.Min(SafeEnd, DurableEnd);

    /// <summary>Verifies that a batch that was read matches the model.</summary>
    public void Verify(LoggedBatch read, string source)
    {
        var known = Find(read.BaseOffset);
        Invariant.RecordsUnchanged.Require(
            known is not null && (Compaction is null ? known.IsSame(read) : read.IsCompactedFrom(known)),
            $"{name}: {source} returned {read}, expected {known}"
        );
    }

    /// <summary>Verifies that acknowledged records are at the offset that the producer received.</summary>
    public void VerifyAcknowledged(long baseOffset, string[] values)
    {
        var known = Find(baseOffset);
        Invariant.AcknowledgedRecordsPresent.Require(
            known is not null && known.Values.AsSpan().SequenceEqual(values),
            $"{name}: {string.Join(' ', values)} was acknowledged at offset {baseOffset}, but the log has {known}"
        );
    }

    /// <summary>
    /// Verifies a log after a restart: its batches are unchanged, and only records that were allowed to be lost are missing.
    /// </summary>
    /// <param name="recovered">All batches, from the first retained one.</param>
    /// <param name="start">The log start offset.</param>
    /// <param name="end">The log end offset.</param>
    public void Recover(List<LoggedBatch> recovered, long start, long end)
    {
        var (next, safeEnd) = (start, SafeEnd);
        Invariant.LogDurable.Require(end >= safeEnd, $"{name}: recovered up to offset {end}, expected at least {safeEnd}");
        if (end < End)
        {
            Truncate(end);
        }

        foreach (var batch in recovered)
        {
            Invariant.ContiguousOffsets.Require(
                batch.BaseOffset == next
                    || (next == start && batch.BaseOffset <= start)
                    || (Compaction is not null && batch.BaseOffset > next),
                $"{name}: the recovered log has a gap before {batch}"
            );
            next = batch.LastOffset + 1;
            if (batch.BaseOffset < End)
            {
                Verify(batch, "recovery");
            }
            else
            {
                // The batch was written but not published before the crash.
                Append(batch);
            }
        }

        if (Compaction is not null && next < end)
        {
            if (safeEnd < end)
            {
                // A power loss discarded the tail of a segment whose successor already existed. That is indistinguishable from a range that
                // compaction emptied, so the log continues after the gap.
                Truncate(Math.Max(next, safeEnd));
            }

            next = End = end;
        }

        Invariant.ContiguousOffsets.Require(next == end, $"{name}: the recovered batches end at {next}, but the log end offset is {end}");
        Compaction?.Verify(recovered, start, NowMs);
        SafeEnd = End;
    }

    /// <summary>Records a legitimate truncation.</summary>
    public void Truncate(long end)
    {
        Losses++;
        var kept = _batches.FindIndex(batch => batch.LastOffset >= end);
        Invariant.WholeBatches.Require(
            kept < 0 || _batches[kept].BaseOffset == end,
            $"{name}: truncated at offset {end}, in the middle of a batch"
        );
        if (kept >= 0)
        {
            _batches.RemoveRange(kept, _batches.Count - kept);
        }

        End = end;
        SafeEnd = Math.Min(SafeEnd, end);
        DurableEnd = Math.Min(DurableEnd, end);
        CommittedEnd = Math.Min(CommittedEnd, end);
        _lastSequence.Clear();
        _copies.Clear();
        Transactions.Clear();
        Compaction?.Clear();
        _batches.ForEach(batch => Count(batch, isNew: false));
        Truncated?.Invoke(_batches);
    }

    /// <summary>Whether the log holds the records. Tombstones cannot be identified, so they always count as present.</summary>
    public bool Has(string[] values) => Array.TrueForAll(values, value => value == LoggedBatch.Tombstone || _copies.ContainsKey(value));

    /// <summary>Describes a producer's position, for messages.</summary>
    public string DescribeProducer(long producerId) =>
        $"log end {End}, last sequence {(_lastSequence.TryGetValue(producerId, out var at) ? at.Last : -1)} of {producerId}";

    /// <summary>Returns the first and last offset of each batch from <paramref name="start"/> on.</summary>
    public IEnumerable<(long First, long Last)> GetBatchRanges(long start) =>
        (Compaction?.Batches ?? _batches).Where(batch => batch.LastOffset >= start).Select(batch => (batch.BaseOffset, batch.LastOffset));

    /// <summary>Verifies the log's producer state.</summary>
    /// <param name="described">The producers that the log reports.</param>
    /// <param name="mayExpire">Whether the clock has jumped, so that producers may have expired.</param>
    public void VerifyProducers(IReadOnlyList<ProducerDescription> described, bool mayExpire)
    {
        var batches = _batches.Where(each => each is { ProducerId: >= 0, IsControl: false } && each.BaseOffset >= Start && !IsInternal);
        foreach (var batch in batches)
        {
            var known = described.FirstOrDefault(producer => producer.ProducerId == batch.ProducerId);
            Invariant.ProducerState.Require(
                mayExpire || (known.ProducerId == batch.ProducerId && known.LastSequence == _lastSequence[batch.ProducerId].Last),
                $"{name}: last sequence of {known.ProducerId} is {known.LastSequence}, "
                    + $"not {_lastSequence[batch.ProducerId].Last} ({batch})"
            );
        }
    }

    /// <summary>Returns a timestamp to look up, equal or close to that of a random batch.</summary>
    public long PickTimestamp(Randomness random) =>
        _batches.Count == 0 ? 1_700_000_000_000 : _batches[random.Next(_batches.Count)].Timestamps[0] + random.Next(3) - 1;

    /// <summary>Verifies the result of a lookup by timestamp.</summary>
    /// <param name="requested">The requested timestamp.</param>
    /// <param name="timestamp">The timestamp of the record found, or -1.</param>
    /// <param name="offset">The offset of the record found, or -1.</param>
    /// <param name="start">The log start offset at the time of the request.</param>
    /// <param name="end">The high watermark at the time of the request.</param>
    public void VerifyLookup(long requested, long timestamp, long offset, long start, long end)
    {
        var isFound = false;
        foreach (var batch in _batches.Where(batch => batch.LastOffset >= start))
        {
            for (var i = 0; i < batch.Timestamps.Length; i++)
            {
                var at = batch.BaseOffset + i;
                if (at == offset)
                {
                    isFound = true;
                    Invariant.OffsetLookup.Require(
                        batch.Timestamps[i] == timestamp && timestamp >= requested,
                        $"{name}: the lookup of {requested} returned offset {offset} with the wrong timestamp {timestamp}"
                    );
                }
                else if (!isFound && batch.Timestamps[i] >= requested)
                {
                    // An earlier match is acceptable only if retention deleted it before the lookup.
                    Invariant.OffsetLookup.Require(
                        offset < 0 ? at >= end || at < Start : at < Start,
                        $"{name}: the lookup of {requested} returned offset {offset}, expected {at}"
                    );
                }
            }
        }

        Invariant.OffsetLookup.Require(
            offset < 0 || isFound,
            $"{name}: the lookup of {requested} returned offset {offset}, which does not exist"
        );
    }

    private LoggedBatch? Find(long baseOffset)
    {
        var (low, high) = (0, _batches.Count - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            if (_batches[middle].BaseOffset == baseOffset)
            {
                return _batches[middle];
            }

            (low, high) = _batches[middle].BaseOffset < baseOffset ? (middle + 1, high) : (low, middle - 1);
        }

        return null;
    }

    // Sequences restart with each producer epoch. A marker can also raise the epoch.
    private void CountSequence(LoggedBatch batch, bool isNew)
    {
        var isKnown = _lastSequence.TryGetValue(batch.ProducerId, out var at);
        Invariant.EpochsMonotonic.Require(
            !isNew || !isKnown || batch.ProducerEpoch >= at.Epoch,
            $"{name}: the epoch of producer {batch.ProducerId} decreased from {at.Epoch} to {batch.ProducerEpoch}"
        );
        if (batch.IsControl)
        {
            if (!isKnown || batch.ProducerEpoch > at.Epoch)
            {
                _lastSequence[batch.ProducerId] = (batch.ProducerEpoch, -1);
            }

            return;
        }

        var last = isKnown && at.Epoch == batch.ProducerEpoch ? at.Last : -1;
        var follows = batch.BaseSequence == last + 1 || (last < 0 && (Losses > 0 || sent is { MayBeRejected: true }));
        Invariant.ProducerState.Require(
            !isNew || sent is null || follows,
            $"{name}: sequence {batch.BaseSequence} of producer {batch.ProducerId} follows {last} in epoch {batch.ProducerEpoch}"
        );
        _lastSequence[batch.ProducerId] = (batch.ProducerEpoch, batch.BaseSequence + batch.Values.Length - 1);
    }

    private void Count(LoggedBatch batch, bool isNew)
    {
        Transactions.Add(batch);
        Compaction?.Add(batch, isNew ? NowMs : 0);
        if (batch.ProducerId >= 0)
        {
            CountSequence(batch, isNew);
        }

        if (sent is null || batch.IsControl)
        {
            return;
        }

        foreach (var value in batch.Values.Where(value => value != LoggedBatch.Tombstone))
        {
            var copies = _copies.GetValueOrDefault(value) + 1;
            _copies[value] = copies;
            Invariant.NoDuplicates.Require(
                !isNew || copies <= sent.GetMaxCopies(value),
                $"{name}: {value} is stored {copies} times, but at most {sent.GetMaxCopies(value)} are allowed"
            );
        }
    }
}

/// <summary>Tracks the records that producers have sent, and how often a log may hold each. Owned by the simulator's thread.</summary>
internal sealed class SentRecords
{
    private readonly Dictionary<string, int> _copies = [];

    /// <summary>The number of distinct records sent.</summary>
    public int Count => _copies.Count;

    /// <summary>Returns how often a record may be stored: once for an idempotent producer, otherwise once per attempt.</summary>
    public int GetMaxCopies(string value) => _copies.GetValueOrDefault(value);

    /// <summary>Whether a valid batch may be rejected. As in Kafka, the next batch may then be the producer's first in the log.</summary>
    public bool MayBeRejected { get; init; }

    /// <summary>Records a first attempt or a retry.</summary>
    public void OnSent(string[] values, bool isIdempotent)
    {
        foreach (var value in values)
        {
            Check.That(value.Length > 0);
            _copies[value] = isIdempotent ? 1 : _copies.GetValueOrDefault(value) + 1;
        }
    }
}

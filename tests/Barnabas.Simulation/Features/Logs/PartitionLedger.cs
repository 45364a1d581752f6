using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Schedules;

namespace Barnabas.Simulation.Features.Logs;

/// <summary>
/// Every batch that one partition of one cluster has ever committed. Whatever a replica or a consumer shows below the high watermark must
/// equal the ledger, except for the records that compaction or a deletion may remove. Owned by the simulator's thread.
/// </summary>
/// <param name="name">The cluster and the partition, for messages.</param>
/// <param name="isCompacted">Whether the topic is compacted.</param>
/// <param name="origin">The partition that this one mirrors, or null.</param>
internal sealed class PartitionLedger(string name, bool isCompacted, PartitionLedger? origin)
{
    public const string DeletedBySize = "deletion by size",
        DeletedByTime = "deletion by time";

    /// <summary>The most by which a marker grows when compaction gives it a delete horizon.</summary>
    private const int HorizonBytes = 9;

    /// <summary>The bytes of a batch before its magic, which include the leader epoch.</summary>
    private const int LocalHeaderBytes = 16;

    private readonly List<LedgerBatch> _batches = [];
    private readonly Dictionary<long, List<LedgerBatch>> _open = [];
    private readonly Dictionary<string, long> _latest = new(StringComparer.Ordinal);
    private readonly HashSet<long> _neverMirrored = [];

    // The size of the log before each batch and after the last, as if nothing had been deleted or compacted.
    private readonly List<long> _positions = [0];
    private long _shownEnd,
        _highestPosition,
        _justifiedStart;
    private bool _hasShownBatch;

    /// <summary>Raised for each batch that this cluster commits and has not mirrored.</summary>
    public event Action<LedgerBatch>? Appended;

    public PartitionLedger? Origin => origin;

    /// <summary>The offset after the last committed batch.</summary>
    public long End { get; private set; }

    /// <summary>The offset below which the batches are the origin's.</summary>
    public long MirroredEnd { get; set; } = origin is null ? 0 : long.MaxValue;

    /// <summary>The offset below which the origin had deleted its records before the mirror began.</summary>
    public long SkippedEnd { get; private set; }

    /// <summary>The highest log start offset that any replica has had.</summary>
    public long DeletedEnd { get; private set; }

    /// <summary>The offset below which some replica has had records only in tiered storage.</summary>
    public long RemoteEnd { get; set; }

    /// <summary>The highest offset that the operator has sent in a DeleteRecords request.</summary>
    public long RequestedStart { get; set; }

    public required RetentionLimits Retention { get; init; }

    /// <summary>The features that have been active on the partition.</summary>
    public Feature Used { get; set; }

    public IEnumerable<LedgerRecord> Records =>
        _batches.SelectMany(each =>
            each.Records.Select((record, index) => new LedgerRecord(each.Batch.Offsets[index], record, each.IsCommitted))
        );

    /// <summary>Returns the batch that spans an offset, or null.</summary>
    public LedgerBatch? Find(long offset) => _batches.ElementAtOrDefault(FindIndex(offset));

    /// <summary>Returns the batches that overlap a range of offsets.</summary>
    public IEnumerable<LoggedBatch> GetBatches(long from, long to) =>
        _batches.Skip(FindIndex(from)).Select(each => each.Batch).TakeWhile(batch => batch.BaseOffset < to);

    /// <summary>Returns whether some replica may lack the record at an offset.</summary>
    public bool MayBeGone(long offset) => offset < DeletedEnd || offset < SkippedEnd || MayBeCompacted(offset);

    /// <summary>Notes a replica's log start offset, which <see cref="VerifyDeletions"/> checks once its batches are known.</summary>
    public void OnStart(long offset)
    {
        if (offset > DeletedEnd)
        {
            SkippedEnd = _hasShownBatch || origin is null ? SkippedEnd : Math.Max(offset, SkippedEnd);
            DeletedEnd = offset;
        }
    }

    /// <summary>Notes the bytes that a replica has above its high watermark, because they count toward its size.</summary>
    public void OnEnd(long highWatermark, long uncommittedBytes)
    {
        FollowOrigin(highWatermark);
        _highestPosition = Math.Max(_highestPosition, _positions[FindIndex(highWatermark)] + uncommittedBytes);
    }

    /// <summary>Verifies that each newly deleted batch was requested to go, or has expired.</summary>
    /// <param name="getNowMs">Returns the latest time that any broker may believe.</param>
    /// <param name="source">The node, for messages.</param>
    /// <returns>The limit of the main topic that has caused a deletion, or null.</returns>
    public string? VerifyDeletions(Func<long> getNowMs, string source)
    {
        var from = Math.Max(_justifiedStart, Math.Max(RequestedStart, Math.Min(origin?.DeletedEnd ?? 0, MirroredEnd)));
        _justifiedStart = DeletedEnd;
        if (from >= DeletedEnd)
        {
            return null;
        }

        Used |= Feature.Retention;
        if (Retention == RetentionLimits.KeepNothing)
        {
            return null;
        }

        Invariant.DeletionRequested.Require(
            Retention != RetentionLimits.KeepAll && DeletedEnd <= End,
            $"{source} starts {name} at {DeletedEnd}, but only {from} was requested, and it ends at {End}"
        );
        var nowMs = getNowMs();
        var laterBytes = 0L;
        for (var index = FindIndex(from); index < _batches.Count && _batches[index].Batch.BaseOffset < DeletedEnd; index++)
        {
            // A record that compaction has removed does not hold its segment back.
            var batch = _batches[index].Batch;
            var kept = batch.Timestamps.Where((_, record) => !MayBeCompacted(batch.Offsets[record])).ToList();
            laterBytes = _highestPosition - _positions[index + 1];
            (batch.LastOffset < RemoteEnd ? Invariant.RemoteRecordsRetained : Invariant.DeletionRequested).Require(
                kept.Count == 0 || Retention.HasExpired(laterBytes, nowMs - kept.Max()),
                $"{source} deletes offset {batch.BaseOffset} of {name} after {nowMs - kept.Max()} ms and {laterBytes} bytes: {Retention}"
            );
        }

        return Retention.Ms < 0 || Retention.HasExpired(laterBytes, ageMs: 0) ? DeletedBySize : DeletedByTime;
    }

    /// <summary>Verifies a batch below a high watermark, and adds it if it is new.</summary>
    public void Verify(byte[] bytes, LoggedBatch batch, string source)
    {
        // A mirror skips offsets with an empty batch.
        if (batch is { Offsets: [], ProducerId: < 0 } && batch.LastOffset < MirroredEnd)
        {
            VerifyAbsent(batch.BaseOffset, batch.LastOffset + 1, source);
            return;
        }

        _hasShownBatch = true;
        FollowOrigin(batch.LastOffset + 1);
        if (batch.BaseOffset >= End)
        {
            Invariant.ContiguousOffsets.Require(batch.BaseOffset == End, $"{source} commits {batch} to {name}, which ends at {End}");
            Invariant.MirrorIdentical.Require(End >= MirroredEnd, $"{source} commits {batch} to {name}, but its source has not");
            Add(new LedgerBatch(bytes, batch) { LeaderEpoch = batch.LeaderEpoch });
            Appended?.Invoke(_batches[^1]);
            return;
        }

        var known = Find(batch.BaseOffset)!;
        var expected = known.Batch with { LeaderEpoch = known.LeaderEpoch ??= batch.LeaderEpoch };
        var isSame = bytes.AsSpan(LocalHeaderBytes).SequenceEqual(known.Bytes.AsSpan(LocalHeaderBytes));
        GetInvariant(batch.BaseOffset)
            .Require(
                (isSame || isCompacted) && batch.IsCompactedFrom(expected),
                $"{source} has {batch} in {name}, but {expected} is committed"
            );
        foreach (var offset in isSame ? [] : expected.Offsets.Except(batch.Offsets))
        {
            VerifyRemoved(offset, source);
        }

        _shownEnd = Math.Max(_shownEnd, batch.LastOffset + 1);
    }

    /// <summary>Verifies that a log or a response may have no batch in a range of offsets below its high watermark.</summary>
    public void VerifyAbsent(long from, long to, string source)
    {
        if (from >= to)
        {
            return;
        }

        FollowOrigin(to);
        Invariant.ContiguousOffsets.Require(to <= End, $"{source} skips to {to} in {name}, which ends at {End}");
        var skipped = GetBatches(Math.Max(from, DeletedEnd), to).SelectMany(batch => batch.Offsets);
        foreach (var offset in skipped.Where(offset => from <= offset && offset < to))
        {
            VerifyRemoved(offset, source);
        }

        _shownEnd = Math.Max(_shownEnd, to);
    }

    /// <summary>
    /// Notes a marker that a replica has appended. The coordinator's decision is final, and a replica that restarts acts on the marker even
    /// if it is above the high watermark.
    /// </summary>
    public void OnMarker(LoggedBatch marker)
    {
        foreach (var batch in _open.GetValueOrDefault(marker.ProducerId, []))
        {
            if (batch.Decision is null && batch.Batch.BaseOffset < marker.BaseOffset && marker.BaseOffset >= End)
            {
                Decide(batch, !marker.IsAbort);
            }
        }
    }

    /// <summary>Verifies that acknowledged records are committed at their offset, and returns their batch.</summary>
    /// <param name="offset">The base offset, or -1 if the response had none.</param>
    /// <param name="records">The records.</param>
    public LedgerBatch VerifyAcknowledged(long offset, TextRecord[] records)
    {
        bool IsSame(LedgerBatch batch) =>
            batch.Records.Count == records.Length && records.Zip(batch.Records).All(pair => pair.First.IsSame(pair.Second));

        var found = offset < 0 ? _batches.FindLast(IsSame) : Find(offset);
        Invariant.AcknowledgedRecordsPresent.Require(
            found is not null && IsSame(found),
            $"{records[0]} was acknowledged at offset {offset} of {name}, which has {found?.Batch}"
        );
        return found!;
    }

    /// <inheritdoc/>
    public override string ToString() => name;

    private Invariant GetInvariant(long offset) =>
        offset >= _shownEnd && offset < MirroredEnd ? Invariant.MirrorIdentical : Invariant.ReplicasAgree;

    private void VerifyRemoved(long offset, string source)
    {
        if (!_hasShownBatch && (offset < origin?.DeletedEnd || offset < origin?.SkippedEnd))
        {
            SkippedEnd = Math.Max(SkippedEnd, offset + 1);
        }
        else if (offset >= _shownEnd && offset < MirroredEnd && origin!.MayBeCompacted(offset))
        {
            _neverMirrored.Add(offset);
        }

        (isCompacted ? Invariant.CompactionKeepsLatest : GetInvariant(offset)).Require(
            MayBeGone(offset),
            $"{source} lacks offset {offset} of {name}, which is committed in {Find(offset)!.Batch}"
        );
        Used |= offset >= Math.Max(DeletedEnd, SkippedEnd) ? Feature.Compaction : Feature.None;
    }

    // The single-node campaigns check how long markers and tombstones stay.
    private bool MayBeCompacted(long offset)
    {
        if (!isCompacted || Find(offset) is not { Batch: var batch } known)
        {
            return false;
        }

        var index = Array.IndexOf(batch.Offsets, offset);
        return index < 0
            || batch.IsControl
            || known.Decision == false
            || batch.Values[index] == LoggedBatch.Tombstone
            || _latest.GetValueOrDefault(batch.Keys[index]) > offset
            || _neverMirrored.Contains(offset);
    }

    private void FollowOrigin(long end)
    {
        while (End < Math.Min(end, MirroredEnd) && origin?.Find(End) is { } next)
        {
            Add(new LedgerBatch(next.Bytes, next.Batch));
            Used |= Feature.Mirror;
            origin.Used |= Feature.Mirror;
        }
    }

    private void Add(LedgerBatch added)
    {
        var batch = added.Batch;
        _batches.Add(added);
        _positions.Add(_positions[^1] + added.Bytes.Length + (batch.IsControl && isCompacted ? HorizonBytes : 0));
        End = batch.LastOffset + 1;
        if (!batch.IsTransactional)
        {
            added.IsCommitted = true;
            Decide(added, isCommitted: true);
        }
        else if (!batch.IsControl)
        {
            _open.TryAdd(batch.ProducerId, []);
            _open[batch.ProducerId].Add(added);
        }
        else if (_open.Remove(batch.ProducerId, out var ended))
        {
            ended.ForEach(each => each.IsCommitted = !batch.IsAbort);
            ended.ForEach(each => Decide(each, !batch.IsAbort));
            Used |= Feature.Transactions;
        }
    }

    private void Decide(LedgerBatch decided, bool isCommitted)
    {
        decided.Decision = isCommitted;
        foreach (var (key, offset) in isCommitted ? decided.Batch.Keys.Zip(decided.Batch.Offsets) : [])
        {
            _latest[key] = Math.Max(_latest.GetValueOrDefault(key), offset);
        }
    }

    // Returns the index of the first batch that ends at or after the offset.
    private int FindIndex(long offset)
    {
        var (low, high) = (0, _batches.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _batches[middle].Batch.LastOffset < offset ? (middle + 1, high) : (low, middle);
        }

        return low;
    }
}

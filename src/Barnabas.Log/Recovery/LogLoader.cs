using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Batches;
using Barnabas.Log.Epochs;
using Barnabas.Log.Flushing;
using Barnabas.Log.Indexes;
using Barnabas.Log.Producers;
using Barnabas.Log.Segments;
using Barnabas.Log.Tiering;

namespace Barnabas.Log.Recovery;

/// <summary>
/// Opens the log in one partition directory: completes what a crash interrupted, validates the segments that may be incomplete, and
/// rebuilds the state derived from them. The log is then durable up to its end offset, with its directory entries. Used once. Owned by the
/// background thread that loads the log.
/// </summary>
internal sealed class LogLoader(LogOpenRequest request)
{
    private readonly IDisk _disk = request.Disk;
    private readonly string _directory = request.DirectoryPath;
    private readonly List<Segment> _segments = [];
    private readonly HashSet<Segment> _scanned = [];
    private readonly IndexFiles _indexes = new(request.Disk, request.DirectoryPath);
    private readonly List<SegmentLease> _leases = [];
    private readonly List<LostRecords> _lost = [];
    private readonly List<string> _rebuilt = [];
    private readonly List<RollMarker> _markers = [];
    private List<string> _corruptSwaps = [];
    private LeaderEpochs _epochs = LeaderEpochs.Empty;
    private LeaderEpochs _storedEpochs = LeaderEpochs.Empty;
    private SegmentInventory _inventory = null!;
    private long _recoveryPoint;
    private long _logEnd;
    private long _bytesTruncated;
    private long? _holeOffset,
        _lastGapOffset;
    private bool _isEpochFileTrusted = true;
    private bool _isEpochFileInvalid;
    private bool _needsDirectorySync = request is { IsClean: false, IsSynced: false };
    private List<SealMarker>? _lostEnd;
    private string? _savedTail;

    internal OpenedLog Load()
    {
        try
        {
            var opened = LoadAll();
            Release(lease => !_segments.Exists(s => s.Lease == lease));
            return opened;
        }
        catch
        {
            Release(_ => true);
            throw;
        }
    }

    private OpenedLog LoadAll()
    {
        var listing = PartitionDirectoryRepair.Run(_disk, _directory, out _corruptSwaps, out var unrepaired);
        var baseOffsets = ListBaseOffsets(listing);
        var snapshots = ProducerReplay.FindSnapshots(listing);
        _inventory = new SegmentInventory(_directory, listing, baseOffsets);
        _recoveryPoint = Math.Max(request.RecoveryPoint, _inventory.FindFlushedEnd(baseOffsets));
        SettleUnflushed(baseOffsets);
        LoadEpochs();
        for (var i = 0; i < baseOffsets.Count; i++)
        {
            if (!OpenSegment(baseOffsets, i))
            {
                break;
            }
        }

        if (
            request.IsClean
            && _logEnd > request.RecoveryPoint
            && _segments is [.., var last]
            && request.RecoveryPoint > last.BaseOffset
            && LastBaseOffset.TryCorrect(last, request.RecoveryPoint)
        )
        {
            _rebuilt.Add($"the last base offset in {last.GetPath(SegmentNames.Data)}");
            _segments.Remove(last);
            _scanned.Remove(last);
            _epochs = _epochs.TruncatedTo(last.BaseOffset);
            _indexes.Delete(last.BaseOffset);
            ScanSegment(baseOffsets, baseOffsets.IndexOf(last.BaseOffset), last.Lease, last.ModifiedMs);
        }

        // This precedes the inference, whose marker would outlast the repair.
        ThrowIfRemoteEpochsAreLost(snapshots);
        InferLosses(unrepaired, snapshots);
        _lostEnd = _inventory.Attach(_disk, _segments, request.LogStartOffset);
        var logStart = Math.Max(request.LogStartOffset, _segments.Count > 0 ? FindEarliestOffset() : 0);
        if (_segments.Count == 0 || logStart > _logEnd)
        {
            if (logStart > 0)
            {
                request.BeforeRepair?.Invoke();
            }

            if (request.IsReplicated && logStart > 0)
            {
                Truncation.ClearEpochs(_disk, _directory);
                _storedEpochs = LeaderEpochs.Empty;
            }

            var newSegment =
                _segments.Count == 0 && snapshots.Count == 0
                    ? Truncation.CreateSegment(_disk, _directory, logStart, request.NowMs)
                    : Truncation.Restart(_disk, _directory, ([.. _segments], _logEnd), logStart, request.NowMs);
            _needsDirectorySync |= _segments.Count == 0;
            snapshots.Clear();
            _segments.Clear();
            _segments.Add(newSegment);
            _leases.Add(newSegment.Lease);
            _logEnd = logStart;
            if (request.Config.Preallocate)
            {
                newSegment.Reserve(request.Config.SegmentBytes);
            }
        }

        // Only the scanned sealed segments are flushed again, which deletes their markers.
        foreach (var marker in _markers.Except(_segments.SkipLast(1).Select(segment => segment.RollMarker)))
        {
            marker!.Delete(_disk);
        }

        return Finish(logStart, snapshots, hadSegments: baseOffsets.Count > 0);
    }

    // This precedes every read, because the scan of a segment also looks into the later ones.
    private void SettleUnflushed(List<long> baseOffsets)
    {
        for (var i = 0; !request.IsClean && i < baseOffsets.Count; i++)
        {
            if (NextBase(baseOffsets, i) > _recoveryPoint)
            {
                UnsyncedFiles.Settle(_disk, SegmentNames.GetPath(_directory, baseOffsets[i], SegmentNames.Data), request.IsSynced);
            }
        }
    }

    // Kafka and earlier releases keep no markers, and an operator may delete them together with the segments.
    private void InferLosses(IReadOnlyList<DiskEntry> unrepaired, List<long> snapshots)
    {
        if (!request.IsReplicated || _segments is not [var first, ..])
        {
            return;
        }

        var start = Math.Max(request.LogStartOffset, _storedEpochs.Entries is [var oldest, ..] ? oldest.StartOffset : first.BaseOffset);

        // Local retention keeps this snapshot. A deletion by age removes it before the marker of the previous segment.
        var isUploaded = request.Config.RemoteCleanup != RemoteCleanup.None && snapshots.Contains(first.BaseOffset);
        if (!_indexes.Contains(SegmentNames.LeaderEpochs))
        {
            // The file is written before a log gives up its first segment.
            _inventory.InferLostStart(first, request.LogStartOffset);
        }
        else if (!isUploaded && !unrepaired.Any(IsInterruptedDeletion))
        {
            _inventory.InferLostStart(first, start);
        }

        if (!request.Config.Cleanup.HasFlag(CleanupPolicy.Compact))
        {
            _inventory.InferGaps(_segments, Math.Max(start, request.FirstDirtyOffset));
        }

        // Another program may have renamed a segment before storing the shorter epoch history.
        bool IsInterruptedDeletion(DiskEntry entry) =>
            SegmentNames.TryParse(entry.Name, SegmentNames.Data + SegmentNames.Deleted, out var offset)
            && offset >= start
            && offset < first.BaseOffset;
    }

    // The epoch history begins at the log start offset, and is flushed before any segment is deleted. It therefore shows how far a tiered
    // log extends below its segments, which the checkpoint of the log directory cannot: that is written only periodically.
    private long FindEarliestOffset() =>
        request.Config.Tiering is not null && _storedEpochs.Entries is [var oldest, ..]
            ? Math.Min(_segments[0].FirstExpectedOffset, oldest.StartOffset)
            : _segments[0].FirstExpectedOffset;

    // Every log with remote records has the snapshot of its local start, and a history whose file is not empty.
    private void ThrowIfRemoteEpochsAreLost(List<long> snapshots)
    {
        var localStart = _segments.Count > 0 ? _segments[0].BaseOffset : 0;
        if (request.Config.Tiering is null || localStart <= request.LogStartOffset || _storedEpochs.Entries.Count > 0)
        {
            return;
        }

        var path = Path.Join(_directory, SegmentNames.LeaderEpochs);
        var isLost = _isEpochFileInvalid || !_indexes.Contains(SegmentNames.LeaderEpochs) || SmallFile.Read(_disk, path).Length == 0;
        if (isLost && snapshots.Contains(localStart))
        {
            throw new CorruptLogException(
                $"{path} is missing or invalid, and cannot be rebuilt, because the records before offset {localStart} may be in tiered "
                    + "storage. Restore the file, or move the partition's directory elsewhere if another replica is in the ISR"
            );
        }
    }

    private void Release(Predicate<SegmentLease> isUnused)
    {
        foreach (var lease in _leases)
        {
            if (isUnused(lease))
            {
                lease.Release();
            }
        }
    }

    private OpenedLog Finish(long logStart, List<long> snapshots, bool hadSegments)
    {
        var segments = _segments.ToArray();
        var firstScanned = segments.FirstOrDefault(_scanned.Contains);
        FaultPoint.Here("recover.before-producers");
        var lostSnapshots = new LostSnapshots(segments, _scanned, snapshots);
        var producers = LoadProducers(segments, snapshots, lostSnapshots);

        // A snapshot beyond the end must not return after a power failure, when the log has other batches below its offset.
        _needsDirectorySync |= snapshots.Exists(offset => offset > _logEnd);
        ProducerReplay.DeleteStaleSnapshots(_disk, segments, snapshots, _logEnd);
        if (_needsDirectorySync && !request.DefersDirectorySync)
        {
            _disk.SyncDirectory(_directory);
        }

        var snapshotOffset = snapshots.Count > 0 ? snapshots[^1] : -1;

        // A follower truncates its log at a doubtful gap, which has no records, so the high watermark must not be inside it.
        var gapOffset = FindDoubtfulGap();
        var committedEnd = Math.Min(request.HighWatermark, gapOffset ?? long.MaxValue);
        var highWatermark = Math.Clamp(committedEnd, Math.Max(logStart, segments[0].BaseOffset), _logEnd);
        var holeOffset = _lost.Find(lost => lost.NextOffset > logStart && lost.FirstOffset < _logEnd)?.FirstOffset ?? gapOffset;
        var log = new PartitionLog(
            new LoadedLog
            {
                Disk = _disk,
                DirectoryPath = _directory,
                Partition = request.Partition,
                Config = request.Config,
                Segments = segments,
                Unflushed = [.. segments[..^1].Where(_scanned.Contains)],
                Producers = producers,
                LostSnapshots = lostSnapshots.Rebuilt,
                Epochs = MissingEpochs.Fill(_epochs.TruncatedTo(_logEnd).StartingAt(logStart), segments, logStart),
                StoredEpochs = _storedEpochs,
                HasEpochFile = _indexes.Contains(SegmentNames.LeaderEpochs),
                SnapshotOffset = snapshotOffset,
                IsSnapshotComplete = firstScanned is null && snapshotOffset == _logEnd,
                LostEnd = _lostEnd,

                // A follower that fetches from below its log start offset would take back the deleted records.
                HoleOffset = holeOffset < logStart ? logStart : holeOffset,
                Origin =
                    _indexes.Contains(RecoveryMarker.Name) ? LogOrigin.Recovering
                    : hadSegments && request.RecoveryPoint <= _logEnd ? LogOrigin.Kept
                    : LogOrigin.Replaced,
                LogStartOffset = logStart,
                LogEndOffset = _logEnd,
                HighWatermark = highWatermark,
                RecoveryPoint = _recoveryPoint > _logEnd ? 0 : _recoveryPoint,
                FirstDirtyOffset = Math.Min(request.FirstDirtyOffset, _logEnd),
            }
        );
        var corruptRanges = segments.SelectMany(s => s.CorruptRanges ?? []).ToList();
        return new OpenedLog(
            log,
            new RecoveryReport(_scanned.Count, _bytesTruncated, corruptRanges, _lost)
            {
                HoleOffset = _holeOffset,
                SavedTail = _savedTail,
                LostTail = FindLostTail(),
                Missing = [.. segments.Select(segment => segment.MissingBefore).OfType<MissingRange>()],
                CorruptSwaps = _corruptSwaps,
                Rebuilt = _rebuilt,
            }
        );
    }

    // No checksum covers the base offset of the last batch, and no later batch contradicts it. A follower therefore fetches that batch
    // again if it follows a gap, unless a checkpoint confirms its offsets.
    private long? FindDoubtfulGap() =>
        request is { IsReplicated: true, IsClean: false }
        && _logEnd > Math.Max(request.HighWatermark, request.RecoveryPoint)
        && _segments[^1].SizeBytes > 0
            ? _lastGapOffset
            : null;

    // A replay across damage misses batches, such as the marker of a transaction, so it starts again at a snapshot after the damage.
    private ProducerStates LoadProducers(Segment[] segments, List<long> snapshots, LostSnapshots lost)
    {
        var resetOffset = ProducerReset.GetOffset(request.Config, request.Partition.Partition);
        var damageEnds =
            from pair in segments.Zip(segments.Skip(1))
            where pair.First.CorruptRanges is not null || pair.Second.MissingBefore is not null
            where snapshots.Contains(pair.Second.BaseOffset)
            select pair.Second.BaseOffset;
        var startOffset = 0L;
        foreach (var endOffset in damageEnds.ToList())
        {
            if (FindScanned(endOffset) < endOffset)
            {
                Replay(endOffset);
            }

            startOffset = endOffset;
        }

        return Replay(_logEnd);

        long FindScanned(long endOffset) =>
            Math.Min(
                endOffset,
                Array.Find(segments, each => each.BaseOffset >= startOffset && _scanned.Contains(each))?.BaseOffset ?? endOffset
            );

        ProducerStates Replay(long endOffset) =>
            ProducerReplay.Load(
                _disk,
                segments,
                FindScanned(endOffset),
                endOffset,
                resetOffset,
                snapshots,
                OnAborted,
                _rebuilt.Add,
                onSegmentStart: lost.OnSegmentStart
            );
    }

    private void LoadEpochs()
    {
        if (!_indexes.Contains(SegmentNames.LeaderEpochs))
        {
            return;
        }

        var path = Path.Join(_directory, SegmentNames.LeaderEpochs);
        try
        {
            _epochs = _storedEpochs = LeaderEpochs.FromBytes(SmallFile.Read(_disk, path), path);
        }
        catch (MalformedException)
        {
            // Batches carry their leader epochs, so scanning all segments rebuilds the file.
            _rebuilt.Add(path);
            _isEpochFileInvalid = true;
        }
    }

    private List<long> ListBaseOffsets(IReadOnlyList<DiskEntry> listing)
    {
        var baseOffsets = new List<long>();
        foreach (var entry in listing)
        {
            _indexes.Add(entry);
            if (!entry.IsDirectory && SegmentNames.TryParse(entry.Name, SegmentNames.Data, out var offset))
            {
                baseOffsets.Add(offset);
            }
            else if (RollMarker.Parse(_directory, entry) is { } marker)
            {
                _markers.Add(marker);
            }
        }

        return baseOffsets;
    }

    /// <summary>
    /// Opens the next segment. Returns false if the log ends in this segment, in which case any later segments are deleted.
    /// </summary>
    private bool OpenSegment(List<long> baseOffsets, int index)
    {
        var baseOffset = baseOffsets[index];
        var isLast = index == baseOffsets.Count - 1;
        var path = SegmentNames.GetPath(_directory, baseOffset, SegmentNames.Data);
        var data = _disk.OpenCached(path, FileOpen.ReadWrite);
        var lease = new SegmentLease(data);
        _leases.Add(lease);
        var fileBytes = data.Length;
        if (fileBytes > int.MaxValue)
        {
            throw new CorruptLogException($"{path} has {fileBytes} bytes, which exceeds the maximum segment size");
        }

        var modifiedMs = _indexes.GetModifiedMs(baseOffset);
        var isBelowRecoveryPoint = !isLast && baseOffsets[index + 1] <= _recoveryPoint;
        var isUnindexed = baseOffsets.Count == 1 && fileBytes <= LogCloser.MaxUnindexedBytes && !_indexes.HasAny(baseOffset);
        if (
            (request.IsClean || isBelowRecoveryPoint)
            && !_isEpochFileInvalid
            && !isUnindexed
            && !_inventory.IsDamaged(baseOffset)
            && _indexes.ReadTransactions(baseOffset, NextBase(baseOffsets, index), _rebuilt.Add) is { } transactions
        )
        {
            var trusted = isLast
                ? OpenTail(baseOffset, lease, (int)fileBytes, transactions, modifiedMs)
                : OpenSealed((baseOffset, baseOffsets[index + 1]), lease, (int)fileBytes, transactions, modifiedMs);
            if (trusted is not null)
            {
                _segments.Add(trusted);
                _logEnd = isLast ? _logEnd : baseOffsets[index + 1];
                return true;
            }
        }

        if (!request.IsClean && !isBelowRecoveryPoint)
        {
            // The epochs from this segment on are rebuilt from the batches, because the epoch checkpoint may predate a truncation.
            _epochs = _isEpochFileTrusted ? _epochs.TruncatedTo(baseOffset) : _epochs;
            _isEpochFileTrusted = false;
        }

        return ScanSegment(baseOffsets, index, lease, modifiedMs);
    }

    private bool ScanSegment(List<long> baseOffsets, int index, SegmentLease lease, long modifiedMs)
    {
        var fileBytes = lease.Data.Length;
        var segment = new Segment(_disk, _directory, baseOffsets[index], lease, new SegmentIndexes()) { ModifiedMs = modifiedMs };
        var scan = new SegmentScan(segment, lease.Data, fileBytes, request.Config, NextBase(baseOffsets, index));
        var isShortened = index < baseOffsets.Count - 1 && _inventory.IsDamaged(segment.BaseOffset);
        var epochs = scan.Run(_epochs, () => !isShortened && HasValidBatchAfter(baseOffsets, index), EndsLog);
        if (isShortened || segment.CorruptRanges is not null)
        {
            request.BeforeRepair?.Invoke();
        }

        if (segment.CorruptRanges?.Where(IsRemovable).ToArray() is { Length: > 0 } holes)
        {
            return ScanSegment(baseOffsets, index, RemoveHoles(segment, holes, NextBase(baseOffsets, index)), modifiedMs);
        }

        _epochs = epochs;
        _segments.Add(segment);
        _scanned.Add(segment);
        segment.RollMarker = _markers.Find(marker => marker.BaseOffset == segment.BaseOffset);
        _logEnd = scan.NextOffset;
        _lastGapOffset = scan.LastGapOffset;
        var isTorn = scan.ValidBytes < fileBytes;
        FaultPoint.Here("recover.before-indexes");
        _indexes.Delete(segment.BaseOffset);
        if (isShortened)
        {
            // The part of a batch that remains is unreadable, and would stop readers even if every replica turns out to lack that batch.
            lease.Data.Truncate(scan.ValidBytes);
            lease.Data.Sync();
        }

        if (isShortened || (segment.CorruptRanges is null && (request.IsClean || NextBase(baseOffsets, index) <= _recoveryPoint)))
        {
            _inventory.SetValidEnd(segment.BaseOffset, _logEnd);
        }

        if (isShortened || (!isTorn && !HasLostTail(baseOffsets, index)))
        {
            if (index < baseOffsets.Count - 1)
            {
                segment.Seal();
                RecordMissingEnd(baseOffsets[index + 1]);
                _logEnd = baseOffsets[index + 1];
            }

            return true;
        }

        // No interrupted write leaves invalid bytes below the durable end.
        var isCorruptEnd = isTorn && !request.IsClean && _logEnd < request.DurableEndOffset;
        if (scan.EndsAtHole || isCorruptEnd || (!isTorn && HasValidBatchAfter(baseOffsets, index)))
        {
            _holeOffset = _logEnd;
            _savedTail =
                TruncatesAtHole && !isCorruptEnd
                    ? null
                    : UnflushedTail.Save(_disk, _directory, segment.BaseOffset, (int)scan.ValidBytes, request.NowMs);
        }

        if (_holeOffset is not null || index < baseOffsets.Count - 1)
        {
            request.BeforeRepair?.Invoke();
        }

        // The torn tail is the only evidence that the log ends here, so later segments are deleted before the tail is truncated.
        DeleteLaterSegments(baseOffsets, index);
        if (isTorn)
        {
            _bytesTruncated += fileBytes - scan.ValidBytes;
            FaultPoint.Here("recover.before-cut");
            lease.Data.Truncate(scan.ValidBytes);

            // The truncation is synced now, because an idle log closes without syncing its data, and the next startup would trust the file.
            FaultPoint.Here("recover.before-cut-sync");
            lease.Data.Sync();
        }

        return false;
    }

    private void DeleteLaterSegments(List<long> baseOffsets, int index)
    {
        _inventory.DeleteMarkersFrom(_disk, baseOffsets[index]);
        for (var later = baseOffsets.Count - 1; later > index; later--)
        {
            FaultPoint.Here("recover.before-delete");
            foreach (var suffix in SegmentNames.SegmentSuffixes)
            {
                _disk.Delete(SegmentNames.GetPath(_directory, baseOffsets[later], suffix));
            }
        }

        if (index < baseOffsets.Count - 1)
        {
            FaultPoint.Here("recover.before-directory-sync");
            _disk.SyncDirectory(_directory);
        }
    }

    private static long NextBase(List<long> baseOffsets, int index) =>
        index < baseOffsets.Count - 1 ? baseOffsets[index + 1] : long.MaxValue;

    // Data from this offset on is not known to have been on disk before the crash. After a truncation, the checkpoint is too high for a
    // few seconds, in which a hole is kept and repaired like corruption.
    private long DurableEnd => Math.Max(_recoveryPoint, request.DurableEndOffset ?? 0);

    private bool SyncsRecords => request.DurableEndOffset is not null;

    // A log that syncs has acknowledged nothing after a hole, and a producer would store those batches again when it retries the lost one.
    // Changed bits are no hole, so the batches after them may be acknowledged. A corrupt batch that has zeros is mistaken for one.
    private bool EndsLog(CorruptRange range) =>
        range.FirstOffset >= DurableEnd
        && (TruncatesAtHole || (SyncsRecords && !request.IsClean && UnflushedTail.IsUnwritten(_disk, _directory, range)));

    private bool IsRemovable(CorruptRange range) => RemovesHoles && !SyncsRecords && range.FirstOffset >= DurableEnd;

    // A truncation leaves the durable end too high for some seconds. Only one after an unclean election does that to the high watermark
    // too, and its records are then reported twice.
    private LostRecords? FindLostTail() =>
        Math.Min(request.DurableEndOffset ?? 0, request.HighWatermark) is var committedEnd
        && committedEnd > _logEnd
        && !request.TruncatesAtHole
            ? new LostRecords(_logEnd, committedEnd)
            : null;

    private bool RemovesHoles => request.RemovesHoles && !request.IsClean;

    private bool TruncatesAtHole => request.TruncatesAtHole && !request.IsClean;

    /// <summary>Removes holes from a segment's data file, and returns a lease on the new file.</summary>
    private SegmentLease RemoveHoles(Segment segment, CorruptRange[] holes, long nextBase)
    {
        _bytesTruncated += holes.Sum(hole => hole.EndPosition - hole.Position);
        _lost.AddRange(holes.Select(hole => new LostRecords(hole.FirstOffset, Math.Min(hole.NextOffset, nextBase))));
        var lease = new SegmentLease(HoleRemoval.Run(_disk, segment, holes));
        _leases.Add(lease);
        return lease;
    }

    // If the last scanned segment ends before the next one, records are lost even though no byte is corrupt. In a compacted log, offset
    // gaps are normal, so only a marker proves that.
    private bool IsEndMissing(long nextBase) =>
        _segments[^1].RollMarker is { } marker
            ? nextBase > _logEnd && _segments[^1].SizeBytes < marker.SizeBytes
            : nextBase > Math.Max(_logEnd, _recoveryPoint) && (request.Config.Cleanup & CleanupPolicy.Compact) == 0;

    private void RecordMissingEnd(long nextBase)
    {
        var isRecorded = _lost.Count > 0 && _lost[^1].NextOffset == nextBase;
        if (RemovesHoles && !isRecorded && IsEndMissing(nextBase))
        {
            request.BeforeRepair?.Invoke();
            _lost.Add(new LostRecords(_logEnd, nextBase));
        }
    }

    /// <summary>
    /// Returns whether the log must end here because a power failure lost the end of this unflushed segment. Continuing at the next segment
    /// would leave an offset gap. A gap is accepted only to keep later valid batches that cannot be fetched from another replica.
    /// </summary>
    private bool HasLostTail(List<long> baseOffsets, int index) =>
        !request.IsClean
        && index < baseOffsets.Count - 1
        && IsEndMissing(baseOffsets[index + 1])
        && (TruncatesAtHole || (SyncsRecords && _logEnd >= DurableEnd) || !HasValidBatchAfter(baseOffsets, index));

    /// <summary>
    /// Returns whether a later segment starts with a valid batch. If so, invalid bytes at the end of this segment are corruption, not a
    /// torn tail.
    /// </summary>
    private bool HasValidBatchAfter(List<long> baseOffsets, int index)
    {
        for (var later = index + 1; later < baseOffsets.Count; later++)
        {
            using var data = _disk.Open(SegmentNames.GetPath(_directory, baseOffsets[later], SegmentNames.Data), FileOpen.Read);
            var probe = new Segment(_disk, _directory, baseOffsets[later], new SegmentLease(data), new SegmentIndexes());
            if (data.Length > 0 && new SegmentScan(probe, data, data.Length, request.Config, long.MaxValue).TryReadBatch(0, out _))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Opens a sealed segment after checking only its first and last batches. Returns null if it must be scanned.</summary>
    private Segment? OpenSealed(
        (long Base, long NextBase) range,
        SegmentLease lease,
        int fileBytes,
        TransactionIndex transactions,
        long modifiedMs
    )
    {
        var segment = new Segment(_disk, _directory, range.Base, lease, fileBytes, transactions) { ModifiedMs = modifiedMs };
        if (!SealedSegment.IsConsistent(segment, range.NextBase, request.Config, out var endOffset))
        {
            return null;
        }

        _inventory.SetValidEnd(range.Base, endOffset);
        return segment;
    }

    /// <summary>
    /// Opens the last segment of a cleanly closed log from its index files and the batch headers after the last index entry. Returns null
    /// if they are inconsistent, in which case the segment must be scanned.
    /// </summary>
    private Segment? OpenTail(long baseOffset, SegmentLease lease, int fileBytes, TransactionIndex transactions, long modifiedMs)
    {
        var offsets = OffsetIndex.FromBytes(_indexes.Read(baseOffset, SegmentNames.OffsetIndex));
        var times = TimeIndex.FromBytes(_indexes.Read(baseOffset, SegmentNames.TimeIndex));
        if (offsets is null || times is null || offsets.Last().Position >= Math.Max(1, fileBytes))
        {
            return null;
        }

        var (lastRelative, lastPosition) = offsets.Last();
        var indexes = new SegmentIndexes
        {
            Offsets = offsets,
            Times = times,
            Transactions = transactions,
            SizeBytes = lastPosition,
            MaxTimestampMs = times.Last().TimestampMs,
            OffsetOfMaxTimestamp = baseOffset + times.Last().RelativeOffset,
        };
        var segment = new Segment(_disk, _directory, baseOffset, lease, indexes) { ModifiedMs = modifiedMs };
        Span<byte> buffer = stackalloc byte[4096];
        var scan = new BatchScan(lease.Data, lastPosition, fileBytes, buffer);
        _logEnd = baseOffset;
        while (scan.MoveNext(out var batch))
        {
            var isIndexed = offsets.Count > 0 && scan.Position == lastPosition;
            if (batch.BaseOffset < _logEnd || (isIndexed && batch.LastOffset != baseOffset + lastRelative))
            {
                return null;
            }

            segment.Append(batch.LastOffset, batch.MaxTimestamp, (int)batch.SizeBytes, request.Config.IndexIntervalBytes);
            _logEnd = batch.LastOffset + 1;
        }

        if (scan.HasInvalidBatch)
        {
            return null;
        }

        if (transactions.Entries is [.., var last] && last.LastOffset >= _logEnd)
        {
            return null;
        }

        segment.LoadFirstTimestamp();
        if (_recoveryPoint > _logEnd)
        {
            // The checkpoint already claims what the segment will grow by, so the deletion cannot wait for the next flush.
            _indexes.Delete(baseOffset);
        }
        else
        {
            segment.IndexedBytes = fileBytes;
        }

        return segment;
    }

    private void OnAborted(Segment segment, AbortedTransaction aborted)
    {
        // An invalid snapshot makes a replay repeat the segments before it.
        if (_scanned.Contains(segment) && (segment.Transactions.Entries is not [.., var last] || last.LastOffset < aborted.LastOffset))
        {
            segment.AddAborted(aborted);
        }
    }
}

using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Log.Batches;
using Barnabas.Log.Compaction;
using Barnabas.Log.Epochs;
using Barnabas.Log.Flushing;
using Barnabas.Log.Producers;
using Barnabas.Log.Recovery;
using Barnabas.Log.Repair;
using Barnabas.Log.Retention;
using Barnabas.Log.Segments;
using Barnabas.Log.Tiering;
using Barnabas.Protocol.Records;

namespace Barnabas.Log;

/// <summary>
/// The log of one partition. Owned by the loop of its partition shard; other threads only read <see cref="View"/>. A turn stages batches,
/// writes them with one call, then publishes a view, so bytes are always in the file before they are visible. <see cref="WriteStaged"/> and
/// <see cref="Publish"/> throw <see cref="IOException"/> if the disk fails. After a <see cref="ResourceExhaustedException"/>, which only
/// a write or a truncation throws, <see cref="Rewind"/> makes the log usable again. After any other disk error, the log has failed
/// permanently, and its owner takes the directory offline.
/// </summary>
public sealed class PartitionLog
{
    /// <summary>The size of this object, for <see cref="CpuCache"/>.</summary>
    public const int PrefetchBytes = 320;

    // The ranges to prefetch. The first three include the objects that their constructors create.
    private const int WriterBytes = 320;
    private const int BacklogBytes = 128;
    private const int ProducersBytes = 192;
    private const int LayoutBytes = 64;
    private const int SegmentBytes = 128;

    private readonly IDisk _disk;
    private readonly FlushBacklog _backlog;
    private readonly SegmentWriter _writer;
    private ProducerStates _producers;
    private LeaderEpochs _epochs;
    private PublishedView _view;
    private long _logStart,
        _logEnd,
        _writtenEnd,
        _highWatermark; // _logEnd includes staged batches; views do not.
    private long _holeOffset;
    private LogGeneration _generation = new();
    private bool _hasFailedWrite,
        _hasFailedPermanently;
    private ResumableSteps? _interrupted;
    private LogRepair? _repair;
    private bool _isTiered;
    private UnsyncedRange _unsyncedSegments = new(),
        _unsyncedEntries = new();

    // The end of the last transaction marker, and the base offset of the last segment whose name is known to be durable.
    private long _markerEnd,
        _durableSegment;
    private ProducerReset _reset = new();

    internal PartitionLog(LoadedLog loaded)
    {
        _disk = loaded.Disk;
        DirectoryPath = loaded.DirectoryPath;
        Partition = loaded.Partition;
        Config = loaded.Config;
        _isTiered = Config.Tiering is not null;
        RecoveryPoint = loaded.RecoveryPoint;
        _producers = loaded.Producers;
        _epochs = loaded.Epochs;
        _logStart = loaded.LogStartOffset;
        _logEnd = _writtenEnd = loaded.LogEndOffset;
        _highWatermark = loaded.HighWatermark;
        _reset.OnProducersLoaded(_logEnd);
        _backlog = FlushBacklog.FromLoadedLog(loaded);
        _writer = new SegmentWriter(_disk, DirectoryPath, loaded.Segments, _backlog);
        _durableSegment = Active.BaseOffset; // Opening a log makes it durable.
        Compaction = new LogCompaction(this, _writer, _backlog, loaded);
        FindMissing();
        RefreshView();
        _holeOffset = loaded.HoleOffset ?? -1;
        HasLostEnd = loaded.LostEnd is not null;
        Origin = loaded.Origin;
    }

    /// <summary>
    /// Opens or creates the log in a directory, and recovers it if necessary. Blocks, and throws <see cref="IOException"/>.
    /// </summary>
    public static OpenedLog Open(LogOpenRequest request) => new LogLoader(request).Load();

    public TopicPartition Partition { get; }

    public string DirectoryPath { get; }

    /// <summary>The log's configuration. The owner replaces it when the topic configuration changes.</summary>
    public LogConfig Config
    {
        get;
        set
        {
            field = value;
            _reset.Configure(value, Partition.Partition);
        }
    }

    /// <summary>The most recently published view. Thread-safe.</summary>
    public LogView View => _view.Read();

    /// <summary>The offset of the next record, counting staged batches.</summary>
    public long LogEndOffset => _logEnd;

    /// <summary>The offset below which the log's own files are known to be durable.</summary>
    public long RecoveryPoint { get; private set; }

    /// <summary>The offset below which the records survive a power failure, in the log's files or in the shared journal.</summary>
    public long DurableEndOffset => Math.Min(_writtenEnd, Math.Min(_unsyncedSegments.StartOffset, _unsyncedEntries.StartOffset));

    /// <summary>Whether some written batches become durable only through <see cref="BeginSync"/> or a flush.</summary>
    public bool NeedsSegmentSync => !_unsyncedSegments.IsEmpty;

    /// <summary>Whether a transaction marker is at or above <see cref="DurableEndOffset"/>.</summary>
    public bool HasUnsyncedMarker => DurableEndOffset < _markerEnd;

    /// <summary>
    /// The size of the staged batches, or 0 if the shared journal cannot take them. It takes the first write of a segment only if the
    /// segment's name is durable, so that replaying it never has to create a file.
    /// </summary>
    public int JournalableBytes => Active.SizeBytes > 0 || Active.BaseOffset <= _durableSegment ? _writer.StagedBytesWithoutRoll : 0;

    /// <summary>
    /// Whether a synced file of the shared journal has entries for the active segment. A replay applies those last, so no unsynced entry
    /// may follow them.
    /// </summary>
    public bool HasSyncedEntries => Active.Lease.Journaled is { HasSyncedEntries: true };

    /// <summary>
    /// Whether the shared journal has entries for this log. The log must then not be truncated, nor its directory renamed, because a replay
    /// would write those entries again.
    /// </summary>
    public bool IsInJournal => JournaledSegmentCount > 0;

    /// <summary>Whether some written bytes are only in the shared journal and its cache.</summary>
    public bool HasCachedBytes => Active.Lease.Journaled is { CachedBytes: > 0 };

    /// <summary>The latest leader epoch in the log, or -1.</summary>
    public int LatestEpoch => _epochs.Latest;

    /// <summary>Whether a write or a job has failed. All later appends are rejected with KAFKA_STORAGE_ERROR.</summary>
    public bool IsFailed => _hasFailedWrite || HasFailedPermanently;

    /// <summary>Whether <see cref="Fail"/> was called, so that only a recovery makes the log usable again. Thread-safe.</summary>
    public bool HasFailedPermanently => Volatile.Read(ref _hasFailedPermanently);

    /// <summary>Whether a shortage has interrupted a truncation, which <see cref="Rewind"/> completes.</summary>
    public bool IsTruncating => _interrupted is not null;

    /// <summary>Whether batches are waiting for <see cref="WriteStaged"/>.</summary>
    public bool HasStaged => _writer.HasStaged;

    /// <summary>Whether a roll or truncation needs to be made durable through <see cref="BeginFlush"/>.</summary>
    public bool HasFlushWork => _backlog.HasWork;

    /// <summary>
    /// The first range that the log has lost before its last segment, or null. Reads in such a range fail, and the log neither deletes nor
    /// compacts segments. Any thread may read it.
    /// </summary>
    public MissingRange? Missing { get; private set; }

    /// <summary>
    /// Whether the log was opened without flushed segments that it had at its end. The evidence lasts until <see cref="MarkSegments"/>.
    /// </summary>
    public bool HasLostEnd { get; }

    /// <summary>
    /// The first offset that this startup's recovery has skipped to keep later records, or that a corrupt base offset of the last batch may
    /// skip, but at least the log start offset; otherwise -1. Any thread may read it.
    /// </summary>
    public long HoleOffset => Volatile.Read(ref _holeOffset);

    /// <inheritdoc cref="LogOrigin"/>
    public LogOrigin Origin { get; internal set; }

    public LogCompaction Compaction { get; }

    /// <summary>Replaces damaged segments. Owner only.</summary>
    public LogRepair Repair => _repair ??= new LogRepair(this, _backlog);

    /// <summary>The number of producers that have state. Any thread may read it, and then gets an estimate.</summary>
    public int ProducerCount => _producers.Count;

    internal ProducerStates Producers => _producers;

    internal LeaderEpochs Epochs => _epochs;

    internal SegmentWriter Writer => _writer;

    internal int JournaledSegmentCount { get; set; }

    private Segment Active => _writer.Active;

    /// <summary>
    /// Validates a batch's producer sequence, assigns its offsets and leader epoch in place, and stages it. The caller has validated the
    /// checksum and record count, and must keep the bytes valid until <see cref="WriteStaged"/>. Errors: CORRUPT_MESSAGE if the bytes are
    /// not exactly one batch, MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE, OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH,
    /// INVALID_TXN_STATE, TRANSACTION_COORDINATOR_FENCED, and KAFKA_STORAGE_ERROR if the log has failed.
    /// </summary>
    public AppendResult AppendAsLeader(BytePiece batch, int leaderEpoch, long nowMs, AppendOrigin origin = AppendOrigin.Client)
    {
        var bytes = batch.Span;
        if (!RecordBatchHeader.TryRead(bytes, out var header) || header.SizeBytes != bytes.Length || header.LastOffsetDelta < 0)
        {
            return Rejected(ErrorCode.CorruptMessage);
        }

        ResetProducersBefore(_logEnd);
        var error = ValidateSize(bytes.Length, origin);
        if (header.HasProducerId && (error == ErrorCode.None || (!IsFailed && IsDuplicate(header))))
        {
            error = _producers.Validate(header, bytes, origin, out var duplicate);
            if (duplicate is { } original)
            {
                return AppendResult.Duplicate(original.BaseOffset, original.LastOffset, original.TimestampMs, _logStart);
            }
        }

        if (error != ErrorCode.None)
        {
            return Rejected(error);
        }

        var baseOffset = _logEnd;
        var lastOffset = _logEnd + header.LastOffsetDelta;
        BatchStamp.SetBaseOffset(bytes, baseOffset);
        BatchStamp.SetPartitionLeaderEpoch(bytes, leaderEpoch);
        var isAppendTime = Config.TimestampType == TimestampType.LogAppendTime;
        var isStamped = header.TimestampType == TimestampType.LogAppendTime; // Batch validation may already have set the append time.
        var maxTimestamp = isAppendTime && !isStamped ? nowMs : header.MaxTimestamp;
        if (isAppendTime != isStamped)
        {
            BatchStamp.SetMaxTimestamp(bytes, Config.TimestampType, maxTimestamp);
        }

        if (leaderEpoch > _epochs.Latest)
        {
            StartEpoch(leaderEpoch);
        }

        _writer.Stage(batch, new StagedOffsets(baseOffset, lastOffset, maxTimestamp), Config, _producers, nowMs);
        _logEnd = lastOffset + 1;
        if (header.HasProducerId)
        {
            UpdateProducerState(header, bytes, baseOffset, maxTimestamp);
        }

        return AppendResult.Accepted(baseOffset, lastOffset, isAppendTime ? maxTimestamp : -1, _logStart, header.ProducerId);
    }

    /// <summary>
    /// Starts loading what an append uses into the processor's cache. Each step, from 0 to 3, follows the references that the previous one
    /// has loaded.
    /// </summary>
    public void Prefetch(int step)
    {
        switch (step)
        {
            case 0:
                CpuCache.Prefetch(_writer, WriterBytes);
                CpuCache.Prefetch(_backlog, BacklogBytes);
                CpuCache.Prefetch(Compaction, 0);
                CpuCache.Prefetch(_producers, ProducersBytes);
                CpuCache.Prefetch(_epochs, 0);
                CpuCache.Prefetch(View.Layout, LayoutBytes);
                break;
            case 1:
                CpuCache.Prefetch(Active, SegmentBytes);
                _epochs.Prefetch();
                break;
            case 2:
                Active.Prefetch();
                break;
            default:
                Active.PrefetchMore();
                break;
        }
    }

    /// <summary>Returns whether a client's batch is a retry of one that the log already has.</summary>
    public bool IsDuplicate(in RecordBatchHeader header) =>
        header.HasProducerId
        && _producers.Validate(header, default, AppendOrigin.Client, out var duplicate) == ErrorCode.None
        && duplicate is not null;

    /// <summary>Returns whether the log has the state with which it validates the producer's sequence numbers.</summary>
    public bool HasProducer(long producerId) => _producers.Contains(producerId);

    /// <summary>Returns whether the producer has an open transaction in this epoch, and the offset of its latest marker or -1.</summary>
    public (bool IsOpen, long MarkerOffset) GetTransactionState(long producerId, short epoch) =>
        _producers.GetTransactionState(producerId, epoch);

    /// <summary>
    /// Returns the complete batches at the start of fetched bytes, whose last batch may be truncated. If even the first batch is
    /// incomplete, returns all bytes, so that <see cref="AppendVerbatim"/> rejects them.
    /// </summary>
    public static unsafe BytePiece TrimToCompleteBatches(BytePiece bytes)
    {
        var length = 0;
        while (StoredBatch.TryRead(bytes.Span[length..], out var batch) && batch.SizeBytes <= bytes.Length - length)
        {
            length += (int)batch.SizeBytes;
        }

        return length == 0 ? bytes : new BytePiece(bytes.Pointer, length);
    }

    /// <summary>
    /// Returns the base offset of the first of these batches if this log is empty and its end offset is inside that batch; otherwise -1. A
    /// log can end inside a batch when records were deleted up to the middle of the batch, which other replicas still store whole.
    /// </summary>
    public long FindOverlappingBatchStart(BytePiece batches) =>
        _logEnd == _logStart
        && StoredBatch.TryRead(batches.Span, out var first)
        && first.BaseOffset < _logEnd
        && first.LastOffset >= _logEnd
            ? first.BaseOffset
            : -1;

    /// <summary>Returns whether the first of these batches starts above the log end offset, in a leader epoch after this one.</summary>
    public bool HasGapBeforeNewEpoch(BytePiece batches, int epoch) =>
        StoredBatch.TryRead(batches.Span, out var first) && first.BaseOffset > _logEnd && first.LeaderEpoch > epoch;

    /// <summary>
    /// Stages batches from a partition or KRaft leader with their offsets and epochs unchanged. The bytes must be complete batches, and
    /// stay valid until <see cref="WriteStaged"/>. Returns CORRUPT_MESSAGE, and stages nothing, if any batch is invalid or starts below the
    /// log end offset.
    /// </summary>
    public unsafe AppendResult AppendVerbatim(BytePiece batches, long nowMs)
    {
        if (IsFailed)
        {
            return Rejected(ErrorCode.KafkaStorageError);
        }

        if (!StoredBatch.AreValid(batches.Span, _logEnd))
        {
            return Rejected(ErrorCode.CorruptMessage);
        }

        var baseOffset = -1L;
        for (var at = 0; at < batches.Length; )
        {
            StoredBatch.TryRead(batches.Span[at..], out var batch);
            var piece = new BytePiece(batches.Pointer + at, (int)batch.SizeBytes);
            ResetProducersBefore(batch.BaseOffset);
            SetEpochs(_epochs.WithBatch(batch.LeaderEpoch, batch.BaseOffset));
            var offsets = new StagedOffsets(batch.BaseOffset, batch.LastOffset, batch.MaxTimestamp);
            _writer.Stage(piece, offsets, Config, _producers, nowMs);
            _logEnd = batch.LastOffset + 1;
            if (batch.HasProducerId)
            {
                UpdateProducerState(batch.Header, piece.Span, batch.BaseOffset, batch.MaxTimestamp);
            }

            baseOffset = baseOffset < 0 ? batch.BaseOffset : baseOffset;
            at += piece.Length;
        }

        return AppendResult.Accepted(baseOffset, _logEnd - 1, -1, _logStart);
    }

    /// <summary>
    /// Like <see cref="AppendVerbatim"/>, for batches from another cluster: first replaces their leader epochs, which the checksums do not
    /// cover, with this leader's. Returns UNSUPPORTED_FOR_MESSAGE_FORMAT for magic 0 and 1, which have no leader epoch.
    /// </summary>
    public AppendResult AppendInEpoch(BytePiece batches, int leaderEpoch, long nowMs)
    {
        for (var bytes = batches.Span; StoredBatch.TryRead(bytes, out var batch) && batch.SizeBytes <= bytes.Length; )
        {
            if (batch.Magic != RecordBatchHeader.MagicV2)
            {
                return Rejected(ErrorCode.UnsupportedForMessageFormat);
            }

            BatchStamp.SetPartitionLeaderEpoch(bytes, leaderEpoch);
            bytes = bytes[(int)batch.SizeBytes..];
        }

        return AppendVerbatim(batches, nowMs);
    }

    /// <summary>
    /// Writes the staged batches, with one call per segment, and returns the number of bytes written. The callers may reuse their buffers
    /// afterwards. If the write fails, the log fails, and no view will include the staged batches.
    /// </summary>
    /// <param name="tail">The owner's cache if readers wait for the batches, and otherwise null. It is the same for every call.</param>
    public int WriteStaged(TailCache? tail = null)
    {
        if (!_writer.HasStaged)
        {
            return 0;
        }

        Check.That(!_hasFailedWrite);
        _hasFailedWrite = true; // Remains set if the write throws.
        var bytes = _writer.WriteStaged(Config, tail);
        _hasFailedWrite = false;
        _unsyncedSegments.Add(_writtenEnd, _logEnd);
        _writtenEnd = _logEnd;
        return bytes;
    }

    /// <summary>Moves the bytes that the shared journal caches to the active segment. After a failure, they stay cached.</summary>
    public void WriteBack() => _writer.WriteBack();

    /// <inheritdoc cref="FlushJob.ThrowIfDirectoryIsMissing"/>
    public void ThrowIfDirectoryIsMissing() => FlushJob.ThrowIfDirectoryIsMissing(_disk, DirectoryPath);

    /// <summary>Records that the shared journal has synced this log's entries below an offset.</summary>
    public void OnJournalSynced(long endOffset)
    {
        Check.That(endOffset <= _writtenEnd);
        _unsyncedEntries.OnSynced(endOffset);
    }

    /// <summary>Makes the entries that wait for the shared journal wait for <see cref="BeginSync"/> instead.</summary>
    public void StopAwaitingJournal()
    {
        _unsyncedSegments.Add(_unsyncedEntries.StartOffset, _writtenEnd);
        _unsyncedEntries = new();
    }

    /// <summary>Counts the staged batches as written, because the shared journal has them, or will have them with its next sync.</summary>
    internal void OnJournaled(bool isSynced)
    {
        Check.That(!_hasFailedWrite);
        _writer.OnJournaled(Config);
        (isSynced ? ref _unsyncedEntries : ref _unsyncedSegments).Add(_writtenEnd, _logEnd);
        _writtenEnd = _logEnd;
    }

    /// <summary>
    /// Creates a sync of all written batches that are not durable yet. Run it on another thread, then pass it to
    /// <see cref="CompleteSync"/>. The active segment needs <see cref="WriteBack"/> first.
    /// </summary>
    public SegmentSync BeginSync()
    {
        Check.That(!HasCachedBytes);
        var (segments, durableEnd) = (_writer.Segments, DurableEndOffset);
        var first = Math.Max(0, Array.FindLastIndex(segments, segment => segment.BaseOffset <= durableEnd));
        return new SegmentSync(segments[first..], syncsDirectory: Active.BaseOffset > _durableSegment, _writtenEnd, _generation);
    }

    /// <summary>Advances <see cref="DurableEndOffset"/> after a sync has run, unless a truncation has removed any of its records.</summary>
    public void CompleteSync(SegmentSync sync)
    {
        if (sync.Generation.FindLowestTruncation(_generation) >= sync.EndOffset)
        {
            OnSegmentsSynced(sync.EndOffset);
            _durableSegment = Math.Min(Active.BaseOffset, Math.Max(_durableSegment, sync.Last.BaseOffset));
        }
    }

    /// <summary>
    /// Publishes a view with all written batches. <paramref name="highWatermark"/> must not exceed the log end offset, and decreases only
    /// through truncation. On a follower, the log start offset advances to the leader's, but not past the high watermark.
    /// </summary>
    public LogView Publish(long highWatermark, long leaderLogStartOffset = 0)
    {
        Check.That(!HasStaged && highWatermark <= _logEnd && highWatermark >= Math.Min(_highWatermark, _logEnd));
        _highWatermark = highWatermark;
        ApplyTiering();
        MoveLogStart(Math.Max(_logStart, Math.Min(leaderLogStartOffset, highWatermark)));
        if (_logEnd != View.LogEndOffset)
        {
            Active.Mark(_logEnd);
        }

        _producers.Transactions.OnHighWatermark(highWatermark);
        RefreshView();
        return View;
    }

    /// <summary>Starts a leader epoch at the log end offset. The entry becomes durable with the next flush.</summary>
    public void StartEpoch(int leaderEpoch) => AddEpoch(leaderEpoch, _logEnd);

    /// <summary>
    /// Advances the log start offset to <paramref name="offset"/>. Returns OFFSET_OUT_OF_RANGE if the offset is negative or exceeds the
    /// high watermark. The next retention check deletes the segments below the new log start offset.
    /// </summary>
    public ErrorCode AdvanceLogStart(long offset)
    {
        if (offset < 0 || offset > _highWatermark)
        {
            return ErrorCode.OffsetOutOfRange;
        }

        if (offset > _logStart)
        {
            MoveLogStart(offset);
            RefreshView();
        }

        return ErrorCode.None;
    }

    /// <summary>Clears <see cref="HoleOffset"/>, once the log is truncated there or a leader has made the gap permanent.</summary>
    public void ForgetHole() => Volatile.Write(ref _holeOffset, -1);

    /// <summary>Makes flushes record the sealed segments, so that the next startup detects <see cref="Missing"/> records.</summary>
    public void MarkSegments() => _backlog.MarkSegments(_writer);

    /// <summary>Turns <see cref="Missing"/> into an ordinary offset gap. Blocks, and throws <see cref="IOException"/>.</summary>
    public void AcceptMissing()
    {
        var missing = Missing!;
        if (missing.IsCorrupt)
        {
            Repair.CancelCopy();
            return;
        }

        var index = Array.FindIndex(_writer.Segments, segment => segment.MissingBefore == missing);
        SealMarker.Delete(_disk, missing.Markers);
        if (index > 0)
        {
            // The segment's next marker records that the gap is legitimate.
            SealMarker.Remove([_writer.Segments[index - 1]]);
            _backlog.OnMarkerRemoved();
        }

        _writer.Segments[index].MissingBefore = null;
        if (missing.FirstOffset <= _logStart && !_isTiered)
        {
            AdvanceLogStart(Math.Min(missing.NextOffset, _highWatermark));
        }

        FindMissing();
    }

    /// <summary>Removes producers that have been idle for <c>producer.id.expiration.ms</c>. Call it periodically.</summary>
    public void ExpireProducers(long nowMs) => _producers.Expire(nowMs, Config.ProducerIdExpirationMs);

    /// <summary>
    /// Notes the log's position, and optionally evicts the producers without an open transaction that these notes show to be idle. Call it
    /// periodically. Returns whether so many were evicted that the log should <see cref="Roll"/>.
    /// </summary>
    public bool SweepProducers(long nowUs, long minIdleUs, bool evicts) => _producers.Sweep(_highWatermark, nowUs, minIdleUs, evicts);

    /// <summary>
    /// Forgets all producers once the log has reached its <see cref="ProducerReset"/>, and rolls, so that the empty producer snapshot there
    /// also applies to Kafka. Call it after <see cref="WriteStaged"/>. Throws <see cref="IOException"/>.
    /// </summary>
    public void ApplyProducerReset(long nowMs)
    {
        if (!_reset.IsPending || _logEnd < _reset.Offset)
        {
            return;
        }

        if (_logEnd == _reset.Offset)
        {
            ResetProducersBefore(_logEnd);
            Roll(nowMs);
        }
        else
        {
            // The log was opened with a configuration that lacked the reset.
            RunSteps(ReloadProducers);
        }
    }

    /// <summary>Returns the producer state, for DescribeProducers.</summary>
    public IReadOnlyList<ProducerDescription> DescribeProducers() =>
        [.. _producers.Entries.OrderBy(e => e.ProducerId).Select(ProducerDescription.FromEntry)];

    /// <summary>
    /// Creates a job that flushes sealed segments with their indexes, producer snapshots and leader epochs. It covers the oldest segments
    /// first, and possibly not all. With <paramref name="includeActive"/>, it covers everything, including the active segment. Run the job
    /// on a background thread, then pass it to <see cref="CompleteFlush"/>. The active segment needs <see cref="WriteBack"/> first.
    /// </summary>
    public FlushJob BeginFlush(bool includeActive)
    {
        WriteStaged();
        Check.That(!includeActive || !HasCachedBytes);
        return includeActive
            ? _backlog.Take(Active, _logEnd, _generation, _epochs)
            : _backlog.TakeOldest(Active.BaseOffset, _generation, _epochs);
    }

    /// <summary>Advances the recovery point after a job has run, unless a truncation has removed any of its records.</summary>
    public void CompleteFlush(FlushJob job)
    {
        if (job.Generation!.FindLowestTruncation(_generation) >= job.EndOffset)
        {
            RecoveryPoint = Math.Max(RecoveryPoint, job.EndOffset);
            OnSegmentsSynced(job.EndOffset);
        }
    }

    /// <summary>
    /// Preallocates space for this many more bytes, if the file system supports it, so that they can be written when the disk is full.
    /// </summary>
    public void ReserveAhead(int bytes) => Active.ReserveAhead(bytes);

    /// <summary>
    /// Seals the active segment, unless it is empty, and starts a new one. Used for time-based rolls, and when retention must delete the
    /// active segment.
    /// </summary>
    public void Roll(long nowMs)
    {
        WriteStaged();
        if (Active.SizeBytes > 0)
        {
            RunOrFail(() => _writer.Roll(_logEnd, _producers, Config, nowMs));
            RefreshView();
        }
    }

    /// <summary>
    /// Removes a plan's segments from the log, if they are still present and below the high watermark. Returns a background job that
    /// renames and later deletes their files, or null if there is nothing to delete.
    /// </summary>
    public DeleteJob? Delete(RetentionPlan plan, long nowMs)
    {
        WriteStaged();
        if (plan.IncludesActive && plan.EndOffset == _logEnd)
        {
            Roll(nowMs);
        }

        var count = plan.CountDeletable(_writer.Segments, _highWatermark);
        if (count == 0 || Missing is not null)
        {
            return null;
        }

        var deleted = _writer.RemoveFirst(count);
        Check.That(_writer.Segments[0].BaseOffset <= _highWatermark);
        if (!plan.IsLocal || !_isTiered)
        {
            MoveLogStartToFirstSegment();
        }

        RefreshView();
        return new DeleteJob(_disk, DirectoryPath, deleted, _backlog.Take(null, Active.BaseOffset, _generation, _epochs));
    }

    /// <summary>
    /// Removes every batch that contains <paramref name="offset"/> or a higher offset. The log then ends at that offset, or at the base
    /// offset of the batch that contained it. Blocks while it truncates the files durably and reloads the producer state. After truncating
    /// below the checkpointed recovery point, the caller must write a new checkpoint before the next flush. Otherwise a power failure could
    /// leave a hole that recovery trusts.
    /// </summary>
    public void TruncateTo(long offset)
    {
        Check.That(!HasStaged);
        if (offset >= _logEnd)
        {
            return;
        }

        // An unclean election or a failback can truncate below the records that retention has left. No segment can hold that offset.
        // A tiered log keeps its start, because as a leader it would otherwise delete the remote records below that offset.
        if (offset < _writer.Segments[0].BaseOffset)
        {
            TruncateFully(_isTiered ? Math.Min(offset, _logStart) : offset, _writer.Active.ModifiedMs);
            return;
        }

        _generation = _generation.End(offset);
        RunSteps(
            Compaction.FinishSwap,
            () =>
            {
                var truncated = Truncation.Truncate(_disk, _writer.Segments, offset);
                Check.That(truncated.LogEndOffset <= offset);
                ApplyTruncation(truncated.Segments, truncated.LogEndOffset, _epochs.TruncatedTo(truncated.LogEndOffset));
            },
            ReloadProducers
        );
    }

    /// <summary>
    /// Recovers from a <see cref="ResourceExhaustedException"/>: removes the remains of a failed write, or completes an interrupted
    /// truncation. The log is usable again, unless it has failed permanently. Blocks, and may be repeated after another such exception.
    /// </summary>
    public void Rewind()
    {
        Check.That(!HasStaged && !View.IsClosed);
        _hasFailedWrite = false;
        RunOrFail(_writer.UndoFailedRoll);
        ContinueSteps();
        TruncateTo(_writtenEnd);
    }

    /// <summary>
    /// Deletes all data and restarts the log at a new offset, for a follower that is behind its leader's log start offset. Blocks.
    /// </summary>
    public void TruncateFully(long newStart, long nowMs)
    {
        if (Config.Tiering is not null)
        {
            RestartAfter(RemotePrefix.CreateEmpty(newStart), nowMs);
            return;
        }

        Check.That(!HasStaged && !IsInJournal);
        _generation = _generation.End(truncatedTo: -1);
        RunSteps([
            Compaction.FinishSwap,
            () => Truncation.ClearEpochs(_disk, DirectoryPath),
            .. Truncation.PlanRestart(_disk, DirectoryPath, (_writer.Segments, _logEnd), newStart, nowMs, newSegment =>
            {
                ApplyRestart(newSegment, newStart, LeaderEpochs.Empty);
                _reset.OnProducersLoaded(newStart);
            }),
        ]);
    }

    /// <summary>Deletes all local data, and continues the log after records that are in tiered storage. Blocks.</summary>
    public void RestartAfter(RemotePrefix prefix, long nowMs)
    {
        Check.That(!HasStaged && !IsInJournal);
        ApplyTiering();
        _generation = _generation.End(truncatedTo: -1);
        RunSteps([
            Compaction.FinishSwap,
            .. prefix.PlanInstallation(_disk, _writer.Segments, _epochs, nowMs, newSegment =>
                ApplyRestart(newSegment, _isTiered ? prefix.StartOffset : prefix.EndOffset, prefix.Epochs)
            ),
            ReloadProducers,
        ]);
    }

    /// <summary>Has the next flush write a producer snapshot that a crash has lost at the start of a segment.</summary>
    public void AddProducerSnapshot(long offset, byte[] bytes) => _backlog.AddSnapshot(offset, bytes);

    /// <summary>Flushes and closes the log for a clean shutdown. Blocks. The log must not be used afterwards.</summary>
    public void Close() => CloseAll([this], omitsSmallIndexes: false);

    /// <summary>
    /// Like <see cref="Close"/>, for logs on the same disk, which share their syncs. After an exception, abandon them all.
    /// </summary>
    /// <param name="logs">The logs.</param>
    /// <param name="omitsSmallIndexes">
    /// Whether a small log gets no indexes, producer snapshot and epoch checkpoint, which opening it then rebuilds from the batches.
    /// </param>
    public static void CloseAll(IReadOnlyList<PartitionLog> logs, bool omitsSmallIndexes)
    {
        if (logs.Count == 0)
        {
            return;
        }

        using var batch = new SyncBatch(logs[0]._disk);
        var healthy = logs.Where(log => !log.IsFailed).ToList();
        healthy.ForEach(log => log.BeginClose(batch, omitsSmallIndexes));
        batch.Commit();
        foreach (var log in healthy)
        {
            log.RecoveryPoint = log._logEnd;
            log._backlog.Closer.DeleteOldSnapshot(log._disk, log);
        }

        foreach (var log in logs)
        {
            log.Abandon();
        }
    }

    /// <summary>
    /// Rejects all later appends, also after <see cref="Rewind"/>, because an exception has left the state in memory or on disk unknown.
    /// Reads remain possible. Thread-safe.
    /// </summary>
    public void Fail() => Volatile.Write(ref _hasFailedPermanently, true);

    /// <summary>Closes the files without flushing, as a crash would. Used for failed directories and deleted partitions.</summary>
    public void Abandon()
    {
        _hasFailedWrite = true;
        // The closed view is published first, so that a reader with a stale view finds it on retry.
        _view.Write(View with { Layout = View.Layout with { IsClosed = true } });
        _writer.Close();
    }

    private void BeginClose(SyncBatch batch, bool omitsSmallIndexes)
    {
        Check.That(!HasStaged);
        _hasFailedWrite = true;
        if (_backlog.HasWork)
        {
            _backlog.Take(null, Active.BaseOffset, _generation, _epochs).Run();
        }

        Active.ReleaseReserve();
        Active.AddTimeEntry();
        RefreshView();
        _backlog.Closer.Write(batch, this, omitsSmallIndexes);
    }

    /// <summary>Returns the error for a new batch of this size.</summary>
    public ErrorCode ValidateSize(int sizeBytes, AppendOrigin origin)
    {
        if (IsFailed)
        {
            return ErrorCode.KafkaStorageError;
        }

        if (origin == AppendOrigin.Client && sizeBytes > Config.MaxMessageBytes)
        {
            return ErrorCode.MessageTooLarge;
        }

        return sizeBytes > Config.SegmentBytes ? ErrorCode.RecordListTooLarge : ErrorCode.None;
    }

    private void OnSegmentsSynced(long endOffset)
    {
        _unsyncedSegments.OnSynced(endOffset);
        _unsyncedEntries.OnSynced(endOffset);
    }

    private void UpdateProducerState(in RecordBatchHeader header, ReadOnlySpan<byte> batch, long baseOffset, long timestampMs)
    {
        _markerEnd = header.IsControl ? _logEnd : _markerEnd;
        if (_producers.Update(header, batch, baseOffset, timestampMs) is { } aborted)
        {
            _writer.StageAborted(aborted);
        }
    }

    private void ReloadProducers()
    {
        var before = _producers;
        _producers = ProducerReplay.Load(
            _disk,
            _writer.Segments,
            _logEnd,
            _logEnd,
            _reset.Offset,
            unwritten: _backlog.FindUnwrittenSnapshot()
        );
        _producers.Transactions.KeepCompleted(before.Transactions, _logEnd);

        // A producer from before the reset may have the ID of a local producer.
        if (!_reset.IsPending)
        {
            _producers.TakeEarlierBatches(before);
        }

        _reset.OnProducersLoaded(_logEnd);
    }

    private void ResetProducersBefore(long baseOffset)
    {
        if (_reset.TryPass(_logEnd, baseOffset))
        {
            _producers.ForgetAll();
            _writer.StartSegmentWithNextBatch(_producers);
        }
    }

    internal void FindMissing() =>
        Missing = Array.Find(_writer.Segments, segment => segment.MissingBefore is not null)?.MissingBefore ?? _repair?.CopyRequest;

    private void AddEpoch(int epoch, long startOffset) => SetEpochs(_epochs.With(epoch, startOffset));

    private void MoveLogStart(long offset)
    {
        _logStart = offset;
        SetEpochs(_epochs.StartingAt(offset));
    }

    private void MoveLogStartToFirstSegment() => MoveLogStart(Math.Max(_logStart, _writer.Segments[0].FirstExpectedOffset));

    // The offsets before the first segment are a gap when tiering begins, and are given up when it ends.
    private void ApplyTiering()
    {
        if (_isTiered != Config.Tiering is not null)
        {
            _isTiered = !_isTiered;
            MoveLogStartToFirstSegment();
        }
    }

    private void SetEpochs(LeaderEpochs epochs)
    {
        if (!ReferenceEquals(epochs, _epochs))
        {
            _epochs = epochs;
            _backlog.OnEpochsChanged();
        }
    }

    private void ApplyRestart(Segment empty, long logStart, LeaderEpochs epochs)
    {
        (_logStart, _highWatermark, _producers) = (logStart, empty.BaseOffset, new ProducerStates());
        _backlog.DropSnapshotsAbove(-1);
        ApplyTruncation([empty], empty.BaseOffset, epochs);
    }

    private void ApplyTruncation(Segment[] segments, long logEnd, LeaderEpochs epochs)
    {
        Compaction.OnTruncated(logEnd);
        _backlog.OnTruncated(segments, logEnd);
        _writer.Replace(segments);
        FindMissing();
        _logEnd = _writtenEnd = logEnd;
        _logStart = Math.Min(_logStart, logEnd);
        _highWatermark = Math.Min(_highWatermark, logEnd);
        RecoveryPoint = Math.Min(RecoveryPoint, logEnd);
        _unsyncedSegments.OnTruncated(logEnd);
        _unsyncedEntries.OnTruncated(logEnd);
        _markerEnd = Math.Min(_markerEnd, logEnd);
        _durableSegment = Math.Min(_durableSegment, Active.BaseOffset);
        _epochs = epochs;
    }

    // Consecutive views share a layout, so that publishing one allocates nothing.
    private LogLayout GetLayout()
    {
        var (segments, firstDirty, isIncomplete) = (_writer.Segments, Compaction.FirstDirtyOffset, Missing is not null);
        return
            View.Layout is { IsClosed: false } last
            && (last.Segments, last.Epochs, last.Generation) == (segments, _epochs, _generation)
            && (last.LogStartOffset, last.FirstDirtyOffset, last.IsTiered, last.IsIncomplete)
                == (_logStart, firstDirty, _isTiered, isIncomplete)
            ? last
            : new LogLayout(segments, _epochs, _generation, _logStart, firstDirty) { IsTiered = _isTiered, IsIncomplete = isIncomplete };
    }

    private long FindStableOffsetAtLogStart()
    {
        try
        {
            return LogView.FindStartBatchOffset(_writer.Segments, _logStart, _isTiered);
        }
        catch (ResourceExhaustedException) when (View.Layout is not null)
        {
            // The log has already changed, so its view must not fail. No record is readable below either offset.
            return Math.Min(View.LastStableOffset, _logStart);
        }
    }

    // Rewind continues the steps after an exception.
    private void RunSteps(params Action[] steps)
    {
        Check.That(_interrupted is null);
        _interrupted = new([.. steps, RefreshView]);
        ContinueSteps();
    }

    private void ContinueSteps()
    {
        try
        {
            RunOrFail(() => _interrupted?.Run());
            _interrupted = null;
        }
        catch (ResourceExhaustedException) when (View.Segments != _writer.Segments)
        {
            // A reader that finds a released segment retries until there is a newer view.
            RefreshView();
            throw;
        }
    }

    private void RunOrFail(Action action)
    {
        try
        {
            action();
        }
        catch (IOException)
        {
            _hasFailedWrite = true;
            throw;
        }
    }

    /// <summary>Publishes a view of the current state.</summary>
    internal void RefreshView()
    {
        var undecided = _producers.Transactions.LastStableOffset(_highWatermark);
        var stable = Math.Min(_highWatermark, undecided >= _logStart ? undecided : FindStableOffsetAtLogStart());
        var offsets = new LogOffsets(_writtenEnd, _highWatermark, stable);
        _view.Write(new LogView(GetLayout(), offsets, LogPositions.Find(Active, offsets)));
    }

    private AppendResult Rejected(ErrorCode error) => AppendResult.Rejected(error, _logStart);
}

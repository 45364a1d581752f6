using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Compaction;

/// <summary>The state of a compaction job after a step.</summary>
public enum CompactionStep
{
    /// <summary>More work remains.</summary>
    Working,

    /// <summary>A group of segments is ready to be swapped. See <see cref="CompactionJob.Cleaned"/>.</summary>
    Cleaned,

    /// <summary>The job is complete, and the log's owner records <see cref="CompactionJob.EndOffset"/>.</summary>
    Done,

    /// <summary>The log cannot be compacted, for the reason in <see cref="CompactionJob.Error"/>. The log remains usable.</summary>
    Failed,
}

/// <summary>A group of segments and their replacement. Immutable.</summary>
/// <param name="Old">The consecutive source segments.</param>
/// <param name="New">The compacted segment, in synced <c>.cleaned</c> files.</param>
internal sealed record CleanedGroup(Segment[] Old, Segment New)
{
    /// <summary>The changes of the seal markers before and after the renames, if the group restores missing records.</summary>
    public (Action Before, Action After)? Markers { get; init; }
}

/// <summary>
/// One compaction of a log's sealed segments, which the job keeps open. Created by the log's owner, then owned by a background thread that
/// runs it in steps. The job first maps the keys of the dirty range until the map is full. It then cleans the segments up to that offset,
/// one group at a time in log order. Each group must be swapped in before the next starts, or the job must end, because a tombstone may be
/// removed only after the records that it deletes. Steps block, and throw <see cref="IOException"/> if the disk fails.
/// </summary>
public sealed class CompactionJob : IDisposable
{
    private readonly CompactionInput _input;
    private readonly CompactionOptions _options;
    private readonly CompactionPlan _plan;
    private readonly Segment[] _sources;
    private readonly OffsetMap _map;
    private readonly SegmentBatchReader _reader;
    private readonly BatchBody _body = new();
    private readonly ByteWriter _output = new(64 << 10);
    private Queue<Segment[]> _groups = [];
    private AbortedRanges? _aborted;
    private BatchCleaner? _cleaner;
    private CleanedWriter? _writer;
    private int _segmentIndex;
    private bool _isDisposed;

    /// <summary>The caller has retained the source segments, and the job releases them.</summary>
    internal CompactionJob(CompactionInput input)
    {
        _input = input;
        _options = input.Options;
        _plan = input.Plan;
        _sources = _plan.View.Segments[.._plan.View.FindSegmentIndex(_plan.FirstUncleanableOffset)];
        _reader = new SegmentBatchReader(_plan.View, _options.Memory.IoBytes);
        _map = new OffsetMap(_options.Memory, _options.Hash, _plan.FirstUncleanableOffset - _plan.FirstDirtyOffset);
        _segmentIndex = _plan.View.FindSegmentIndex(_plan.FirstDirtyOffset);
        EndOffset = _plan.FirstDirtyOffset;
    }

    /// <summary>The offset below which the log is clean when the job completes.</summary>
    public long EndOffset { get; private set; }

    /// <summary>The reason for <see cref="CompactionStep.Failed"/>.</summary>
    public string? Error { get; private set; }

    /// <summary>The bytes read and written so far, for throttling.</summary>
    public long BytesProcessed { get; private set; }

    /// <summary>
    /// An upper bound for the offsets of the transaction markers that the job has relied on, or 0 if the job has seen no transaction. The
    /// markers can be in any segment, including the active segment.
    /// </summary>
    internal long MarkersEnd { get; private set; }

    /// <summary>The offset at which the job's source segments end.</summary>
    internal long FirstUncleanableOffset => _plan.FirstUncleanableOffset;

    /// <summary>The group that the last step produced, until the log's owner takes it.</summary>
    internal CleanedGroup? Cleaned { get; private set; }

    /// <summary>The log's truncation count when the job was created.</summary>
    internal int Generation => _input.Generation;

    /// <summary>Whether the log was truncated after the job was planned, so that its reads may fail. Thread-safe.</summary>
    public bool IsOutdated => _input.Plan.View.Generation.HasEnded;

    /// <summary>Processes approximately the given number of bytes.</summary>
    public CompactionStep Step(int maxBytes)
    {
        Check.That(Cleaned is null && !_isDisposed);
        for (var end = BytesProcessed + maxBytes; BytesProcessed < end; )
        {
            var step = _cleaner is null ? Map() : Clean();
            if (step != CompactionStep.Working)
            {
                return step;
            }
        }

        return CompactionStep.Working;
    }

    /// <summary>Releases all resources and deletes unused output. Call it on the thread that owns the job.</summary>
    public void Dispose()
    {
        if (_isDisposed)
        {
            return;
        }

        _isDisposed = true;
        try
        {
            _map.Dispose();
            _body.Dispose();
            _output.Dispose();
            _cleaner?.Dispose();
            foreach (var segment in _sources)
            {
                segment.Lease.Release();
            }

            _writer?.Abandon();
            if (Cleaned is { } unused)
            {
                CleanedWriter.Discard(_input.Disk, unused.New);
            }
        }
        finally
        {
            _input.OnEnded();
        }
    }

    /// <summary>Transfers the files of the cleaned group to the log, so that the job no longer deletes them.</summary>
    internal void DetachCleaned() => Cleaned = null;

    /// <summary>Adds one batch to the offset map, or advances to the next segment.</summary>
    private CompactionStep Map()
    {
        if (_aborted is null)
        {
            // Cleaning starts at the first segment, which can begin below both the dirty range and the log start offset.
            _aborted = new AbortedRanges(_plan.View.GetAbortedTransactions(_sources[0].BaseOffset, _plan.FirstUncleanableOffset));
            BeginMapping();
        }

        if (!_reader.MoveNext(out var header))
        {
            return _reader.Error is { } error ? Fail(error) : MapNextSegment();
        }

        BytesProcessed += _reader.Batch.Length;
        TrackMarkers(header);

        if (!header.IsControl && !_aborted.Contains(header) && _body.TryLoad(_reader.Batch, header) && !TryMapRecords(header))
        {
            return BeginCleaning();
        }

        EndOffset = Math.Max(EndOffset, header.NextOffset);
        return CompactionStep.Working;
    }

    private void TrackMarkers(in RecordBatchHeader header) => MarkersEnd = header.IsTransactional ? _plan.View.HighWatermark : MarkersEnd;

    private void BeginMapping()
    {
        var segment = _sources[_segmentIndex];
        _reader.Open(segment, segment.FindPosition(_plan.FirstDirtyOffset, segment.SizeBytes, mayRead: true));
    }

    private CompactionStep MapNextSegment()
    {
        EndOffset = Math.Max(EndOffset, _plan.View.GetNextOffset(_segmentIndex));
        if (++_segmentIndex == _sources.Length)
        {
            return BeginCleaning();
        }

        _reader.Open(_sources[_segmentIndex], 0);
        return CompactionStep.Working;
    }

    /// <summary>
    /// Adds the keys of the loaded batch to the offset map. Returns false if the map is full; <see cref="EndOffset"/> then follows the last
    /// record that was mapped.
    /// </summary>
    private bool TryMapRecords(in RecordBatchHeader header)
    {
        var reader = _body.CreateReader(header);
        while (reader.TryRead(out var record))
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            if (record.Key.HasValue && offset >= _plan.FirstDirtyOffset)
            {
                if (_options.Config.Supersedes?.Invoke(record) != false && !_map.TryPut(record.Key.Span, offset))
                {
                    return false;
                }

                EndOffset = offset + 1;
            }
        }

        return true;
    }

    private CompactionStep BeginCleaning()
    {
        var count = _plan.View.FindSegmentIndex(EndOffset - 1) + 1;
        _groups = SegmentGroups.Create(_plan.View, Math.Min(count, _sources.Length), _options.Config);
        var rules = new CleaningRules(EndOffset, _plan.FirstUncleanableOffset, _options.NowMs, _options.Config.DeleteRetentionMs);
        _cleaner = new BatchCleaner(new CleaningPolicy(_map, _aborted!, rules), _input.Producers, rules, _output);
        return CompactionStep.Working;
    }

    /// <summary>Cleans one batch, or advances to the next segment or group.</summary>
    private CompactionStep Clean()
    {
        if (_writer is null)
        {
            if (!_groups.TryPeek(out var next))
            {
                return CompactionStep.Done;
            }

            _writer = new CleanedWriter(next[^1], next[0].BaseOffset, _options.Config.IndexIntervalBytes, _output);
            _segmentIndex = 0;
            _reader.Open(next[0], 0);
        }

        var group = _groups.Peek();
        if (!_reader.MoveNext(out var header))
        {
            if (_reader.Error is { } error)
            {
                return Fail(error);
            }

            return ++_segmentIndex < group.Length ? CleanSegment(group[_segmentIndex]) : FinishGroup();
        }

        TrackMarkers(header);
        var start = _output.Length;
        var indexEntry = _cleaner!.Clean(_reader.Batch, header);
        BytesProcessed += _reader.Batch.Length + (_output.Length - start);
        return _writer.TryAppend(start, indexEntry)
            ? CompactionStep.Working
            : Fail($"the compacted data of the segment at offset {group[0].BaseOffset} exceeds the maximum segment size");
    }

    private CompactionStep CleanSegment(Segment segment)
    {
        _reader.Open(segment, 0);
        return CompactionStep.Working;
    }

    private CompactionStep FinishGroup()
    {
        var cleaned = _writer!.Finish();
        _writer = null;
        var old = _groups.Dequeue();
        foreach (var segment in old)
        {
            segment.LoadIndexes(); // Older views may need these indexes after their files are replaced.
        }

        Cleaned = new CleanedGroup(old, cleaned);
        return CompactionStep.Cleaned;
    }

    private CompactionStep Fail(string error)
    {
        Error = error;
        return CompactionStep.Failed;
    }
}

/// <summary>The inputs of a compaction job. Immutable, except for the disk.</summary>
internal sealed record CompactionInput
{
    public required IDisk Disk { get; init; }

    public required CompactionPlan Plan { get; init; }

    public required CompactionOptions Options { get; init; }

    public required LiveProducers Producers { get; init; }

    public required int Generation { get; init; }

    /// <summary>Called on the thread of the job, once it no longer changes files.</summary>
    public required Action OnEnded { get; init; }
}

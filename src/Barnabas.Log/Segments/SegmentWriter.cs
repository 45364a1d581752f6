using System.Diagnostics.CodeAnalysis;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Flushing;
using Barnabas.Log.Indexes;
using Barnabas.Log.Producers;

namespace Barnabas.Log.Segments;

/// <summary>
/// Holds a log's segments and staged batches. It decides when to roll, writes a turn's batches with one call, and updates the indexes.
/// Owned by the log's owner.
/// </summary>
internal sealed class SegmentWriter
{
    private readonly IDisk _disk;
    private readonly string _directory;
    private readonly FlushBacklog _backlog;
    private readonly StagedBatches _staged = new();
    private RollPlan _roll;
    private long _nowMs;
    private long _failedRollOffset = -1;
    private bool _isClosed;

    internal SegmentWriter(IDisk disk, string directory, Segment[] segments, FlushBacklog backlog)
    {
        _disk = disk;
        _directory = directory;
        _backlog = backlog;
        Segments = segments;
        _roll = RollPlan.FromSegment(Active);
    }

    /// <summary>The segments in order, ending with the active segment. The array is never modified, because views share it.</summary>
    internal Segment[] Segments
    {
        get;
        [MemberNotNull(nameof(Active))]
        private set => (field, Active) = (value, value[^1]);
    }

    internal Segment Active { get; private set; }

    /// <summary>The broker's time at the last append or roll.</summary>
    internal long LastAppendMs => _nowMs > 0 ? _nowMs : Active.ModifiedMs;

    internal bool HasStaged => _staged.Count > 0;

    /// <summary>The size of the staged batches, or 0 if one of them starts a segment.</summary>
    internal int StagedBytesWithoutRoll => _staged.HasRoll ? 0 : _staged.SizeBytes;

    /// <summary>
    /// Stages a batch. <paramref name="producers"/> must be the state before this batch, because a roll takes a snapshot of it.
    /// </summary>
    internal void Stage(BytePiece bytes, in StagedOffsets offsets, LogConfig config, ProducerStates producers, long nowMs)
    {
        Check.That(!_isClosed);
        var rolls =
            _roll.MustRoll(config, bytes.Length, offsets.Last, offsets.MaxTimestampMs, nowMs)
            || (_roll.BaseOffset == Active.BaseOffset && Active.AreIndexesFull(config.MaxIndexBytes, _staged.Count + 2));
        if (rolls)
        {
            _staged.RollSnapshots.Enqueue(ProducerSnapshot.ToBytes(producers));
            _roll = new RollPlan(offsets.Base, nowMs, _directory);
        }

        _nowMs = nowMs;
        _staged.Add(bytes, offsets, rolls);
        _roll.Add(bytes.Length, offsets.MaxTimestampMs);
    }

    /// <summary>
    /// Makes the next batch start a segment with a snapshot of <paramref name="producers"/>, which replaces any older snapshot.
    /// </summary>
    internal void StartSegmentWithNextBatch(ProducerStates producers)
    {
        if (_roll.IsEmpty)
        {
            _backlog.AddSnapshot(Active.BaseOffset, ProducerSnapshot.ToBytes(producers));
        }
        else
        {
            _roll.IsRollRequested = true;
        }
    }

    /// <summary>Records a transaction that a staged marker aborted.</summary>
    internal void StageAborted(in AbortedTransaction aborted) => _staged.AddAborted(aborted);

    /// <summary>
    /// Writes the staged batches and returns their size. After an <see cref="IOException"/>, none of them counts as written.
    /// </summary>
    internal int WriteStaged(LogConfig config, TailCache? tail)
    {
        var bytes = 0;
        try
        {
            for (var from = 0; from < _staged.Count; )
            {
                var end = _staged.FindGroupEnd(from);
                bytes += WriteGroup(from, end, config, tail);
                from = end;
            }

            Check.That(!_staged.HasRoll || _staged.RollSnapshots.Count == 0);
            return bytes;
        }
        finally
        {
            _staged.Clear();
        }
    }

    /// <summary>Copies the staged batches, which must not include a roll.</summary>
    internal void CopyStaged(Span<byte> destination)
    {
        foreach (var piece in _staged.Pieces(0, _staged.Count))
        {
            piece.Span.CopyTo(destination);
            destination = destination[piece.Length..];
        }
    }

    /// <summary>Adds the staged batches to the active segment without writing them, because the shared journal has them.</summary>
    internal void OnJournaled(LogConfig config)
    {
        AddToActive(0, _staged.Count, config);
        _staged.Clear();
    }

    /// <inheritdoc cref="PartitionLog.WriteBack"/>
    internal void WriteBack() => Active.Lease.Journaled?.WriteBack();

    /// <summary>Seals the active segment and starts a new one. Nothing may be staged.</summary>
    internal void Roll(long baseOffset, ProducerStates producers, LogConfig config, long nowMs)
    {
        Check.That(!HasStaged);
        _nowMs = nowMs;
        RollTo(baseOffset, ProducerSnapshot.ToBytes(producers), config);
        _roll = RollPlan.FromSegment(Active);
    }

    /// <summary>
    /// Durably deletes the empty file that a failed roll may have created. The next startup would mistake it for a segment, and drop the
    /// records that the active segment has gained from that offset on. Blocks, and may be repeated.
    /// </summary>
    internal void UndoFailedRoll()
    {
        if (_failedRollOffset > Active.BaseOffset)
        {
            // A file with contents was not created by the roll.
            var name = SegmentNames.GetName(_failedRollOffset, SegmentNames.Data);
            if (_disk.List(_directory).Any(entry => entry.Name == name && entry.Length == 0))
            {
                _disk.Delete(Path.Join(_directory, name));
            }

            _disk.SyncDirectory(_directory);
        }

        _failedRollOffset = -1;
    }

    /// <summary>Removes and returns the oldest segments.</summary>
    internal Segment[] RemoveFirst(int count)
    {
        Check.That(count > 0 && count < Segments.Length);
        var removed = Segments[..count];
        Segments = Segments[count..];
        _backlog.Remove(removed);
        return removed;
    }

    /// <summary>Returns the index of a run of sealed segments, or -1 if the run is empty or no longer in the log.</summary>
    internal int IndexOf(ReadOnlySpan<Segment> run)
    {
        var at = run.IsEmpty ? -1 : Array.IndexOf(Segments, run[0]);
        return at >= 0 && at + run.Length < Segments.Length && Segments.AsSpan(at, run.Length).SequenceEqual(run) ? at : -1;
    }

    /// <summary>Replaces a run of segments with one segment. The caller releases the old segments.</summary>
    internal void Swap(Segment[] old, Segment replacement)
    {
        var at = IndexOf(old);
        Check.That(at >= 0 && replacement.BaseOffset == old[0].BaseOffset);
        Segments = [.. Segments[..at], replacement, .. Segments[(at + old.Length)..]];
    }

    /// <summary>Adds a sealed segment that fills a gap.</summary>
    internal void Insert(Segment restored)
    {
        var at = Array.FindIndex(Segments, segment => segment.BaseOffset >= restored.BaseOffset);
        Check.That(at >= 0 && Segments[at].BaseOffset > restored.BaseOffset);
        Segments = [.. Segments[..at], restored, .. Segments[at..]];
    }

    /// <summary>Replaces the segment list after a truncation, and releases the files that are no longer in it.</summary>
    internal void Replace(Segment[] segments)
    {
        Check.That(!HasStaged);
        foreach (var segment in Segments)
        {
            if (!Array.Exists(segments, s => s.Lease == segment.Lease))
            {
                segment.Lease.Release();
            }
        }

        Segments = segments;
        _roll = RollPlan.FromSegment(Active);
    }

    /// <summary>Releases all files. Later calls do nothing.</summary>
    internal void Close()
    {
        foreach (var segment in _isClosed ? [] : Segments)
        {
            segment.Lease.Release();
        }

        _isClosed = true;
    }

    private int WriteGroup(int from, int end, LogConfig config, TailCache? tail)
    {
        if (_staged.Batches[from].RollsBefore)
        {
            RollTo(_staged.Batches[from].Offsets.Base, _staged.RollSnapshots.Dequeue(), config);
        }

        var position = Active.SizeBytes;
        var pieces = _staged.Pieces(from, end);
        Active.Data.Write(pieces, position);
        var bytes = AddToActive(from, end, config);
        if (tail is not null && bytes <= TailCache.MaxWriteBytes)
        {
            Active.Lease.CacheWrite(tail, position, bytes, pieces);
        }

        return bytes;
    }

    private int AddToActive(int from, int end, LogConfig config)
    {
        var active = Active;
        var bytes = 0;
        if (active.SizeBytes == 0)
        {
            active.FirstAppendMs = _nowMs;
        }

        foreach (var batch in _staged.Batches[from..end])
        {
            active.Append(batch.Offsets.Last, batch.Offsets.MaxTimestampMs, batch.SizeBytes, config.IndexIntervalBytes);
            bytes += batch.SizeBytes;
        }

        foreach (var aborted in _staged.Aborted)
        {
            if (aborted.LastOffset >= active.BaseOffset && aborted.LastOffset <= _staged.Batches[end - 1].Offsets.Last)
            {
                active.AddAborted(aborted);
            }
        }

        return bytes;
    }

    private void RollTo(long baseOffset, byte[] producerSnapshot, LogConfig config)
    {
        WriteBack();
        if (config.Cleanup.HasFlag(CleanupPolicy.Compact))
        {
            RollMarker.Create(_disk, Active);
        }

        // The new segment is created first, so that the active segment is unchanged if the disk is full.
        FaultPoint.Here("roll.before-create");
        _failedRollOffset = baseOffset; // Remains set if the roll throws.
        var next = Truncation.CreateSegment(_disk, _directory, baseOffset, _nowMs);
        try
        {
            if (config.Preallocate)
            {
                next.Reserve(config.SegmentBytes);
            }

            FaultPoint.Here("roll.created");
            Active.Seal();
        }
        catch (ResourceExhaustedException)
        {
            next.Lease.Release();
            throw;
        }

        _backlog.AddSealed(Active);
        _backlog.AddSnapshot(baseOffset, producerSnapshot);
        _backlog.OnDirectoryChanged();
        Segments = [.. Segments, next];
        _failedRollOffset = -1;
    }
}

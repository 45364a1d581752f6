using System.Runtime.InteropServices;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming.Handling;

/// <summary>
/// Decides which record of one partition may start next. A record is pending, then admitted to its lane, then ready as the lane's first
/// record. Owned by the holder of its <see cref="HandlerScheduler"/>'s lock.
/// </summary>
/// <param name="run">The first run.</param>
/// <param name="maxAdmitted">The limit of admitted records, without those of failing lanes. It bounds how far other keys get ahead of a
/// busy key, and so the work that a drain must finish.</param>
internal sealed class PartitionLanes(PartitionRun run, int maxAdmitted)
{
    private readonly Queue<QueuedRecord> _pending = new();
    private readonly Dictionary<long, Lane> _lanes = [];
    private readonly PriorityQueue<QueuedRecord, long> _readyByOffset = new(),
        _retriesByDueMs = new();
    private int _admitted,
        _queued;
    private long _queuedBytes,
        _admittedTo,
        _startedTo,
        _drainTo = long.MaxValue,
        _longestDrainedMs;

    public PartitionRun Run => Offsets.Run;

    public OffsetTracker Offsets { get; private set; } = new(run);

    /// <summary>The number of running handlers, including those of earlier runs.</summary>
    public int Running { get; private set; }

    /// <summary>How many of the running attempts have given up their workers.</summary>
    public int Detached { get; set; }

    public int PendingCount => _pending.Count;

    /// <summary>The number of handled records that cannot be committed yet.</summary>
    public int UncommittableCount => Offsets.Count - _queued;

    /// <summary>The memory of the queued records, and of the offsets that wait for them.</summary>
    public long Bytes => _queuedBytes + Offsets.Bytes;

    /// <summary>When the first retry is due, or <see cref="long.MaxValue"/>.</summary>
    public long NextRetryMs => _retriesByDueMs.TryPeek(out _, out var dueMs) ? dueMs : long.MaxValue;

    /// <summary>When a drain should end, or <see cref="long.MaxValue"/>.</summary>
    public long DeadlineMs { get; private set; } = long.MaxValue;

    /// <summary>Whether the application has paused the partition.</summary>
    public bool IsPaused { get; set; }

    /// <summary>Whether the partition is paused, or has a failing record.</summary>
    public bool IsBlocked => IsPaused || _admitted + _pending.Count < _queued;

    /// <summary>Whether the next record of the log is unreadable, which is reported when all earlier records are handled.</summary>
    public bool PrecedesUnreadable { get; set; }

    /// <summary>The value of <see cref="Bytes"/> that the scheduler's total includes.</summary>
    public long CountedBytes { get; set; }

    /// <summary>Whether the partition is in the scheduler's list of partitions that wait for a handler.</summary>
    public bool IsListed { get; set; }

    /// <summary>Whether a record may start. In a drain, it must be expected to end before the deadline.</summary>
    public bool CanStart(long nowMs) =>
        !IsPaused
        && !Run.IsInvalid
        && _readyByOffset.TryPeek(out _, out var offset)
        && offset < _drainTo
        && nowMs + _longestDrainedMs < DeadlineMs;

    /// <summary>Adds the next record of the run.</summary>
    public void Add(QueuedRecord record)
    {
        Offsets.Add(record.Offset, record.LeaderEpoch);
        _queued++;
        _queuedBytes += record.Bytes;
        _pending.Enqueue(record);
        Admit();
    }

    /// <summary>Takes the ready record with the lowest offset, which holds back the committed offset the most.</summary>
    public QueuedRecord Start(long nowMs)
    {
        var record = _readyByOffset.Dequeue();
        record.StartedMs = nowMs;
        _startedTo = Math.Max(_startedTo, record.Offset + 1);
        Running++;
        return record;
    }

    /// <summary>Ends an attempt. The record is processed, unless it has a time for its next attempt.</summary>
    public void Finish(QueuedRecord record, long nowMs, long? retryMs)
    {
        var isDraining = _drainTo != long.MaxValue;
        _longestDrainedMs = isDraining ? Math.Max(_longestDrainedMs, nowMs - record.StartedMs) : 0;
        record.StartedMs = -1;
        Running--;
        ref var lane = ref CollectionsMarshal.GetValueRefOrNullRef(_lanes, record.Lane);
        if (record.Run.IsInvalid)
        {
            Advance(ref lane);
        }
        else if (retryMs is { } dueMs)
        {
            SetFailing(ref lane, true);
            _retriesByDueMs.Enqueue(record, dueMs);
            _drainTo = isDraining ? Math.Min(_drainTo, record.Offset) : _drainTo;
        }
        else
        {
            SetFailing(ref lane, false);
            Offsets.Complete(record.Offset);
            lane.Count--;
            _admitted--;
            _queued--;
            _queuedBytes -= record.Bytes;
            Advance(ref lane);
        }

        Admit();
    }

    /// <summary>Makes the records ready whose retry is due.</summary>
    public void ReleaseRetries(long nowMs)
    {
        while (NextRetryMs <= nowMs)
        {
            var record = _retriesByDueMs.Dequeue();
            _readyByOffset.Enqueue(record, record.Offset);
        }
    }

    /// <summary>
    /// From now on, starts only the records that the commit of the started ones needs. No commit can pass a record that waits for a retry,
    /// so the drain ends there.
    /// </summary>
    /// <param name="deadlineMs">When the drain should end.</param>
    /// <param name="includesAdmitted">Whether the admitted records count as started.</param>
    public void Drain(long deadlineMs, bool includesAdmitted = false)
    {
        DeadlineMs = Math.Min(DeadlineMs, deadlineMs);
        _drainTo = Math.Min(_drainTo, includesAdmitted ? _admittedTo : _startedTo);
        foreach (var (record, _) in _retriesByDueMs.UnorderedItems)
        {
            _drainTo = Math.Min(_drainTo, record.Offset);
        }
    }

    /// <summary>
    /// Discards the records of an invalid run. A running record keeps its lane, so that no record of the next run overlaps with it.
    /// </summary>
    public void Reset(PartitionRun next)
    {
        foreach (var key in _lanes.Keys)
        {
            ref var lane = ref CollectionsMarshal.GetValueRefOrNullRef(_lanes, key);
            lane.First.Next = null;
            lane = new Lane { First = lane.First, Last = lane.First };
            if (lane.First.StartedMs < 0)
            {
                _lanes.Remove(key);
            }
        }

        _pending.Clear();
        _readyByOffset.Clear();
        _retriesByDueMs.Clear();
        Offsets = new OffsetTracker(next);
        (_admitted, _queued, _queuedBytes, _admittedTo, _startedTo, _longestDrainedMs) = (0, 0, 0, 0, 0, 0);
        (_drainTo, DeadlineMs, PrecedesUnreadable) = (long.MaxValue, long.MaxValue, false);
    }

    private void Admit()
    {
        while (_admitted < maxAdmitted && _pending.TryDequeue(out var record))
        {
            ref var lane = ref CollectionsMarshal.GetValueRefOrAddDefault(_lanes, record.Lane, out var exists);
            if (exists)
            {
                lane.Last.Next = record;
            }
            else
            {
                lane.First = record;
                _readyByOffset.Enqueue(record, record.Offset);
            }

            lane.Last = record;
            lane.Count++;
            _admitted += lane.IsFailing ? 0 : 1;
            _admittedTo = record.Offset + 1;
        }
    }

    private void SetFailing(ref Lane lane, bool isFailing)
    {
        _admitted += (lane.IsFailing ? lane.Count : 0) - (isFailing ? lane.Count : 0);
        lane.IsFailing = isFailing;
    }

    private void Advance(ref Lane lane)
    {
        var finished = lane.First;
        if (finished.Next is { } next)
        {
            finished.Next = null;
            lane.First = next;
            _readyByOffset.Enqueue(next, next.Offset);
        }
        else
        {
            _lanes.Remove(finished.Lane);
        }
    }

    /// <summary>A linked list of admitted records. The first one is ready, running, or waiting for a retry.</summary>
    private struct Lane
    {
        public QueuedRecord First,
            Last;

        /// <summary>The number of records of the current run.</summary>
        public int Count;

        /// <summary>Whether an attempt of the first record has failed or was postponed.</summary>
        public bool IsFailing;
    }
}

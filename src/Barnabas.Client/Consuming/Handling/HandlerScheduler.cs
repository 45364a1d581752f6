using System.Threading.Channels;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming.Handling;

/// <summary>
/// Shares the handlers and the memory for queued records among the partitions. It never blocks the read loop: it throttles a full partition
/// instead. Safe on any thread.
/// </summary>
internal sealed class HandlerScheduler : IDisposable
{
    private const int AdmittedPerHandler = 16;

    /// <summary>Large enough that a throttled partition rarely resumes, because it then decodes its current batch again.</summary>
    private const int MaxPendingRecords = 2048;

    private const long MaxTimerMs = 3_600_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<TopicPartition, PartitionLanes> _partitions = [];

    // The partitions that may have a record to start, in the order of their turns.
    private readonly Queue<PartitionLanes> _waiting = new();
    private readonly Channel<QueuedRecord> _started = Channel.CreateUnbounded<QueuedRecord>();
    private readonly ConsumerCore _core;
    private readonly int _concurrency;
    private readonly ITimer _retryTimer;
    private long _bytes,
        _retryDueMs = long.MaxValue;
    private int _running,
        _detached;
    private bool _isDraining;

    public HandlerScheduler(ConsumerCore core, int concurrency)
    {
        _core = core;
        _concurrency = concurrency;
        _retryTimer = ClientPlatform.Current.Time.CreateTimer(_ => OnRetryDue(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The records that idle workers must handle. The sequence ends with a drain.</summary>
    public IAsyncEnumerable<QueuedRecord> Started => _started.Reader.ReadAllAsync(CancellationToken.None);

    public bool HasIdleHandler => Volatile.Read(ref _running) < _concurrency;

    /// <summary>
    /// When an attempt last started or ended, which shows that the consumer is alive. Leaving the group would reset the failure counts.
    /// </summary>
    public long LastAttemptMs { get; set; }

    /// <summary>
    /// Whether all handlers are busy, and large records have exceeded the quotas so far that nothing should be fetched. Blocked partitions
    /// do not count, because they may never release their memory.
    /// </summary>
    public bool IsFull
    {
        get
        {
            var budget = _core.Settings.MaxBufferedBytes;
            if (HasIdleHandler || Volatile.Read(ref _bytes) < budget)
            {
                return false;
            }

            lock (_lock)
            {
                return _partitions.Values.Sum(lanes => lanes.IsBlocked ? 0 : lanes.Bytes) >= budget;
            }
        }
    }

    /// <summary>Queues a record, and throttles its run if the partition is full. Records must be added in offset order.</summary>
    public void Add(QueuedRecord record)
    {
        lock (_lock)
        {
            if (GetLanes(record.Run) is { } lanes)
            {
                lanes.Add(record);
                Refresh(lanes);
                if (lanes.PendingCount >= MaxPendingRecords || lanes.Bytes >= GetQuota())
                {
                    record.Run.IsThrottled = true;
                }

                StartRecords();
            }
        }
    }

    /// <inheritdoc cref="OffsetTracker.AdvanceTo"/>
    public void AdvanceTo(PartitionRun run, long offset, int leaderEpoch)
    {
        lock (_lock)
        {
            GetLanes(run)?.Offsets.AdvanceTo(offset, leaderEpoch);
        }
    }

    /// <summary>
    /// Throttles a partition whose next record is unreadable, until the earlier records are handled. Returns false if there are none.
    /// </summary>
    public bool TryDeferUnreadable(TopicPartition partition)
    {
        lock (_lock)
        {
            return _partitions.GetValueOrDefault(partition) is { Offsets.Count: > 0 } lanes
                && (lanes.PrecedesUnreadable = lanes.Run.IsThrottled = true);
        }
    }

    /// <summary>Frees the worker of a running record, which keeps its lane until <see cref="Finish"/>.</summary>
    public void Detach(QueuedRecord record)
    {
        lock (_lock)
        {
            record.IsDetached = true;
            _partitions[record.Run.TopicPartition].Detached++;
            _detached++;
            _running--;
            StartRecords();
        }
    }

    /// <summary>Ends an attempt, and returns the worker's next record, or null.</summary>
    /// <param name="record">The record.</param>
    /// <param name="retryDelay">The delay before the next attempt, or null if the record is processed.</param>
    public QueuedRecord? Finish(QueuedRecord record, TimeSpan? retryDelay)
    {
        lock (_lock)
        {
            var nowMs = LastAttemptMs = ClientPlatform.NowMs;
            var lanes = _partitions[record.Run.TopicPartition];
            lanes.Finish(record, nowMs, nowMs + (long?)retryDelay?.TotalMilliseconds);
            var hasWorker = !record.IsDetached;
            if (hasWorker)
            {
                _running--;
            }
            else
            {
                record.IsDetached = false;
                lanes.Detached--;
                _detached--;
            }

            ScheduleRetry(lanes.NextRetryMs, nowMs);
            Refresh(lanes);
            var next = hasWorker ? TakeNext() : null;
            StartRecords();
            return next;
        }
    }

    /// <summary>Applies a change of <see cref="PartitionRun.State"/>. The client's loop calls it.</summary>
    public void OnStateChanged(PartitionRun run)
    {
        var repeated = 0;
        lock (_lock)
        {
            if (_partitions.GetValueOrDefault(run.TopicPartition) is { } lanes && lanes.Run == run)
            {
                // A seek also invalidates a run, but repeats or skips records on purpose.
                repeated = run is { IsInvalid: true, IsLost: true } ? lanes.UncommittableCount : 0;
                ApplyState(lanes);
                Refresh(lanes);
                StartRecords();
            }
        }

        if (repeated > 0)
        {
            _core.OnWarning(
                $"{run.TopicPartition}: {repeated} handled records will be delivered again, because a rebalance took the partition before "
                    + $"the record at offset {run.ProcessedTo} was handled"
            );
        }
    }

    /// <summary>Whether a revocation of the partition must wait for handlers.</summary>
    public bool IsBusy(TopicPartition partition)
    {
        lock (_lock)
        {
            return _partitions.GetValueOrDefault(partition) is { } lanes && (lanes.Running > 0 || lanes.CanStart(ClientPlatform.NowMs));
        }
    }

    /// <summary>Drains all partitions, and then ends <see cref="Started"/>.</summary>
    /// <inheritdoc cref="PartitionLanes.Drain" path="/param"/>
    public void Drain(long deadlineMs, bool includesAdmitted = false)
    {
        lock (_lock)
        {
            _isDraining = true;
            foreach (var lanes in _partitions.Values)
            {
                lanes.Drain(deadlineMs, includesAdmitted);
                Refresh(lanes);
            }

            StartRecords();
        }
    }

    /// <summary>Returns the runs that have unprocessed records, and how many handled records their next read repeats.</summary>
    public (PartitionRun Run, int Repeated)[] FindUnfinished()
    {
        lock (_lock)
        {
            return [.. _partitions.Values.Where(lanes => lanes.Offsets.Count > 0).Select(lanes => (lanes.Run, lanes.UncommittableCount))];
        }
    }

    /// <summary>Stops the retries. No handler may be running.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _partitions.Clear();
            _retryTimer.Dispose();
        }
    }

    /// <summary>
    /// A partition may use as much of the budget as is still free, and at least an equal share, which no other partition can take. Apart
    /// from the last record of each partition, the total stays within <see cref="ConsumerSettings.MaxBufferedBytes"/>.
    /// </summary>
    private long GetQuota()
    {
        var budget = _core.Settings.MaxBufferedBytes / 2;
        return Math.Max(budget - _bytes, budget / Math.Max(1, _core.AssignedCount));
    }

    /// <summary>Returns null if the run is invalid.</summary>
    private PartitionLanes? GetLanes(PartitionRun run)
    {
        if (run.IsInvalid)
        {
            return null;
        }

        if (!_partitions.TryGetValue(run.TopicPartition, out var lanes))
        {
            _partitions[run.TopicPartition] = lanes = new PartitionLanes(
                run,
                int.CreateSaturating((long)_concurrency * AdmittedPerHandler)
            );
        }
        else if (lanes.Run == run)
        {
            return lanes;
        }

        lanes.Reset(run);
        ApplyState(lanes);
        if (_isDraining)
        {
            lanes.Drain(0);
        }

        return lanes;
    }

    private void ApplyState(PartitionLanes lanes)
    {
        switch (lanes.Run.State)
        {
            case RunState.Invalid:
                lanes.Reset(lanes.Run);
                break;
            case RunState.Revoking:
                // The group waits for the drain, so it is short. During a shutdown, the deadline of that shutdown applies.
                var isStopping = lanes.DeadlineMs != long.MaxValue;
                lanes.Drain(isStopping ? lanes.DeadlineMs : ClientPlatform.NowMs + (_core.Settings.CloseTimeoutMs / 2));
                break;
            case var state:
                lanes.IsPaused = state == RunState.Paused;
                break;
        }
    }

    /// <summary>Updates everything that depends on the state of a partition.</summary>
    private void Refresh(PartitionLanes lanes)
    {
        _bytes += lanes.Bytes - lanes.CountedBytes;
        lanes.CountedBytes = lanes.Bytes;
        var run = lanes.Run;
        if (run.IsThrottled && HasSpace(lanes))
        {
            run.IsThrottled = lanes.PrecedesUnreadable = false;
            _core.OnThrottleEnded(run);
        }

        if (lanes.CanStart(ClientPlatform.NowMs))
        {
            List(lanes);
        }
        else
        {
            ReleaseIfIdle(lanes);
        }
    }

    private bool HasSpace(PartitionLanes lanes) =>
        lanes.Offsets.Count == 0
        || (!lanes.PrecedesUnreadable && lanes.PendingCount <= MaxPendingRecords / 2 && lanes.Bytes <= GetQuota() / 4 * 3);

    private void List(PartitionLanes lanes)
    {
        if (!lanes.IsListed)
        {
            lanes.IsListed = true;
            _waiting.Enqueue(lanes);
        }
    }

    private void StartRecords()
    {
        while (TakeNext() is { } record)
        {
            _started.Writer.TryWrite(record);
        }

        if (_isDraining && _running + _detached == 0)
        {
            _started.Writer.TryComplete();
        }
    }

    /// <summary>
    /// Starts a record of the next partition that has no more than its share of the handlers. Plain turns would let the slowest partition
    /// accumulate all handlers.
    /// </summary>
    private QueuedRecord? TakeNext()
    {
        while (HasIdleHandler && _waiting.TryDequeue(out var lanes))
        {
            var nowMs = ClientPlatform.NowMs;
            lanes.IsListed = false;
            if (!lanes.CanStart(nowMs))
            {
                // The state has changed since the partition was listed, or its deadline has passed.
                ReleaseIfIdle(lanes);
            }
            else if ((long)(lanes.Running - lanes.Detached) * (_waiting.Count + 1) > _running)
            {
                List(lanes);
            }
            else
            {
                _running++;
                LastAttemptMs = nowMs;
                var record = lanes.Start(nowMs);
                if (lanes.CanStart(nowMs))
                {
                    List(lanes);
                }

                return record;
            }
        }

        return null;
    }

    /// <summary>Lets a revocation continue, and forgets a partition whose records were discarded.</summary>
    private void ReleaseIfIdle(PartitionLanes lanes)
    {
        if (lanes is { Running: 0, Run.State: >= RunState.Revoking })
        {
            _core.OnHandlerFinished();
        }

        if (
            lanes is { Running: 0, Run.IsInvalid: true, CountedBytes: 0 }
            && _partitions.GetValueOrDefault(lanes.Run.TopicPartition) == lanes
        )
        {
            _partitions.Remove(lanes.Run.TopicPartition);
        }
    }

    private void ScheduleRetry(long dueMs, long nowMs)
    {
        if (dueMs < _retryDueMs)
        {
            _retryDueMs = dueMs;
            _retryTimer.Change(TimeSpan.FromMilliseconds(Math.Clamp(dueMs - nowMs, 1, MaxTimerMs)), Timeout.InfiniteTimeSpan);
        }
    }

    private void OnRetryDue()
    {
        lock (_lock)
        {
            var nowMs = ClientPlatform.NowMs;
            _retryDueMs = long.MaxValue;
            foreach (var lanes in _partitions.Values.Where(lanes => lanes.NextRetryMs != long.MaxValue))
            {
                lanes.ReleaseRetries(nowMs);
                ScheduleRetry(lanes.NextRetryMs, nowMs);
                Refresh(lanes);
            }

            StartRecords();
        }
    }
}

using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Producing;

/// <summary>
/// The unacknowledged records of one partition. Application threads append to the open batch under a short lock. Everything else is owned
/// by the client's loop, which calls every member that is not documented otherwise.
/// </summary>
internal sealed class PartitionQueue : LoopTask
{
    private readonly Lock _lock = new();
    private readonly Queue<OutgoingBatch> _closed = new();
    private readonly BatchSender _sender;
    private readonly TopicQueues _topic;
    private readonly LoopTimer _due;
    private OutgoingBatch? _open;
    private int _expectedBytes;
    private int _isPosted;
    private bool _isLingerEnded,
        _isAwaited;

    public PartitionQueue(BatchSender sender, TopicQueues topic, int index)
    {
        _sender = sender;
        _topic = topic;
        Index = index;
        _due = new LoopTimer(sender.Core.Loop, () => sender.Schedule(this));
    }

    public string Topic => _topic.Name;

    public int Index { get; }

    /// <summary>The closed batches that are not in flight, in partition order.</summary>
    public List<OutgoingBatch> Waiting { get; } = [];

    /// <summary>The batches in flight, in partition order.</summary>
    public List<OutgoingBatch> InFlight { get; } = [];

    /// <summary>The broker to which <see cref="InFlight"/> was sent. It may no longer be the leader.</summary>
    public LeaderQueue? SentTo { get; set; }

    /// <summary>The sequence state of this partition.</summary>
    public PartitionSequence Sequence { get; } = new();

    /// <summary>Whether this partition is in its leader's ready queue.</summary>
    public bool IsQueued { get; set; }

    /// <summary>Appends a record. Returns false if there is no memory for a new batch. Safe on any thread.</summary>
    /// <param name="record">The record, which is copied.</param>
    /// <param name="isAdmitted">Whether the record was already accepted, and so may exceed the memory budget.</param>
    /// <param name="results">The results of the record's batch.</param>
    /// <param name="index">The record's index in the results.</param>
    public bool TryAppend(in SerializedRecord record, bool isAdmitted, out BatchResults results, out int index)
    {
        var hasChanged = false;
        lock (_lock)
        {
            if (_open is null || !(_open.TryAppend(record, _sender.BatchBytes) || TryGrow(_open, record)))
            {
                hasChanged = Close();
                if (TryReserveBlock(FrameBlocks.GetBlockSize(record.MaxSize), isAdmitted) is var bytes and > 0)
                {
                    Open(bytes);
                }

                Check.That(_open is null || _open.TryAppend(record));
                hasChanged |= _open is not null;
            }

            results = _open?.Results!;
            index = _open is null ? -1 : _open.Count - 1;
        }

        if (hasChanged)
        {
            NotifySender();
        }

        return index >= 0;
    }

    /// <summary>
    /// Records that the application awaits a record of a batch. The batch then lingers only while its leader has other requests in flight.
    /// Safe on any thread.
    /// </summary>
    public void OnAwaited(BatchResults results)
    {
        lock (_lock)
        {
            if (!ReferenceEquals(_open?.Results, results))
            {
                return;
            }

            _isAwaited = true;
        }

        NotifySender();
    }

    /// <summary>Sends the open batch now, for a flush or because memory is exhausted.</summary>
    public void SendNow()
    {
        EndLinger();
        _sender.Schedule(this);
    }

    /// <summary>Ends the linger time of the open batch.</summary>
    public void EndLinger()
    {
        lock (_lock)
        {
            _isLingerEnded = _open is not null;
        }
    }

    /// <summary>Returns all incomplete batches, including the open one.</summary>
    public IEnumerable<OutgoingBatch> GetIncomplete()
    {
        TakeClosed();
        OutgoingBatch? open;
        lock (_lock)
        {
            open = _open;
        }

        return InFlight.Where(batch => !batch.IsCompleted).Concat(Waiting).Concat(open is null ? [] : [open]);
    }

    /// <summary>Closes the open batch if it was opened at or before this time.</summary>
    public void CloseOlder(long openedUs)
    {
        lock (_lock)
        {
            if (_open is { } open && open.OpenedUs <= openedUs)
            {
                Close();
            }
        }

        TakeClosed();
    }

    /// <summary>Whether a record of the open batch is awaited.</summary>
    public bool IsAwaited => Volatile.Read(ref _isAwaited);

    /// <summary>
    /// Returns when the next batch may be sent, in monotonic microseconds. Returns <see cref="long.MaxValue"/> if there is no batch, or if
    /// the batches in flight must complete first.
    /// </summary>
    public long GetDueUs()
    {
        TakeClosed();
        if (
            InFlight.Count > 0
            && (
                Sequence.HasGap
                || InFlight[0].Attempts > 1
                || (Waiting is [var next, ..] && (next.Attempts > 0 || next.IsBefore(InFlight[^1])))
                || (_sender.Settings.IsIdempotent && !(Sequence.IsConfirmed && Sequence.Matches(_sender.Identity)))
            )
        )
        {
            // A retried batch is sent alone, so that no later batch overtakes it.
            return long.MaxValue;
        }

        if (Waiting.Count > 0)
        {
            return Waiting[0].BackoffUntilUs;
        }

        lock (_lock)
        {
            return _open is null ? long.MaxValue
                : _isLingerEnded ? 0
                : _open.OpenedUs + _sender.LingerUs;
        }
    }

    /// <summary>Moves the next batch to the in-flight list and returns it, or returns null if there is none.</summary>
    public OutgoingBatch? Take()
    {
        if (Waiting.Count == 0)
        {
            lock (_lock)
            {
                Close();
            }

            TakeClosed();
        }

        if (Waiting.Count == 0)
        {
            return null;
        }

        var next = Waiting[0];
        Waiting.RemoveAt(0);
        InFlight.Add(next);
        return next;
    }

    /// <summary>Requeues a retried or split batch at its original position.</summary>
    public void Requeue(OutgoingBatch batch)
    {
        var position = Waiting.FindIndex(batch.IsBefore);
        Waiting.Insert(position < 0 ? Waiting.Count : position, batch);
    }

    /// <summary>Whether no earlier batch is pending.</summary>
    public bool IsFirst(OutgoingBatch batch) =>
        !InFlight.Exists(other => other.IsBefore(batch)) && !Waiting.Exists(other => other.IsBefore(batch));

    /// <summary>Adjusts the partition's queued bytes, which the sticky partitioner uses.</summary>
    public void AddQueuedBytes(int bytes) => _topic.AddQueuedBytes(Index, bytes);

    /// <summary>Schedules another check of this queue.</summary>
    public void ScheduleCheck(long dueUs) => _due.Set(Math.Max(0, (dueUs - _sender.Core.Loop.NowUs + 999) / 1000));

    /// <summary>Handles the changes that application threads have posted.</summary>
    public override void Run()
    {
        Volatile.Write(ref _isPosted, 0);
        _sender.Schedule(this);
    }

    private void NotifySender()
    {
        if (Interlocked.Exchange(ref _isPosted, 1) == 0)
        {
            _sender.Core.Loop.PostOrRun(this);
        }
    }

    /// <summary>
    /// Reserves memory for a block as large as the last batch if possible, and otherwise for the minimum size. Returns the reserved bytes,
    /// or 0 if memory is exhausted.
    /// </summary>
    private int TryReserveBlock(int bytes, bool isAdmitted)
    {
        var expected = FrameBlocks.GetBlockSize(_expectedBytes);
        if (expected > bytes && _sender.Memory.TryReserve(expected))
        {
            return expected;
        }

        if (isAdmitted)
        {
            _sender.Memory.ForceReserve(bytes);
            return bytes;
        }

        return _sender.Memory.TryReserve(bytes) ? bytes : 0;
    }

    private void Open(int bytes)
    {
        var results = new BatchResults(_sender.Unobserved) { Partition = this };
        _open = new OutgoingBatch(FrameBlocks.Rent(bytes), results, _sender.NextSerial(), _sender.Core.Loop.MeasureUs());
        _sender.OnBatchOpened();
    }

    /// <summary>Closes the open batch, and returns whether there was one. The caller holds the lock.</summary>
    private bool Close()
    {
        if (_open is null)
        {
            return false;
        }

        // The next batch starts at the size that this one grew to.
        _expectedBytes = Math.Min(_open.Length, _sender.BatchBytes);
        _topic.AddQueuedBytes(Index, _open.Length);
        _closed.Enqueue(_open);
        _open = null;
        _isLingerEnded = _isAwaited = false;
        return true;
    }

    /// <summary>
    /// Appends after moving to a larger block, if the batch size and the memory budget allow it. The caller holds the lock.
    /// </summary>
    private bool TryGrow(OutgoingBatch open, in SerializedRecord record)
    {
        var wanted = open.Length + record.MaxSize;
        var bytes = FrameBlocks.GetBlockSize(wanted);
        if (
            wanted > _sender.BatchBytes
            || bytes <= open.Block.CapacityBytes
            || !_sender.Memory.TryReserve(bytes - open.Block.CapacityBytes)
        )
        {
            return false;
        }

        open.Grow(FrameBlocks.Rent(bytes));
        return open.TryAppend(record);
    }

    private void TakeClosed()
    {
        lock (_lock)
        {
            while (_closed.TryDequeue(out var batch))
            {
                Waiting.Add(batch);
            }
        }
    }
}

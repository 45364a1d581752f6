using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Producing;

/// <summary>
/// The records of one partition on their way. Users' threads write into the open batch under a short lock; all else is owned by the client's
/// loop: which batches wait, which are out, and the producer's place in the partition's order.
/// </summary>
internal sealed class PartitionQueue : LoopTask
{
    private readonly Lock _lock = new();
    private readonly Queue<Batch> _closed = new();
    private readonly Sender _sender;
    private readonly TopicQueues _topic;
    private readonly LoopTimer _due;
    private Batch? _open;
    private int _expectedBytes;
    private int _isPosted;
    private bool _isHurried, _isAwaited;

    public PartitionQueue(Sender sender, TopicQueues topic, int index)
    {
        _sender = sender;
        _topic = topic;
        Index = index;
        _due = new LoopTimer(sender.Core.Loop, () => sender.Consider(this));
    }

    public string Topic => _topic.Name;

    public int Index { get; }

    /// <summary>Closed batches in the order of the partition. The loop's.</summary>
    public List<Batch> Waiting { get; } = [];

    /// <summary>Batches that a connection has, in the order of the partition. The loop's.</summary>
    public List<Batch> Out { get; } = [];

    /// <summary>The broker that has the batches of <see cref="Out"/>; it may no longer be the leader. The loop's.</summary>
    public LeaderQueue? SentTo { get; set; }

    /// <summary>Where this producer stands in the partition. The loop's.</summary>
    public PartitionOrder Order { get; } = new();

    /// <summary>True while it stands in the queue of its leader. The loop's.</summary>
    public bool IsQueued { get; set; }

    /// <summary>Appends a record; false when there is no memory for a new batch. Any thread.</summary>
    /// <param name="record">Copied.</param>
    /// <param name="isLetIn">True for what may take more memory than there is.</param>
    /// <param name="results">With <paramref name="index"/>, what becomes of it.</param>
    /// <param name="index">Its index in the results.</param>
    public bool TryAppend(in OutgoingBytes record, bool isLetIn, out BatchResults results, out int index)
    {
        var isNews = false;
        lock (_lock)
        {
            if (_open is null || !(_open.TryAppend(record, _sender.BatchBytes) || TryGrow(_open, record)))
            {
                isNews = Close();
                if (TryTakeMemory(FrameBlocks.SizeFor(record.SizeMax), isLetIn) is var bytes and > 0)
                {
                    Open(bytes);
                }

                Check.That(_open is null || _open.TryAppend(record));
                isNews |= _open is not null;
            }

            results = _open?.Results!;
            index = _open is null ? -1 : _open.Count - 1;
        }

        if (isNews)
        {
            Tell();
        }

        return index >= 0;
    }

    /// <summary>Somebody awaits a record of a batch, which lingers only while its leader has to answer others. Any thread.</summary>
    public void Awaited(BatchResults results)
    {
        lock (_lock)
        {
            if (!ReferenceEquals(_open?.Results, results))
            {
                return;
            }

            _isAwaited = true;
        }

        Tell();
    }

    /// <summary>What is open is to go now, for a flush or because memory is short. On the loop.</summary>
    public void Hurry()
    {
        HurryOpen();
        _sender.Consider(this);
    }

    /// <summary>What is open does not linger any more. On the loop.</summary>
    public void HurryOpen()
    {
        lock (_lock)
        {
            _isHurried = _open is not null;
        }
    }

    /// <summary>All batches that are not over, the open one too. On the loop.</summary>
    public IEnumerable<Batch> Unfinished()
    {
        TakeClosed();
        Batch? open;
        lock (_lock)
        {
            open = _open;
        }

        return Out.Where(batch => !batch.IsOver).Concat(Waiting).Concat(open is null ? [] : [open]);
    }

    /// <summary>Closes what is open if its first record came before that time. On the loop.</summary>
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

    /// <summary>True when somebody awaits what is open. On the loop.</summary>
    public bool IsAwaited => Volatile.Read(ref _isAwaited);

    /// <summary>When the next batch may be sent, monotonic microseconds; never while others have to be answered first. On the loop.</summary>
    public long DueUs()
    {
        TakeClosed();
        if (Out.Count > 0 && (Order.HasGap || Out[0].Attempts > 1
            || (Waiting is [var next, ..] && (next.Attempts > 0 || next.IsBefore(Out[^1])))
            || (_sender.Settings.IsIdempotent && !(Order.IsConfirmed && Order.IsOf(_sender.Identity)))))
        {
            // What was refused once goes alone, so that nothing overtakes it.
            return long.MaxValue;
        }

        if (Waiting.Count > 0)
        {
            return Waiting[0].RestsUntilUs;
        }

        lock (_lock)
        {
            return _open is null ? long.MaxValue : _isHurried ? 0 : _open.OpenedUs + _sender.LingerUs;
        }
    }

    /// <summary>The next batch, which is out from now on; null when there is none. On the loop.</summary>
    public Batch? Take()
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
        Out.Add(next);
        return next;
    }

    /// <summary>A batch has to be sent again, or in parts: at its old place. On the loop.</summary>
    public void PutBack(Batch batch)
    {
        var at = Waiting.FindIndex(batch.IsBefore);
        Waiting.Insert(at < 0 ? Waiting.Count : at, batch);
    }

    /// <summary>True when no batch before this one can still arrive. On the loop.</summary>
    public bool IsFirst(Batch batch) =>
        !Out.Exists(other => other.IsBefore(batch)) && !Waiting.Exists(other => other.IsBefore(batch));

    /// <summary>A batch that was closed needs no place any more, or gets one: its bytes count for the choice among partitions. On the loop.</summary>
    public void Queued(int bytes) => _topic.Queued(Index, bytes);

    /// <summary>Has the loop look at this queue again at that time. On the loop.</summary>
    public void LookAgain(long dueUs) => _due.Set(Math.Max(0, (dueUs - _sender.Core.Loop.NowUs + 999) / 1000));

    /// <summary>The loop's look at what has changed.</summary>
    public override void Run()
    {
        Volatile.Write(ref _isPosted, 0);
        _sender.Consider(this);
    }

    private void Tell()
    {
        if (Interlocked.Exchange(ref _isPosted, 1) == 0)
        {
            _sender.Core.Loop.PostOrRun(this);
        }
    }

    /// <summary>The size of the next block: as much as the last one needed, or what will do; 0 for none.</summary>
    private int TryTakeMemory(int bytes, bool isLetIn)
    {
        var expected = FrameBlocks.SizeFor(_expectedBytes);
        if (expected > bytes && _sender.Memory.TryTake(expected))
        {
            return expected;
        }

        if (isLetIn)
        {
            _sender.Memory.TakeAnyway(bytes);
            return bytes;
        }

        return _sender.Memory.TryTake(bytes) ? bytes : 0;
    }

    private void Open(int bytes)
    {
        var results = new BatchResults(_sender.Unseen) { Partition = this };
        _open = new Batch(FrameBlocks.Rent(bytes), results, _sender.NextSerial(), _sender.Core.Loop.MeasureUs());
        _sender.Opened();
    }

    /// <summary>True when there was an open batch. Under the lock.</summary>
    private bool Close()
    {
        if (_open is null)
        {
            return false;
        }

        // The next one begins with the room that this one had to grow to.
        _expectedBytes = Math.Min(_open.Length, _sender.BatchBytes);
        _topic.Queued(Index, _open.Length);
        _closed.Enqueue(_open);
        _open = null;
        _isHurried = _isAwaited = false;
        return true;
    }

    /// <summary>Appends in a larger block, if the batch may be so large and there is memory. Under the lock.</summary>
    private bool TryGrow(Batch open, in OutgoingBytes record)
    {
        var wanted = open.Length + record.SizeMax;
        var bytes = FrameBlocks.SizeFor(wanted);
        if (wanted > _sender.BatchBytes || bytes <= open.Block.CapacityBytes || !_sender.Memory.TryTake(bytes - open.Block.CapacityBytes))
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

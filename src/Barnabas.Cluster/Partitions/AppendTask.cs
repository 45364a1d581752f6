using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>One shard's parts of an append. Owned by the shard from posting until acknowledgement, then reused by its creator.</summary>
public sealed class AppendTask : LoopTask
{
    // Kafka's timeout limits only the wait for other replicas, so a client may send 0 if it expects none. The timeout is therefore extended
    // in small steps, by five seconds at most, while the leader's own sync is running.
    private const long ExtensionUs = 10_000;
    private const int MaxExtensions = 500;

    private readonly AppendTimeout _timeout;
    private PartitionAppend? _first;
    private PartitionAppend? _last;
    private PartitionShard? _shard;
    private AppendGroup? _group;
    private int _unacknowledged,
        _extensions;
    private bool _committed,
        _isAwaited;
    private long _timeoutUs;

    public AppendTask() => _timeout = new AppendTimeout(this);

    /// <summary>The next task in the shard's current turn.</summary>
    internal AppendTask? NextInTurn { get; set; }

    public PartitionShard Shard => _shard!;

    /// <summary>Resets the task for a new append.</summary>
    /// <param name="shard">The shard of all parts that will be added.</param>
    /// <param name="group">Notified when the parts are appended and acknowledged.</param>
    /// <param name="committed">True to acknowledge after the high watermark passes (acks=all); false to acknowledge after the
    /// append.</param>
    /// <param name="timeoutMs">The maximum wait for the high watermark.</param>
    /// <param name="isAwaited">False if no response follows (acks=0), so that the append does not even wait for a sync.</param>
    public void Begin(PartitionShard shard, AppendGroup group, bool committed, int timeoutMs, bool isAwaited = true)
    {
        _isAwaited = isAwaited;
        _shard = shard;
        _group = group;
        _committed = committed;
        _timeoutUs = Math.Max(0, timeoutMs) * 1000L;
        _first = null;
        _last = null;
        _unacknowledged = 0;
        _extensions = 0;
    }

    /// <summary>Adds a part whose replica belongs to this task's shard.</summary>
    public void Add(PartitionAppend part)
    {
        Check.That(part.Replica!.Shard == _shard);
        part.Task = this;
        part.Committed = _committed;
        part.NextInTask = null;
        if (_last is null)
        {
            _first = part;
        }
        else
        {
            _last.NextInTask = part;
        }

        _last = part;
    }

    /// <inheritdoc/>
    public override void Run()
    {
        // With many partitions, an append mostly waits for memory. Loading their state together overlaps those waits.
        for (var step = _first == _last ? Replica.PrefetchSteps : 0; step < Replica.PrefetchSteps; step++)
        {
            for (var part = _first; part is not null; part = part.NextInTask)
            {
                part.Replica!.Prefetch(step);
            }
        }

        // The task is registered first, so that a replica's failure also reaches the parts that this task has already staged.
        _shard!.CompleteAtTurnEnd(this);
        for (var part = _first; part is not null; part = part.NextInTask)
        {
            try
            {
                part.Replica!.Append(part);
            }
            catch (Exception e) when (ContainedFailures.CanContain(e))
            {
                _shard.OnFailure(part.Replica!, e);
                part.Reject(ErrorCode.KafkaStorageError);
            }
        }
    }

    /// <summary>
    /// Parks the parts that must wait, and reports the append. The shard calls this at the end of the turn, after writing.
    /// </summary>
    internal void ParkOrReport()
    {
        for (var part = _first; part is not null; part = part.NextInTask)
        {
            var waits = _committed || (_isAwaited && part.Replica!.DelaysAcks);
            if (waits && part.Error == ErrorCode.None && !part.IsHeld && part.Replica!.Park(part))
            {
                _unacknowledged++;
            }
        }

        if (_unacknowledged > 0)
        {
            var loop = _shard!.Loop;
            loop.Timers.Set(_timeout, loop.NowUs + _timeoutUs);
        }

        _group!.ReportAppended(_unacknowledged == 0);
    }

    /// <summary>Fails the parts of a replica whose write failed in this turn.</summary>
    internal void FailParts(Replica replica, ErrorCode error)
    {
        for (var part = _first; part is not null; part = part.NextInTask)
        {
            if (part.Replica == replica && part.Error == ErrorCode.None && !replica.SurvivesFailure(part))
            {
                part.Reject(error);
            }
        }
    }

    /// <summary>Called when a parked part has its result.</summary>
    internal void Acknowledge()
    {
        if (--_unacknowledged == 0)
        {
            _shard!.Loop.Timers.Cancel(_timeout);
            _group!.ReportAcknowledged();
        }
    }

    private bool AwaitsOwnSync()
    {
        for (var part = _first; part is not null; part = part.NextInTask)
        {
            if (part is { Error: ErrorCode.None, Replica.Failure: null } && part.LastOffset >= part.Replica.Syncs.StoredEndOffset)
            {
                return true;
            }
        }

        return false;
    }

    private void TimeOut()
    {
        if (_extensions++ < MaxExtensions && AwaitsOwnSync())
        {
            _shard!.Loop.Timers.Set(_timeout, _shard.Loop.NowUs + ExtensionUs);
            return;
        }

        // The last Acknowledge call can hand the task back to its creator for reuse, so copy the count first and stop when it reaches zero.
        var remaining = _unacknowledged;
        for (var part = _first; remaining > 0; )
        {
            var next = part!.NextInTask;
            if (part.Replica!.Unpark(part))
            {
                part.Error = ErrorCode.RequestTimedOut;
                remaining--;
                Acknowledge();
            }

            part = next;
        }
    }

    /// <summary>Owned by the shard's loop.</summary>
    private sealed class AppendTimeout(AppendTask task) : TimerEntry
    {
        public override void Fire() => task.TimeOut();
    }
}

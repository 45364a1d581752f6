using Barnabas.Base;
using Barnabas.Client.Consuming.Sharing;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>Whether the read loop may deliver the records of a run. The client's loop sets it.</summary>
internal enum RunState
{
    /// <summary>Records are delivered.</summary>
    Active,

    /// <summary>The partition is paused. Records in progress can still be completed.</summary>
    Paused,

    /// <summary>The partition is being revoked. Only records in progress, and queued records before them, are completed.</summary>
    Revoking,

    /// <summary>The run is invalid, and its progress is ignored.</summary>
    Invalid,
}

/// <summary>
/// An uninterrupted read of a partition from one start offset. A seek or a new assignment starts another run, which invalidates the fetched
/// data and progress of this one. The state is owned by the client's loop and the progress by the read loop; any thread may read both.
/// </summary>
/// <param name="partition">The partition.</param>
/// <param name="start">The start offset.</param>
/// <param name="epoch">The leader epoch of the record before <paramref name="start"/>, or -1 if it is unknown.</param>
internal sealed class PartitionRun(TopicPartition partition, long start, int epoch)
{
    private long _processedTo = start,
        _deliveredTo = start;
    private int _processedEpoch = epoch;
    private volatile RunState _state;
    private volatile bool _isThrottled;
    private int _activeWork;

    public TopicPartition TopicPartition => partition;

    public long Start { get; } = start;

    /// <summary>The locks of a share consumer's records, or null for an ordinary consumer.</summary>
    public Acquisition? Acquisition { get; init; }

    /// <summary>The state, which is set on the loop. An invalidated run stays invalid.</summary>
    public RunState State
    {
        get => _state;
        set => _state = _state == RunState.Invalid ? RunState.Invalid : value;
    }

    /// <summary>Whether the run has been invalidated.</summary>
    public bool IsInvalid => _state == RunState.Invalid;

    /// <summary>
    /// Whether the handlers have enough queued records of this run, so that the read loop skips it. Set by their scheduler.
    /// </summary>
    public bool IsThrottled
    {
        get => _isThrottled;
        set => _isThrottled = value;
    }

    /// <summary>The run that continues at this run's first unprocessed record after a rewind, or null. Set on the loop.</summary>
    public PartitionRun? Successor { get; set; }

    /// <summary>Whether the partition was lost, so that another member may be processing the same records. Owned by the loop.</summary>
    public bool IsLost { get; set; }

    /// <summary>The ID of the topic to which the offsets belong, or zero while the ID is unknown. Owned by the client's loop.</summary>
    public Uuid TopicId { get; set; }

    /// <summary>Whether the partition was revoked or lost during this run. Owned by the loop.</summary>
    public bool IsUnassigned { get; set; }

    /// <summary>The offset after the last record that the application received. Written by the read loop.</summary>
    public long DeliveredTo
    {
        get => Volatile.Read(ref _deliveredTo);
        set => Volatile.Write(ref _deliveredTo, value);
    }

    /// <summary>The latest end of the partition up to which this run was fetched, or -1. Owned by <see cref="PartitionEnds"/>.</summary>
    public long FetchedEnd { get; set; } = -1;

    /// <summary>The offset after the last unreadable record, or -1. Written by the read loop before it throws.</summary>
    public long UnreadableTo { get; set; } = -1;

    /// <summary>
    /// The offset to which the consumer rewinds after an aborted transaction: the last committed offset, or the run's start. Owned by the
    /// client's loop.
    /// </summary>
    public long SettledTo { get; set; } = start;

    /// <summary>Whether an earlier run of the same assignment delivered records that no commit covers. Owned by the loop.</summary>
    public bool HasInheritedRecords { get; set; }

    /// <summary>Whether the application received records that no commit covers. Read it on the loop.</summary>
    public bool HasUncommittedRecords => HasInheritedRecords || DeliveredTo > SettledTo;

    /// <summary>Whether an open batch holds a record of this run.</summary>
    public bool HasActiveWork => Interlocked.CompareExchange(ref _activeWork, 0, 0) > 0;

    /// <summary>Registers work on a record. Returns false if the run is revoked or invalid. Safe on any thread.</summary>
    public bool TryBeginWork()
    {
        // Increment before reading the state. A revocation sets the state before it reads the count, so one side sees the other.
        Interlocked.Increment(ref _activeWork);
        if (_state < RunState.Revoking)
        {
            return true;
        }

        EndWork();
        return false;
    }

    /// <summary>
    /// Ends the work on a record. Returns true if this was the last work of a run that is being revoked. Safe on any thread.
    /// </summary>
    public bool EndWork() => Interlocked.Decrement(ref _activeWork) == 0 && _state == RunState.Revoking;

    /// <summary>The offset before which all records are processed.</summary>
    public long ProcessedTo => Volatile.Read(ref _processedTo);

    /// <summary>
    /// The leader epoch of the record before <see cref="ProcessedTo"/>, or a later epoch. Read the offset first and then the epoch, the
    /// reverse of the write order: an epoch that is too old would look like log truncation.
    /// </summary>
    public int ProcessedEpoch => Volatile.Read(ref _processedEpoch);

    /// <summary>Advances <see cref="ProcessedTo"/>. Only one thread may call it at a time.</summary>
    public void MarkProcessed(long nextOffset, int leaderEpoch)
    {
        Volatile.Write(ref _processedEpoch, leaderEpoch);
        Volatile.Write(ref _processedTo, nextOffset);
    }
}

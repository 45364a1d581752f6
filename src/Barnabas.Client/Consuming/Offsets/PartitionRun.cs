using Barnabas.Base;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>What the loop wants of whoever reads the records of a run.</summary>
internal enum RunState
{
    /// <summary>Go on.</summary>
    Wanted,

    /// <summary>What was taken counts, but take no further record: the partition is paused.</summary>
    Held,

    /// <summary>What was begun counts, but begin nothing more: the partition goes to another member.</summary>
    Leaving,

    /// <summary>Nothing that is done any more counts.</summary>
    Void,
}

/// <summary>
/// A partition that is read from one position on, within one assignment. A seek, or the partition's coming back behind a rebalance, begins
/// another run; what was fetched and done for the one before is void with it. The client's loop says what is wanted; whoever reads the records
/// says what is done; any thread may ask.
/// </summary>
/// <param name="at">What is read.</param>
/// <param name="start">The offset that it begins at.</param>
/// <param name="epoch">Of the leader under which the record before <paramref name="start"/> was written; -1 when that is not known.</param>
internal sealed class PartitionRun(TopicPartition at, long start, int epoch)
{
    private long _doneTo = start, _deliveredTo = start;
    private int _doneEpoch = epoch;
    private volatile RunState _state;
    private int _atWork;

    public TopicPartition At => at;

    public long Start { get; } = start;

    /// <summary>Set on the loop; once void, for good.</summary>
    public RunState State
    {
        get => _state;
        set => _state = _state == RunState.Void ? RunState.Void : value;
    }

    /// <summary>True when its records are not wanted any more, and nothing that is done with them counts.</summary>
    public bool IsVoid => _state == RunState.Void;

    /// <summary>True when the partition went without waiting for what was begun: another member may work on the same records. For the loop.</summary>
    public bool IsLost { get; set; }

    /// <summary>The topic to which the offsets belong; zero while it is unknown. For the loop.</summary>
    public Uuid TopicId { get; set; }

    /// <summary>True when the partition was revoked or lost during this run. For the loop.</summary>
    public bool IsUnassigned { get; set; }

    /// <summary>The offset after the last record that the application received. Written by the reader.</summary>
    public long DeliveredTo
    {
        get => Volatile.Read(ref _deliveredTo);
        set => Volatile.Write(ref _deliveredTo, value);
    }

    /// <summary>The offset after the last unreadable record, or -1. Written by the reader before it throws.</summary>
    public long UnreadableTo { get; set; } = -1;

    /// <summary>The offset to which an aborted transaction returns: the last commit, or the start. For the loop.</summary>
    public long SettledTo { get; set; } = start;

    /// <summary>True when an earlier run of the same assignment delivered records that no commit covers. For the loop.</summary>
    public bool HasInheritedRecords { get; set; }

    /// <summary>True when the application received records that no commit covers. For the loop.</summary>
    public bool HasUncommittedRecords => HasInheritedRecords || DeliveredTo > SettledTo;

    /// <summary>True while somebody works on one of its records, of those that are handled beside each other.</summary>
    public bool IsAtWork => Interlocked.CompareExchange(ref _atWork, 0, 0) > 0;

    /// <summary>Begins to work on a record. False when nobody wants that any more. Any thread.</summary>
    public bool TryBeginWork()
    {
        // Counted before the look: who lets the partition go says so before he looks at the count.
        Interlocked.Increment(ref _atWork);
        if (_state < RunState.Leaving)
        {
            return true;
        }

        EndWork();
        return false;
    }

    /// <summary>The work on a record is over. True when somebody may wait for that. Any thread.</summary>
    public bool EndWork() => Interlocked.Decrement(ref _atWork) == 0 && _state == RunState.Leaving;

    /// <summary>Everything before this offset is done.</summary>
    public long DoneTo => Volatile.Read(ref _doneTo);

    /// <summary>
    /// The epoch of the last record before <see cref="DoneTo"/>, or a later one. To be read behind it, as it is written before it: an epoch
    /// that is too old would look as if the log had been cut.
    /// </summary>
    public int DoneEpoch => Volatile.Read(ref _doneEpoch);

    /// <summary>Moves <see cref="DoneTo"/> on. One thread at a time.</summary>
    public void Done(long nextOffset, int leaderEpoch)
    {
        Volatile.Write(ref _doneEpoch, leaderEpoch);
        Volatile.Write(ref _doneTo, nextOffset);
    }
}

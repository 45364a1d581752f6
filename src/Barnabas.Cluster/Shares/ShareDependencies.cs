using Barnabas.Base.Loops;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.ShareState;

namespace Barnabas.Cluster.Shares;

/// <summary>Archived records that go to a dead-letter topic. Both ends are inclusive. Immutable.</summary>
public readonly record struct DeadLetterRange(long FirstOffset, long LastOffset, short DeliveryCount, bool IsRejected);

/// <summary>The dead letters of one share partition, in offset order. Immutable.</summary>
/// <param name="GroupId">The share group.</param>
/// <param name="Source">The replica that has the records.</param>
/// <param name="Settings">The group's settings.</param>
/// <param name="Ranges">The records.</param>
/// <param name="IsAbandoned">Returns, on any thread, whether the share partition is closed. Its next load writes the letters that its
/// state still requires.</param>
public sealed record DeadLetters(
    string GroupId,
    Replica Source,
    ShareGroupSettings Settings,
    IReadOnlyList<DeadLetterRange> Ranges,
    Func<bool> IsAbandoned
);

/// <summary>What the share partitions and share sessions of a broker depend on. Immutable; any thread may call the delegates.</summary>
public sealed record ShareDependencies
{
    public required ReplicaTable Replicas { get; init; }

    /// <summary>Returns the latest metadata.</summary>
    public required Func<MetadataImage> Image { get; init; }

    /// <summary>The defaults and bounds of the group settings.</summary>
    public required ShareGroupConfig Config { get; init; }

    /// <summary>Returns the maximum size of a batch in the state topic.</summary>
    public required Func<MetadataImage, int> GetMaxStateBytes { get; init; }

    /// <summary>Returns the effective <c>unclean.leader.election.enable</c> of a topic.</summary>
    public required Func<string, bool> AllowsUncleanElection { get; init; }

    public required ShareSessionSlots SessionSlots { get; init; }

    /// <summary>The budget for the sessions and their partitions, or null for no limit.</summary>
    public StateBudget? SessionBudget { get; init; }

    public required ShareStateSender SendState { get; init; }

    /// <summary>Writes dead letters, and calls back on any thread with the number that it has written. It drops the others.</summary>
    public required Action<DeadLetters, Action<long>> WriteDeadLetters { get; init; }

    /// <summary>Receives the number of records that are archived without their dead letters. Called on any shard.</summary>
    public Action<long>? CountDroppedLetters { get; init; }

    /// <summary>Runs a task on a loop that may wait for the disk.</summary>
    public required Action<LoopTask> RunInBackground { get; init; }

    /// <summary>Loads records into the page cache, so that reading them does not wait for the disk. Blocks.</summary>
    public required Func<Replica, ReadRange, ReadResult> Preload { get; init; }

    /// <summary>Returns false once the broker's session with the controller may have expired, so that another broker may lead.</summary>
    public required Func<bool> HasValidSession { get; init; }

    /// <summary>Logs a warning.</summary>
    public required Action<string> Report { get; init; }
}

/// <summary>Enforces <c>group.share.max.share.sessions</c> across the loops of a broker. Thread-safe.</summary>
public sealed class ShareSessionSlots(int capacity)
{
    private int _used;

    public int Used => Volatile.Read(ref _used);

    internal bool TryTake()
    {
        if (Interlocked.Increment(ref _used) <= capacity)
        {
            return true;
        }

        Return();
        return false;
    }

    internal void Return() => Interlocked.Decrement(ref _used);
}

using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Log.Epochs;

namespace Barnabas.Cluster.Replication.IsrTracking;

/// <summary>
/// A follower's fetch position for one partition, and the leader's validation of it. Owned by its creator, and by the shard while a
/// <see cref="FollowerFetch"/> applies it.
/// </summary>
public sealed class FollowerFetchState : LoopTask
{
    /// <summary>The leader's replica.</summary>
    public Replica? Replica { get; private set; }

    /// <summary>The follower's position.</summary>
    public FollowerPosition Position { get; private set; }

    /// <summary>The reason that the follower cannot fetch from this position, or None.</summary>
    public ErrorCode Error { get; private set; }

    /// <summary>The point at which the follower's log diverges from the leader's, or null.</summary>
    public EpochEntry? Diverging { get; private set; }

    /// <summary>The fetch that waits for the shard's validation, or null.</summary>
    internal FollowerFetch? Fetch { get; set; }

    /// <summary>
    /// Stores the position of a fetch. Returns true if the shard must validate it, because it is new, was rejected or is not recorded.
    /// </summary>
    public bool Update(Replica replica, (int Id, long Epoch) follower, in FollowerPosition position)
    {
        if (Replica == replica && Position == position && Error == ErrorCode.None && Diverging is null && IsRecorded(follower))
        {
            return false;
        }

        Replica = replica;
        Position = position;
        return true;
    }

    /// <summary>Returns whether the leader has this position for a follower. A request outside the session may have replaced it.</summary>
    public bool IsRecorded((int Id, long Epoch) follower) =>
        Replica!.Followers.HasRecorded(follower, Position.StartOffset, Position.EndOffset);

    /// <inheritdoc/>
    public override void Run()
    {
        var fetch = Fetch!;
        Fetch = null;
        (Error, Diverging) = Replica!.Followers.OnFetch(
            fetch.Follower.Id,
            Position.LeaderEpoch,
            Position.EndOffset,
            Position.LastEpoch,
            Position.StartOffset,
            fetch.Follower.Epoch
        );
        fetch.OnApplied(this);
    }
}

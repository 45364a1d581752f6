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
    /// Stores the position of a fetch. Returns true if the shard must validate it, because it has changed or was rejected before.
    /// </summary>
    public bool Update(Replica replica, in FollowerPosition position)
    {
        if (Replica == replica && Position == position && Error == ErrorCode.None && Diverging is null)
        {
            return false;
        }

        Replica = replica;
        Position = position;
        return true;
    }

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

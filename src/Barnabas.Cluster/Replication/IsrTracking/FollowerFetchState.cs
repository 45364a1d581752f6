using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Log.Epochs;

namespace Barnabas.Cluster.Replication.IsrTracking;

/// <summary>
/// A follower's fetch position for one partition, and the leader's validation of it. Owned by its creator, and by the shard while its
/// <see cref="FollowerFetchTask"/> runs.
/// </summary>
public sealed class FollowerFetchState
{
    /// <summary>The leader's replica.</summary>
    public Replica? Replica { get; private set; }

    /// <summary>The follower's position.</summary>
    public FollowerPosition Position { get; private set; }

    /// <summary>The reason that the follower cannot fetch from this position, or None.</summary>
    public ErrorCode Error { get; internal set; }

    /// <summary>The point at which the follower's log diverges from the leader's, or null.</summary>
    public EpochEntry? Diverging { get; internal set; }

    internal FollowerFetchState? Next { get; set; }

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
}

/// <summary>Applies a follower's fetch positions on one shard, once. Owned by its creator, and by the shard while it runs.</summary>
/// <param name="shard">The shard of all added partitions.</param>
/// <param name="follower">The follower's broker ID and broker epoch.</param>
/// <param name="onOutOfSyncFetch">Called on the shard for each partition whose ISR excludes the follower, which may have caught up.</param>
/// <param name="done">Runs on the shard after all positions are applied.</param>
public sealed class FollowerFetchTask(PartitionShard shard, (int Id, long Epoch) follower, Action<Replica> onOutOfSyncFetch, Action done)
    : LoopTask
{
    private FollowerFetchState? _first;

    public PartitionShard Shard => shard;

    /// <summary>Adds one partition's position.</summary>
    public void Add(FollowerFetchState state)
    {
        Check.That(state.Replica!.Shard == shard);
        state.Next = _first;
        _first = state;
    }

    /// <inheritdoc/>
    public override void Run()
    {
        for (var state = _first; state is not null; state = state.Next)
        {
            var replica = state.Replica!;
            var position = state.Position;
            (state.Error, state.Diverging) = replica.Followers.OnFetch(
                follower.Id,
                position.LeaderEpoch,
                position.EndOffset,
                position.LastEpoch,
                position.StartOffset,
                follower.Epoch
            );
            if (state.Error == ErrorCode.None && state.Diverging is null && Array.IndexOf(replica.State.Isr, follower.Id) < 0)
            {
                onOutOfSyncFetch(replica);
            }
        }

        done();
    }
}

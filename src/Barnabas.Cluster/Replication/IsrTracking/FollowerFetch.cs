using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.Replication.IsrTracking;

/// <summary>
/// Applies the changed positions of a follower's fetch, in one turn of each shard. Owned by the loop of the fetch, and reusable once it is
/// done; the shards only count down.
/// </summary>
/// <param name="onOutOfSyncFetch">Called on the shard for each partition whose ISR excludes the follower, which may have caught up.</param>
/// <param name="done">Runs on any thread after all positions are applied, unless that is during TryApply.</param>
public sealed class FollowerFetch(Action<Replica> onOutOfSyncFetch, Action done)
{
    private readonly TaskBatch _batch = new();

    // The positions that are not applied yet, plus one until TryApply has started them all.
    private int _pending = 1;

    /// <summary>The follower's broker ID and broker epoch. Set it before the first <see cref="Add"/>.</summary>
    public (int Id, long Epoch) Follower { get; set; }

    /// <summary>Adds one partition's position. <see cref="TryApply"/> must follow in the same task.</summary>
    public void Add(FollowerFetchState state)
    {
        Interlocked.Increment(ref _pending);
        state.Fetch = this;
        _batch.Add(state.Replica!.Shard.Loop, state);
    }

    /// <summary>Runs the shards, on this thread if they are idle. Returns whether all positions are applied already.</summary>
    public bool TryApply()
    {
        _batch.Run();
        return CountDown();
    }

    internal void OnApplied(FollowerFetchState state)
    {
        if (state.Error == ErrorCode.None && state.Diverging is null && !state.Replica!.State.Isr.AsSpan().Contains(Follower.Id))
        {
            onOutOfSyncFetch(state.Replica);
        }

        if (CountDown())
        {
            done();
        }
    }

    private bool CountDown()
    {
        if (Interlocked.Decrement(ref _pending) > 0)
        {
            return false;
        }

        _pending = 1;
        return true;
    }
}

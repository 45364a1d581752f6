using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>
/// Runs work in the turns of several shards, and calls <paramref name="onCompleted"/> on the loop that finishes last. Started on a
/// connection's loop. Each work item owns the data that it writes until the callback runs.
/// </summary>
internal sealed class ShardFanOut(Action onCompleted)
{
    private int _pending = 1;

    /// <summary>Runs a work item in a turn of the replica's shard.</summary>
    public void Run(Replica replica, Action work)
    {
        Interlocked.Increment(ref _pending);
        replica.Shard.Loop.PostOrRun(new ActionTask(() =>
        {
            work();
            End();
        }));
    }

    /// <summary>Runs a work item that signals its own completion through a callback.</summary>
    public void Run(Replica replica, Action<Action> work)
    {
        Interlocked.Increment(ref _pending);
        replica.Shard.Loop.PostOrRun(new ActionTask(() => work(End)));
    }

    /// <summary>Signals that a work item has completed, or that no more items will be added.</summary>
    public void End()
    {
        if (Interlocked.Decrement(ref _pending) == 0)
        {
            onCompleted();
        }
    }
}

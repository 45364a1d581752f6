using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Replication;

/// <summary>
/// Runs work in the turns of several shards, and calls <paramref name="onCompleted"/> on the loop that finishes last. Started on a
/// connection's loop. Each work item owns the data that it writes until the callback runs. A work item that throws takes its replica
/// offline, and counts as completed.
/// </summary>
internal sealed class ShardFanOut(Action onCompleted)
{
    private int _pending = 1;

    /// <summary>Runs a work item in a turn of the replica's shard. <paramref name="failed"/> runs there if it throws.</summary>
    public void Run(Replica replica, Action work, Action? failed = null) =>
        Run(
            replica,
            complete =>
            {
                work();
                complete();
            },
            failed
        );

    /// <summary>Runs a work item that signals its own completion through a callback, on the shard.</summary>
    public void Run(Replica replica, Action<Action> work, Action? failed = null)
    {
        var isComplete = false;
        Interlocked.Increment(ref _pending);
        replica.Shard.Loop.PostOrRun(
            new ActionTask(() =>
            {
                if (!replica.TryRun(() => work(Complete)) && !isComplete)
                {
                    failed?.Invoke();
                    Complete();
                }
            })
        );

        void Complete()
        {
            if (!isComplete)
            {
                isComplete = true;
                End();
            }
        }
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

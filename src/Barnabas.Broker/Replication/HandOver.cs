using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Replication;

/// <summary>
/// At shutdown, waits until the followers have the records acknowledged with acks=1. This runs before controlled shutdown is requested, so
/// it also works with a Kafka controller. Owned by its loop.
/// </summary>
internal sealed class HandOver
{
    // Containers are killed 10 s after the stop signal, and most of the shutdown is still ahead.
    private const long WaitMsMax = 1_000;

    private readonly Loop _loop;
    private readonly LoopTimer _limit;
    private Action<bool>? _done;

    public HandOver(Loop loop) => (_loop, _limit) = (loop, new LoopTimer(loop, () => End(isCopied: false)));

    /// <summary>Starts waiting. <paramref name="done"/> receives whether the followers caught up. Call once, from any thread.</summary>
    public void Begin(IEnumerable<Replica> replicas, Action<bool> done) => _loop.Post(new ActionTask(() =>
    {
        _done = done;
        _limit.Set(WaitMsMax);
        Steps.Together(replicas.Select(Copied), () => _loop.Post(new ActionTask(() => End(isCopied: true))));
    }));

    /// <summary>Stops waiting. Thread-safe.</summary>
    public void GiveUp() => _loop.Post(new ActionTask(() => End(isCopied: false)));

    private static Action<Action> Copied(Replica replica) => copied => replica.Shard.Loop.Post(new ActionTask(() => replica.HandOver(copied)));

    private void End(bool isCopied)
    {
        _limit.Cancel();
        (var done, _done) = (_done, null);
        done?.Invoke(isCopied);
    }
}

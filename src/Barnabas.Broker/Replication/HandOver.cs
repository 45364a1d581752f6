using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Replication;

/// <summary>
/// Owned by its loop: the wait of a node that stops until its followers have what it has acknowledged with acks=1. It comes before the controller
/// is asked for other leaders, so that it works under one of Kafka too.
/// </summary>
internal sealed class HandOver
{
    // Containers are killed 10 s after they were asked to stop, and most of the stop is still to come.
    private const long WaitMsMax = 1_000;

    private readonly Loop _loop;
    private readonly LoopTimer _limit;
    private Action<bool>? _done;

    public HandOver(Loop loop) => (_loop, _limit) = (loop, new LoopTimer(loop, () => End(isCopied: false)));

    /// <summary>Begins, once; <paramref name="done"/> is told whether the followers have everything. Any thread.</summary>
    public void Begin(IEnumerable<Replica> replicas, Action<bool> done) => _loop.Post(new ActionTask(() =>
    {
        _done = done;
        _limit.Set(WaitMsMax);
        Steps.Together(replicas.Select(Copied), () => _loop.Post(new ActionTask(() => End(isCopied: true))));
    }));

    /// <summary>Waits no longer. Any thread.</summary>
    public void GiveUp() => _loop.Post(new ActionTask(() => End(isCopied: false)));

    private static Action<Action> Copied(Replica replica) => copied => replica.Shard.Loop.Post(new ActionTask(() => replica.HandOver(copied)));

    private void End(bool isCopied)
    {
        _limit.Cancel();
        (var done, _done) = (_done, null);
        done?.Invoke(isCopied);
    }
}

using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Replication;

/// <summary>
/// At shutdown, waits until the followers have the records acknowledged with acks=1. This runs before controlled shutdown is requested, so
/// it also works with a Kafka controller. Owned by its loop.
/// </summary>
internal sealed class ShutdownReplicationWait
{
    // The wait is short, because containers are killed 10 s after the stop signal, and most of the shutdown follows it.
    private const long MaxWaitMs = 1_000;
    private const long RetryMs = 10;

    private readonly Loop _loop;
    private readonly ReplicaTable _table;
    private readonly LoopTimer _limit;
    private Action<bool>? _done;

    public ShutdownReplicationWait(Loop loop, ReplicaTable table)
    {
        _loop = loop;
        _table = table;
        _limit = new LoopTimer(loop, () => End(isReplicated: false));
    }

    /// <summary>Starts waiting. <paramref name="done"/> receives whether the followers caught up. Call once, from any thread.</summary>
    public void Begin(IEnumerable<Replica> replicas, Action<bool> done) =>
        _loop.Post(
            new ActionTask(() =>
            {
                _done = done;
                _limit.Set(MaxWaitMs);
                AsyncSteps.RunConcurrently(replicas.Select(WaitForReplication), () =>
                    _loop.Post(new ActionTask(() => End(isReplicated: true)))
                );
            })
        );

    /// <summary>Stops waiting. Thread-safe.</summary>
    public void Cancel() => _loop.Post(new ActionTask(() => End(isReplicated: false)));

    private Action<Action> WaitForReplication(Replica replica) => replicated => HandOver(replica, replicated);

    private void HandOver(Replica replica, Action replicated) =>
        replica.Shard.Loop.Post(
            new ActionTask(() =>
                replica.HandOver(() =>
                {
                    if (replica.Failure is null || !replica.State.IsLeader)
                    {
                        replicated();
                        return;
                    }

                    // The leader continues after a move or a rewind, and the followers may still lack its records.
                    _loop.Post(new ActionTask(() => new LoopTimer(_loop, () => Retry(replica, replicated)).Set(RetryMs)));
                })
            )
        );

    private void Retry(Replica offline, Action replicated)
    {
        if (_done is not null && _table.Find(offline.TopicId, offline.Partition.Partition) is { } current)
        {
            HandOver(current, replicated);
        }
        else
        {
            replicated();
        }
    }

    private void End(bool isReplicated)
    {
        _limit.Cancel();
        var done = _done;
        _done = null;
        done?.Invoke(isReplicated);
    }
}

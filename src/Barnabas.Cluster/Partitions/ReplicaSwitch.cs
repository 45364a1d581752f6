using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// The period in which Produce requests wait for a move to replace a replica. Errors would cause duplicates: a rejected batch leaves a gap
/// in the sequence numbers, after which a producer may start a new epoch and resend the batches that were stored but got an error. Owned by
/// the shard of the move's source.
/// </summary>
public sealed class ReplicaSwitch
{
    /// <summary>Limits how long a hanging disk can block connections. It is below the default request timeout of clients.</summary>
    internal const int MaxDurationMs = 20_000;

    private readonly Loop _shard;
    private readonly LoopTimer _timeout;
    private readonly List<(Loop Loop, Action Resume)> _waiting = [];
    private bool _hasEnded;

    internal ReplicaSwitch(Loop shard)
    {
        _shard = shard;
        _timeout = new LoopTimer(shard, () => End(successor: null));
        _timeout.Set(MaxDurationMs);
    }

    /// <summary>Whether the switch has completed, failed or timed out. Thread-safe.</summary>
    public bool HasEnded => Volatile.Read(ref _hasEnded);

    /// <summary>The new replica, or null. Any thread may read it after <see cref="HasEnded"/> has returned true.</summary>
    public Replica? Successor { get; private set; }

    /// <summary>Runs an action on a loop once the switch has ended. Thread-safe.</summary>
    public void WhenEnded(Loop loop, Action resume) =>
        _shard.Post(
            new ActionTask(() =>
            {
                _waiting.Add((loop, resume));
                if (_hasEnded)
                {
                    ResumeAll();
                }
            })
        );

    /// <summary>Lets the waiting requests continue, unless the switch has already ended.</summary>
    internal void End(Replica? successor)
    {
        if (!_hasEnded)
        {
            _timeout.Cancel();
            Successor = successor;
            Volatile.Write(ref _hasEnded, true);
            ResumeAll();
        }
    }

    private void ResumeAll()
    {
        _waiting.ForEach(waiting => waiting.Loop.Post(new ActionTask(waiting.Resume)));
        _waiting.Clear();
    }
}

using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// The period in which a move or a rewind replaces a replica with another object. Parked appends stay parked, and Produce requests wait for
/// a move. Errors would cause duplicates: a rejected batch leaves a gap in the sequence numbers, after which a producer may start a new
/// epoch and resend the batches that were stored but got an error. Owned by the shard of the replaced replica.
/// </summary>
public sealed class ReplicaSwitch
{
    /// <summary>Limits how long a hanging disk can block connections. It is below the default request timeout of clients.</summary>
    internal const int MaxDurationMs = 20_000;

    private readonly Replica _replica;
    private readonly ParkedAppends _parked;
    private readonly ActionTimer _timeout;
    private readonly List<(Loop Loop, Action Resume)> _waiting = [];
    private bool _hasEnded;

    internal ReplicaSwitch(Replica replica, ParkedAppends parked)
    {
        _replica = replica;
        _parked = parked;
        _timeout = new ActionTimer(() => End(null));
        replica.Shard.Loop.Timers.Set(_timeout, replica.Shard.Loop.DueIn(MaxDurationMs));
    }

    /// <summary>Whether the switch has completed, failed or timed out. Thread-safe.</summary>
    public bool HasEnded => Volatile.Read(ref _hasEnded);

    /// <summary>The new replica, or null. Any thread may read it after <see cref="HasEnded"/> has returned true.</summary>
    public Replica? Successor { get; private set; }

    /// <summary>Whether a rewind will end the switch.</summary>
    internal bool AwaitsRewind { get; set; }

    /// <summary>Runs an action on a loop once the switch or its move has ended. Thread-safe.</summary>
    public void WhenEnded(Loop loop, Action resume) =>
        _replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                _waiting.Add((loop, resume));
                if (_hasEnded)
                {
                    ResumeAll();
                }
            })
        );

    /// <summary>Ends a replica's switch, if it has one that has not ended. Thread-safe.</summary>
    internal static void End(Replica replica, Replica? successor) =>
        replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                // This may still be the turn whose write has failed. The appends that it has stored must be parked first.
                replica.Shard.EndTurn();
                replica.Switch?.End(successor);
            })
        );

    /// <summary>Ends a move's switch, unless it awaits a rewind. Only parked appends wait for that. Thread-safe.</summary>
    internal static void EndMove(Replica source) =>
        source.Shard.Loop.Post(
            new ActionTask(() =>
            {
                if (source.Switch is { AwaitsRewind: false } current)
                {
                    current.End(null);
                }

                source.Switch?.ResumeAll();
            })
        );

    private void End(Replica? successor)
    {
        if (_hasEnded)
        {
            return;
        }

        _replica.Shard.Loop.Timers.Cancel(_timeout);
        Successor = successor;
        Volatile.Write(ref _hasEnded, true);
        if (successor?.HasInheritedAppends != true && _replica.Failure is { } failure)
        {
            _parked.Fail(failure.Error);
        }

        ResumeAll();
    }

    private void ResumeAll()
    {
        _waiting.ForEach(waiting => waiting.Loop.Post(new ActionTask(waiting.Resume)));
        _waiting.Clear();
    }
}

using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// Tracks which metadata changes the replicas have applied. Each change is a round across the shards that it affects. Owned by the loop of
/// <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class ChangeRounds(Loop loop)
{
    private readonly Queue<ChangeRound> _rounds = new();
    private readonly List<(long Offset, Action Done)> _waiting = [];
    private Action? _whenNone;
    private long _appliedOffset = -1;

    /// <summary>Starts a round for the metadata image that ends at <paramref name="offset"/>.</summary>
    internal ChangeRound Begin(long offset)
    {
        var round = new ChangeRound(this, offset);
        _rounds.Enqueue(round);
        return round;
    }

    /// <summary>Runs the action once all changes up to the offset are applied, or immediately if they already are.</summary>
    internal void WhenApplied(long offset, Action done)
    {
        if (_appliedOffset >= offset)
        {
            done();
            return;
        }

        _waiting.Add((offset, done));
    }

    /// <summary>Runs the action once no round is in progress, or immediately if none is.</summary>
    internal void WhenNone(Action done)
    {
        _whenNone = done;
        TellNone();
    }

    /// <summary>Called on any thread when a round's last shard finishes.</summary>
    internal void Ended() => loop.Post(new ActionTask(Take));

    // Rounds can finish out of order. An offset is applied once all earlier rounds have finished.
    private void Take()
    {
        while (_rounds.TryPeek(out var round) && round.HasEnded)
        {
            _rounds.Dequeue();
            _appliedOffset = Math.Max(_appliedOffset, round.Offset);
        }

        var ready = _waiting.FindAll(w => w.Offset <= _appliedOffset);
        _waiting.RemoveAll(w => w.Offset <= _appliedOffset);
        foreach (var (_, done) in ready)
        {
            done();
        }

        TellNone();
    }

    private void TellNone()
    {
        if (_rounds.Count == 0)
        {
            _whenNone?.Invoke();
            _whenNone = null;
        }
    }
}

/// <summary>Counts down the shards that one metadata change affects. Owned by no loop; the last shard to finish reports.</summary>
internal sealed class ChangeRound(ChangeRounds rounds, long offset)
{
    private int _left = 1;

    internal long Offset => offset;

    internal bool HasEnded => Volatile.Read(ref _left) == 0;

    internal void Begin() => Interlocked.Increment(ref _left);

    internal void Done()
    {
        if (Interlocked.Decrement(ref _left) == 0)
        {
            rounds.Ended();
        }
    }
}

using Barnabas.Base.Loops;

namespace Barnabas.Cluster.LogManagement;

/// <summary>
/// Tracks which metadata changes the replicas have applied. Each change is a round, which ends when all affected shards have applied the
/// change. Owned by the loop of <see cref="LocalReplicas"/>.
/// </summary>
internal sealed class ChangeRounds(Loop loop)
{
    private readonly Queue<ChangeRound> _rounds = new();
    private readonly List<(long Offset, Action Done)> _waiting = [];
    private Action? _whenIdle;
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
    internal void WhenIdle(Action done)
    {
        _whenIdle = done;
        NotifyIfIdle();
    }

    /// <summary>Called on any thread when a round's last shard finishes.</summary>
    internal void OnRoundEnded() => loop.Post(new ActionTask(Advance));

    // Rounds can finish out of order. An offset is applied once all earlier rounds have finished.
    private void Advance()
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

        NotifyIfIdle();
    }

    private void NotifyIfIdle()
    {
        if (_rounds.Count == 0)
        {
            _whenIdle?.Invoke();
            _whenIdle = null;
        }
    }
}

/// <summary>Counts down the shards that one metadata change affects. Owned by no loop; the last shard to finish ends the round.</summary>
internal sealed class ChangeRound(ChangeRounds rounds, long offset)
{
    private int _remaining = 1;

    internal long Offset => offset;

    internal bool HasEnded => Volatile.Read(ref _remaining) == 0;

    internal void Begin() => Interlocked.Increment(ref _remaining);

    internal void Done()
    {
        if (Interlocked.Decrement(ref _remaining) == 0)
        {
            rounds.OnRoundEnded();
        }
    }
}

using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.LogManagement.Moves;

/// <summary>
/// Takes replicas offline for the final copy of their moves. It freezes one at a time and pauses the other moves, because a Produce request
/// waits until none of its partitions is frozen. Owned by the loop of <see cref="ReplicaMoves"/>.
/// </summary>
internal sealed class MoveFreezes(Loop loop, IReadOnlyList<Loop> requestLoops)
{
    private readonly Queue<(ReplicaMove Move, Func<bool> Prepare, Action<bool> Frozen)> _waitingFreezes = new();
    private readonly Queue<Action> _pausedSteps = new();
    private bool _isFreezing;

    /// <summary>Returns false if no replica is frozen. Otherwise, <paramref name="resume"/> runs after the last freeze.</summary>
    public bool TryPause(Action resume)
    {
        if (_isFreezing)
        {
            _pausedSteps.Enqueue(resume);
        }

        return _isFreezing;
    }

    /// <summary>Freezes the source of a move.</summary>
    /// <param name="move">The move.</param>
    /// <param name="prepare">Runs when the move is next, and returns false to skip it.</param>
    /// <param name="frozen">Runs on the source's shard, and receives whether its log is complete.</param>
    public void Freeze(ReplicaMove move, Func<bool> prepare, Action<bool> frozen)
    {
        _waitingFreezes.Enqueue((move, prepare, frozen));
        if (!_isFreezing)
        {
            Continue();
        }
    }

    /// <summary>Discards the freezes that have not begun.</summary>
    public void Stop() => _waitingFreezes.Clear();

    private void Continue()
    {
        while (_waitingFreezes.TryDequeue(out var next))
        {
            if (next.Prepare())
            {
                _isFreezing = true;
                Begin(next.Move, next.Frozen);
                return;
            }
        }

        _isFreezing = false;
        while (_pausedSteps.TryDequeue(out var resume))
        {
            resume();
        }
    }

    private void Begin(ReplicaMove move, Action<bool> frozen)
    {
        var shard = move.Source.Shard.Loop;
        shard.Post(
            new ActionTask(() =>
            {
                // The requests that have waited for this switch resume before the next one begins.
                move.Source.BeginSwitch().WhenEnded(shard, () => AfterRequests(loop, Continue));

                // A request that has not seen the switch posts its appends before its loop runs another task.
                AfterRequests(shard, () => frozen(Retire(move)));
            })
        );
    }

    // Runs an action on the target after each request loop has run its current tasks. Thread-safe.
    private void AfterRequests(Loop target, Action action, int index = 0)
    {
        if (index < requestLoops.Count)
        {
            requestLoops[index].Post(new ActionTask(() => AfterRequests(target, action, index + 1)));
        }
        else
        {
            target.Post(new ActionTask(action));
        }
    }

    private static bool Retire(ReplicaMove move)
    {
        // The appends of this turn must be parked before the new replica can report their results.
        move.Source.Shard.EndTurn();

        // A replica that is already offline, or whose final writes fail, may be incomplete.
        var moves = new ReplicaFailure(ErrorCode.NotLeaderOrFollower, $"it is moving to {move.To.Files.Path}");
        move.Source.Retire(moves);
        return ReferenceEquals(move.Source.Failure, moves);
    }
}

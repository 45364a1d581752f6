using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.LogManagement.Moves;

/// <summary>
/// Suspends replicas for the final copy of their moves. It freezes one at a time and pauses the other moves, because a Produce request
/// waits until none of its partitions is frozen. Owned by the loop of <see cref="ReplicaMoves"/>.
/// </summary>
internal sealed class MoveFreezes(Loop loop, IReadOnlyList<Loop> requestLoops)
{
    private readonly Queue<Action> _waitingFreezes = new();
    private readonly Queue<Action> _pausedSteps = new();

    /// <summary>Whether a move is about to finish, so that the others must pause.</summary>
    public bool IsFreezing { get; private set; }

    /// <summary>Runs an action after the last freeze. Call it only while <see cref="IsFreezing"/>.</summary>
    public void Pause(Action resume) => _pausedSteps.Enqueue(resume);

    /// <summary>Runs an action when its move is next. The move then calls <see cref="Freeze"/> or <see cref="Continue"/>.</summary>
    public void Enqueue(Action begin)
    {
        _waitingFreezes.Enqueue(begin);
        if (!IsFreezing)
        {
            Continue();
        }
    }

    /// <summary>Starts the next enqueued move, or resumes the paused ones.</summary>
    public void Continue()
    {
        IsFreezing = _waitingFreezes.TryDequeue(out var begin);
        begin?.Invoke();
        while (!IsFreezing && _pausedSteps.TryDequeue(out var resume))
        {
            resume();
        }
    }

    /// <summary>Freezes a move's source. <paramref name="frozen"/> runs on its shard, and receives whether its log is complete.</summary>
    public void Freeze(ReplicaMove move, Action<bool> frozen)
    {
        // The switch's own timeout runs on the shard, which a hanging write blocks. That must not keep the other moves paused.
        var isReleased = false;
        loop.Timers.Set(new ActionTimer(Release), loop.DueIn(ReplicaSwitch.MaxDurationMs));
        var shard = move.Source.Shard.Loop;
        shard.Post(
            new ActionTask(() =>
            {
                // The requests that have waited for this switch resume before the next one begins.
                move.Source.BeginSwitch().WhenEnded(shard, () => AfterRequests(loop, Release));

                // A request that has not seen the switch posts its appends before its loop runs another task.
                AfterRequests(shard, () => frozen(Suspend(move)));
            })
        );

        void Release()
        {
            if (!isReleased)
            {
                isReleased = true;
                Continue();
            }
        }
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

    // A replica that is already offline, or whose final writes fail, may be incomplete.
    private static bool Suspend(ReplicaMove move) =>
        move.Stage != MoveStage.Ended
        && move.Source.TrySuspendAfterTurn(new ReplicaFailure(ErrorCode.NotLeaderOrFollower, $"it is moving to {move.To.Files.Path}"));
}

using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>
/// Runs commits one at a time, each with all its retries, so that an older commit never overwrites a newer one. A commit waits no longer
/// than its own time limit. Owned by the client's loop.
/// </summary>
internal sealed class CommitQueue(Loop loop)
{
    private readonly LinkedList<Action> _waiting = [];

    /// <summary>True while a commit is running.</summary>
    public bool IsBusy { get; private set; }

    /// <summary>Runs a commit after the earlier ones.</summary>
    /// <param name="timeoutMs">How long it may wait for them.</param>
    /// <param name="start">Starts the commit, which calls its argument once with the outcome.</param>
    /// <param name="done">Receives the outcome.</param>
    public void Add(long timeoutMs, Action<Action<CallFailure?>> start, Action<CallFailure?> done)
    {
        if (!IsBusy)
        {
            Run(start, done);
            return;
        }

        var node = _waiting.AddLast(() => { });
        var expiry = new LoopTimer(loop, () =>
        {
            _waiting.Remove(node);
            done(
                new CallFailure(
                    ErrorCode.RequestTimedOut,
                    $"OffsetCommit was not sent: an earlier commit did not complete within {timeoutMs} ms"
                )
            );
        });
        expiry.Set(timeoutMs);
        node.Value = () =>
        {
            expiry.Cancel();
            Run(start, done);
        };
    }

    private void Run(Action<Action<CallFailure?>> start, Action<CallFailure?> done)
    {
        IsBusy = true;
        start(failure =>
        {
            done(failure);

            // A posted task keeps the stack flat when many commits end immediately.
            if (_waiting.Count == 0)
            {
                IsBusy = false;
            }
            else
            {
                loop.Post(new ActionTask(RunNext));
            }
        });
    }

    private void RunNext()
    {
        IsBusy = false;
        if (_waiting.First is { } next)
        {
            _waiting.RemoveFirst();
            next.Value();
        }
    }
}

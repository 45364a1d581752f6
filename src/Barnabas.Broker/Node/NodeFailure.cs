namespace Barnabas.Broker.Node;

/// <summary>
/// Holds the first fatal failure of a node and makes the startup skip its remaining steps. Owned by no loop: any thread may use it.
/// </summary>
/// <param name="onFailure">Called once, on the thread that reports the first failure.</param>
internal sealed class NodeFailure(Action<Exception> onFailure)
{
    private Exception? _cause;
    private Action? _waiter;

    /// <summary>The first failure, or null.</summary>
    public Exception? Cause => Volatile.Read(ref _cause);

    /// <summary>Records a failure unless the node has already failed.</summary>
    public void Set(Exception cause)
    {
        if (Interlocked.CompareExchange(ref _cause, cause, null) is null)
        {
            onFailure(cause);
            ReleaseWaiter();
        }
    }

    /// <summary>
    /// Returns the completion callback of a step: it records the step's error, if any, and then runs <paramref name="next"/>.
    /// </summary>
    public Action<Exception?> RecordThen(Action next) =>
        error =>
        {
            if (error is not null)
            {
                Set(error);
            }

            next();
        };

    /// <summary>Wraps a startup step so that it completes without running once the node has failed.</summary>
    public Action<Action> SkipAfterFailure(Action<Action> step) => done => (Cause is null ? step : static next => next())(done);

    /// <summary>
    /// Runs <paramref name="done"/> once: when the returned action is called or when the node fails, whichever comes first. Only one step
    /// may wait at a time.
    /// </summary>
    public Action CompleteOnFailure(Action done)
    {
        _waiter = done;
        return ReleaseWaiter;
    }

    private void ReleaseWaiter() => Interlocked.Exchange(ref _waiter, null)?.Invoke();
}

using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming;

/// <summary>Calls a rebalance listener on the thread pool, where it may block, one call at a time. Owned by the client's loop.</summary>
internal sealed class ListenerCalls(ClientCore core, IRebalanceListener? listener)
{
    private Task _last = Task.CompletedTask;

    /// <summary>Whether a call is running or queued.</summary>
    public bool IsBusy => !_last.IsCompleted;

    /// <summary>Queues a call. Afterwards, <paramref name="next"/> runs on the loop with the listener's exception, or with null.</summary>
    public void Add(Func<IRebalanceListener, ValueTask> call, Action<Exception?> next)
    {
        if (listener is null)
        {
            next(null);
        }
        else
        {
            _last = RunAsync(_last, () => call(listener), next);
        }
    }

    /// <summary>Lets the next call start after a time, even if earlier calls have not returned.</summary>
    public void LimitWait(int timeoutMs) => _last = Task.WhenAny(_last, ClientPlatform.DelayAsync(Math.Max(0, timeoutMs)));

    private async Task RunAsync(Task previous, Func<ValueTask> call, Action<Exception?> next)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        Exception? failure = null;
        try
        {
            await call().ConfigureAwait(false);
        }
        catch (Exception error)
        {
            failure = error;
            core.Settings.OnWarning($"the rebalance listener failed: {error}");
        }

        core.Loop.Post(new ActionTask(() => next(failure)));
    }
}

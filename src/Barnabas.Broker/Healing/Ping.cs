using Barnabas.Base.Loops;

namespace Barnabas.Broker.Healing;

/// <summary>
/// Measures for how many ticks another thread has not completed a small task. Unlike a clock, ticks do not count a pause of the whole
/// process. Owned by the watchdog's loop.
/// </summary>
/// <param name="start">Starts the task, which calls its argument on any thread when it has ended.</param>
internal sealed class Ping(Action<Action> start)
{
    private volatile bool _isPending;

    /// <summary>Creates a ping whose task is an empty turn of a loop.</summary>
    public Ping(Loop loop)
        : this(done => loop.Post(new ActionTask(done))) { }

    /// <summary>The number of ticks at which the current task was pending.</summary>
    public int PendingTicks { get; private set; }

    /// <summary>Counts a tick, and starts the next task if it is needed and none is pending.</summary>
    public void Tick(bool isNeeded = true)
    {
        PendingTicks = _isPending ? PendingTicks + 1 : 0;
        if (PendingTicks == 0 && isNeeded)
        {
            _isPending = true;
            start(() => _isPending = false);
        }
    }
}

namespace Barnabas.Base.Loops;

/// <summary>A timer that runs an action in a turn of the given loop. Owned by that loop.</summary>
public sealed class LoopTimer(Loop loop, Action fire) : TimerEntry
{
    /// <summary>Starts or reschedules the timer. A delay that overflows the clock never fires.</summary>
    public void Set(long delayMs) => loop.Timers.Set(this, loop.DueIn(delayMs));

    /// <summary>Stops the timer if it is set.</summary>
    public void Cancel() => loop.Timers.Cancel(this);

    /// <inheritdoc/>
    public override void Fire() => fire();
}

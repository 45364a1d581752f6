namespace Barnabas.Simulation.Seams;

/// <summary>
/// Schedules events outside the loops by time. Events with the same time run in FIFO order. Owned by the simulator's thread.
/// </summary>
internal sealed class SimEvents(SimClock clock)
{
    private readonly PriorityQueue<Action, (long DueUs, long Number)> _queue = new();
    private long _number;

    /// <summary>When the next event is due, or <see cref="long.MaxValue"/>.</summary>
    public long NextUs => _queue.TryPeek(out _, out var at) ? at.DueUs : long.MaxValue;

    /// <summary>Whether an event is due.</summary>
    public bool IsDue => NextUs <= clock.MonotonicUs;

    /// <summary>Schedules an action after a delay.</summary>
    public void After(long delayUs, Action action) => At(clock.MonotonicUs + delayUs, action);

    /// <summary>Schedules an action at a time.</summary>
    public void At(long dueUs, Action action) => _queue.Enqueue(action, (dueUs, _number++));

    /// <summary>Runs the next event.</summary>
    public void RunOne() => _queue.Dequeue()();
}

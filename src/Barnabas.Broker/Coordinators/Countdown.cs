namespace Barnabas.Broker.Coordinators;

/// <summary>Runs an action after a number of results have arrived. Thread-safe.</summary>
internal sealed class Countdown
{
    private readonly Action _done;
    private int _remaining;

    /// <summary>Creates a countdown. If <paramref name="count"/> is 0, <paramref name="done"/> runs immediately.</summary>
    public Countdown(int count, Action done)
    {
        _remaining = count;
        _done = done;
        if (count == 0)
        {
            done();
        }
    }

    /// <summary>Counts one result. The last call runs the action.</summary>
    public void Signal()
    {
        if (Interlocked.Decrement(ref _remaining) == 0)
        {
            _done();
        }
    }
}

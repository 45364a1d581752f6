using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// A fetch that found too little and waits: it watches its partitions, parks, reads their views again, and is woken by news in any of them or by its timer.
/// Owned by the loop that it waits on, from the first <see cref="Watch"/> to <see cref="Unpark"/>; no shard takes a turn for it.
/// </summary>
public abstract class FetchWait
{
    private readonly List<FetchInterest> _interests = [];
    private readonly ActionTask _wake;
    private readonly ActionTimer _timeout;
    private Loop? _loop;
    private int _watched;

    protected FetchWait()
    {
        _wake = new ActionTask(() =>
        {
            IsWoken = false;
            OnWoken();
        });
        _timeout = new ActionTimer(() =>
        {
            IsTimedOut = true;
            Wake();
        });
    }

    /// <summary>True once the longest wait is over: whatever is there is the answer.</summary>
    protected bool IsTimedOut { get; private set; }

    /// <summary>True while <see cref="OnWoken"/> is about to be called: until then the wait may not end.</summary>
    protected bool IsWoken { get; private set; }

    /// <summary>Has <see cref="OnWoken"/> called behind what the loop has to do already: once for the news of many partitions.</summary>
    internal void Wake()
    {
        if (!IsWoken)
        {
            IsWoken = true;
            _loop!.Post(_wake);
        }
    }

    /// <summary>Adds a partition to the wait; <see cref="Park"/> follows in the same task.</summary>
    /// <param name="loop">Whose turn it is.</param>
    /// <param name="replica">The partition.</param>
    /// <param name="isFollower">True to wait for the log's end, and not for what is committed.</param>
    protected void Watch(Loop loop, Replica replica, bool isFollower)
    {
        if (_watched == _interests.Count)
        {
            _interests.Add(new FetchInterest(this));
        }

        replica.Waiters.On(loop, isFollower).Add(_interests[_watched++]);
    }

    /// <summary>Waits, for so many milliseconds at most. What came before this may have woken nobody: read the views once more.</summary>
    protected void Park(Loop loop, int timeoutMs)
    {
        (_loop, IsTimedOut) = (loop, false);
        loop.Timers.Set(_timeout, loop.DueIn(timeoutMs));

        // With the shard's own between its view and its look at the waiters: one of the two sees what the other has written.
        Interlocked.MemoryBarrier();
    }

    /// <summary>Ends the wait, after which it may be used again, on any loop.</summary>
    protected void Unpark()
    {
        Check.That(!IsWoken);
        _loop!.Timers.Cancel(_timeout);
        for (; _watched > 0; _watched--)
        {
            _interests[_watched - 1].Among!.Remove(_interests[_watched - 1]);
        }
    }

    /// <summary>There may be news, or the time is up. The wait goes on unless it is ended here.</summary>
    protected abstract void OnWoken();
}

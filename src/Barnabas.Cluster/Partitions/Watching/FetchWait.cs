using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions.Watching;

/// <summary>
/// A delayed fetch. It watches its partitions, parks, reads their views again, and is woken by new data or a timeout. Waiting costs no
/// shard turn. Owned by the loop that it waits on, from the first call of <c>Watch</c> to <see cref="Unpark"/>.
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

    /// <summary>Whether the maximum wait has elapsed, so that the fetch must respond with the available data.</summary>
    protected bool IsTimedOut { get; private set; }

    /// <summary>Whether a call to <see cref="OnWoken"/> is pending. The wait must not end before that call.</summary>
    protected bool IsWoken { get; private set; }

    /// <summary>Posts a call to <see cref="OnWoken"/>, coalescing the wake-ups of many partitions.</summary>
    internal void Wake()
    {
        if (!IsWoken)
        {
            IsWoken = true;
            _loop!.Post(_wake);
        }
    }

    /// <summary>Watches a partition. Call <see cref="Park"/> in the same task.</summary>
    /// <param name="loop">The current loop.</param>
    /// <param name="replica">The partition.</param>
    /// <param name="isFollower">True to wait for the log end offset instead of the high watermark.</param>
    protected void Watch(Loop loop, Replica replica, bool isFollower) => Register(replica.Waiters.GetForLoop(loop, isFollower));

    /// <summary>Watches all partitions whose watches are armed, in constant time. Call <see cref="Park"/> in the same task.</summary>
    protected void Watch(Loop loop, ReplicaChanges changes) => Register(changes.Waiters.GetForLoop(loop, areFollowers: false));

    /// <summary>Starts waiting. Data that arrived earlier may not have caused a wake-up, so the caller must read the views again.</summary>
    protected void Park(Loop loop, int timeoutMs)
    {
        _loop = loop;
        IsTimedOut = false;
        loop.Timers.Set(_timeout, loop.DueIn(timeoutMs));

        // Pairs with the shard's barrier between publishing its view and reading the waiters, so that at least one side sees the other's
        // write.
        Interlocked.MemoryBarrier();
    }

    /// <summary>Ends the wait. The object may then be reused on any loop.</summary>
    protected void Unpark()
    {
        Check.That(!IsWoken);
        _loop!.Timers.Cancel(_timeout);
        for (; _watched > 0; _watched--)
        {
            _interests[_watched - 1].List!.Remove(_interests[_watched - 1]);
        }
    }

    /// <summary>Called when there may be new data, or after the timeout. The wait continues unless this method ends it.</summary>
    protected abstract void OnWoken();

    private void Register(LoopWaiters waiters)
    {
        if (_watched == _interests.Count)
        {
            _interests.Add(new FetchInterest(this));
        }

        waiters.Add(_interests[_watched++]);
    }
}

using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions.Watching;

/// <summary>The delayed fetches of one partition or session, grouped by owning loop. Thread-safe.</summary>
internal sealed class FetchWaiters
{
    // Copy-on-write, with up to two entries per I/O loop.
    private LoopWaiters[] _byLoop = [];

    /// <summary>Returns the consumers or followers that wait on a loop. Call on that loop.</summary>
    public LoopWaiters GetForLoop(Loop loop, bool areFollowers)
    {
        while (true)
        {
            var known = Volatile.Read(ref _byLoop);
            foreach (var waiters in known)
            {
                if (waiters.Loop == loop && waiters.AreFollowers == areFollowers)
                {
                    return waiters;
                }
            }

            Interlocked.CompareExchange(ref _byLoop, [.. known, new LoopWaiters(loop, areFollowers)], known);
        }
    }

    /// <summary>Wakes all fetches. Call after publishing the new view.</summary>
    public void WakeAll() => Wake(followersOnly: false);

    /// <summary>Wakes only follower fetches, when the log has grown but the high watermark has not.</summary>
    public void WakeFollowers() => Wake(followersOnly: true);

    private void Wake(bool followersOnly)
    {
        // Pairs with the barrier in FetchWait.Park.
        Interlocked.MemoryBarrier();
        foreach (var waiters in Volatile.Read(ref _byLoop))
        {
            if (waiters.AreFollowers || !followersOnly)
            {
                waiters.Wake();
            }
        }
    }
}

/// <summary>
/// One loop's delayed fetches for one partition, and the task that wakes them. Owned by that loop, except for <see cref="Wake"/>.
/// </summary>
internal sealed class LoopWaiters(Loop loop, bool areFollowers) : LoopTask
{
    private FetchInterest? _first;
    private int _isPosted;

    public Loop Loop => loop;

    public bool AreFollowers => areFollowers;

    public void Add(FetchInterest interest)
    {
        loop.CheckOwned();
        interest.List = this;
        interest.Next = _first;
        _first?.Previous = interest;
        Volatile.Write(ref _first, interest);
    }

    public void Remove(FetchInterest interest)
    {
        loop.CheckOwned();
        if (interest.Previous is null)
        {
            Volatile.Write(ref _first, interest.Next);
        }
        else
        {
            interest.Previous.Next = interest.Next;
        }

        interest.Next?.Previous = interest.Previous;
        interest.List = null;
        interest.Previous = null;
        interest.Next = null;
    }

    /// <summary>Posts a wake-up to the loop if any fetch is waiting. Thread-safe.</summary>
    public void Wake()
    {
        if (Volatile.Read(ref _first) is not null && Interlocked.Exchange(ref _isPosted, 1) == 0)
        {
            loop.Post(this);
        }
    }

    public override void Run()
    {
        // Clear the flag before any view is read, so that a later append posts another wake-up.
        Interlocked.Exchange(ref _isPosted, 0);
        for (var interest = _first; interest is not null; interest = interest.Next)
        {
            interest.Wait.Wake();
        }
    }
}

/// <summary>A linked-list node that registers a <see cref="FetchWait"/> with one partition. Owned by the wait's loop.</summary>
internal sealed class FetchInterest(FetchWait wait)
{
    public FetchWait Wait => wait;

    public LoopWaiters? List { get; set; }

    public FetchInterest? Previous { get; set; }

    public FetchInterest? Next { get; set; }
}

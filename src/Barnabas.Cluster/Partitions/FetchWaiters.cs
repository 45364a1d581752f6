using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>Fetches that wait for something new in one partition, by the loops that own them. Any thread.</summary>
internal sealed class FetchWaiters
{
    // Grows by whole copies, up to two for each I/O loop.
    private LoopWaiters[] _ofLoops = [];

    /// <summary>The consumers, or the followers, that wait on a loop. In its turn.</summary>
    public LoopWaiters On(Loop loop, bool areFollowers)
    {
        while (true)
        {
            var known = Volatile.Read(ref _ofLoops);
            foreach (var waiters in known)
            {
                if (waiters.Loop == loop && waiters.AreFollowers == areFollowers)
                {
                    return waiters;
                }
            }

            Interlocked.CompareExchange(ref _ofLoops, [.. known, new LoopWaiters(loop, areFollowers)], known);
        }
    }

    /// <summary>Wakes every fetch here, behind the write of what is new.</summary>
    public void WakeAll() => Wake(followersOnly: false);

    /// <summary>Wakes the fetches of followers: the log has grown, and nothing more is committed.</summary>
    public void WakeFollowers() => Wake(followersOnly: true);

    private void Wake(bool followersOnly)
    {
        // The other half of the one in FetchWait.Park.
        Interlocked.MemoryBarrier();
        foreach (var waiters in Volatile.Read(ref _ofLoops))
        {
            if (waiters.AreFollowers || !followersOnly)
            {
                waiters.Wake();
            }
        }
    }
}

/// <summary>The fetches of one loop that wait for one partition, and the task that brings them its news. Owned by that loop, but for <see cref="Wake"/>.</summary>
internal sealed class LoopWaiters(Loop loop, bool areFollowers) : LoopTask
{
    private FetchInterest? _first;
    private int _isPosted;

    public Loop Loop => loop;

    public bool AreFollowers => areFollowers;

    public void Add(FetchInterest interest)
    {
        loop.CheckOwned();
        (interest.Among, interest.Next) = (this, _first);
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
        (interest.Among, interest.Previous, interest.Next) = (null, null, null);
    }

    /// <summary>Has the loop wake them, if there are any. Any thread.</summary>
    public void Wake()
    {
        if (Volatile.Read(ref _first) is not null && Interlocked.Exchange(ref _isPosted, 1) == 0)
        {
            loop.Post(this);
        }
    }

    public override void Run()
    {
        // Before any view is read: what comes later is posted anew.
        Interlocked.Exchange(ref _isPosted, 0);
        for (var interest = _first; interest is not null; interest = interest.Next)
        {
            interest.Wait.Wake();
        }
    }
}

/// <summary>One partition's place in a <see cref="FetchWait"/>, and a link among its waiters. Owned as the wait is.</summary>
internal sealed class FetchInterest(FetchWait wait)
{
    public FetchWait Wait => wait;

    public LoopWaiters? Among { get; set; }

    public FetchInterest? Previous { get; set; }

    public FetchInterest? Next { get; set; }
}

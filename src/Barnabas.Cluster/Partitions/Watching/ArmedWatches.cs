namespace Barnabas.Cluster.Partitions.Watching;

/// <summary>
/// The watches that await the next change of one replica. Thread-safe: a list is only ever extended at its head or taken as a whole.
/// </summary>
internal sealed class ArmedWatches
{
    private WatchList _consumers;
    private WatchList _followers;

    public void Add(ReplicaWatch watch) => GetList(watch).Add(watch);

    /// <summary>Bounds the canceled watches of a replica that does not change, by firing a list once half of it is canceled.</summary>
    public void OnCanceled(ReplicaWatch watch)
    {
        ref var list = ref GetList(watch);
        if (2 * Interlocked.Increment(ref list.CanceledCount) >= Volatile.Read(ref list.First)?.ListLength)
        {
            list.Notify(wakes: true);
        }
    }

    /// <summary>Reports a change that the shard has published.</summary>
    /// <param name="concernsConsumers">Whether more than the log end offset has changed.</param>
    /// <param name="wakesFollowers">False if the followers can learn of the change from whichever response they get next.</param>
    public void Notify(bool concernsConsumers, bool wakesFollowers)
    {
        // Pairs with the exchange that adds a watch: either the shard sees the watch, or its reader sees the change.
        Interlocked.MemoryBarrier();
        _followers.Notify(wakesFollowers);
        if (concernsConsumers)
        {
            _consumers.Notify(wakes: true);
        }
    }

    private ref WatchList GetList(ReplicaWatch watch) => ref watch.IsFollower ? ref _followers : ref _consumers;

    private struct WatchList
    {
        public ReplicaWatch? First;
        public int CanceledCount;

        public void Add(ReplicaWatch watch)
        {
            ReplicaWatch? first;
            do
            {
                first = Volatile.Read(ref First);
                watch.NextArmed = first;
                watch.ListLength = (first?.ListLength ?? 0) + 1;
            } while (Interlocked.CompareExchange(ref First, watch, first) != first);
        }

        public void Notify(bool wakes)
        {
            if (Volatile.Read(ref First) is null)
            {
                return;
            }

            CanceledCount = 0;
            var next = Interlocked.Exchange(ref First, null);
            while (next is { } watch)
            {
                next = watch.NextArmed;
                watch.NextArmed = null;
                if (wakes)
                {
                    watch.Fire();
                }
                else if (watch.Report() is not null)
                {
                    // A reader that sleeps on cannot arm its watch again.
                    Add(watch);
                }
            }
        }
    }
}

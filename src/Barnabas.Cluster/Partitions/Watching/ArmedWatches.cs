using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions.Watching;

/// <summary>
/// The watches that await the next change of one replica. Thread-safe: any thread extends a list at its head, and only the
/// shard takes it, as a whole.
/// </summary>
internal sealed class ArmedWatches
{
    // Fewer canceled watches are not worth a task on the shard.
    private const int MinCanceledToSweep = 8;

    private WatchList _consumers;
    private WatchList _followers;

    /// <summary>Whether a reader probably awaits the next change.</summary>
    public bool IsAnyArmed => _followers.First is not null || _consumers.First is not null;

    public void Add(ReplicaWatch watch) => GetList(watch).Add(watch);

    /// <summary>Bounds the canceled watches of a replica that does not change, by sweeping a list once half of it is canceled.</summary>
    public void OnCanceled(ReplicaWatch watch)
    {
        ref var list = ref GetList(watch);
        var canceled = Interlocked.Increment(ref list.CanceledCount);
        if (canceled >= MinCanceledToSweep && 2 * canceled >= Volatile.Read(ref list.First)?.ListLength)
        {
            // If this thread took the list, the shard could meanwhile acknowledge a change that it has reported to no reader.
            list.CanceledCount = 0;
            watch.Replica.Shard.Loop.Post(new ActionTask(() => GetList(watch).Sweep()));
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

    /// <summary>Reports a published change of the high watermark or the last stable offset, for which followers poll.</summary>
    public void NotifyConsumers()
    {
        Interlocked.MemoryBarrier();
        _consumers.Notify(wakes: true);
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

        public void Sweep()
        {
            var next = Interlocked.Exchange(ref First, null);
            while (next is { } watch)
            {
                next = watch.NextArmed;
                watch.NextArmed = null;
                if (!watch.IsCanceled)
                {
                    Add(watch);
                }
            }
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

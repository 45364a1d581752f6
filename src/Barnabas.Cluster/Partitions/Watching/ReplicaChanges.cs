namespace Barnabas.Cluster.Partitions.Watching;

/// <summary>
/// The replicas that have changed among those that one reader watches, so that it need not visit the others. A change is here before its
/// producer is acknowledged. Owned by the reader; any shard may add to it.
/// </summary>
public sealed class ReplicaChanges
{
    private ReplicaWatch? _reported;
    private ReplicaWatch? _taken;

    /// <summary>The reader's parked fetches.</summary>
    internal FetchWaiters Waiters { get; } = new();

    /// <summary>Removes a report and returns the subject of its watch, or null if there is none. A report may be spurious.</summary>
    public object? Take()
    {
        while (_taken is not null || Volatile.Read(ref _reported) is not null)
        {
            var watch = _taken ?? Interlocked.Exchange(ref _reported, null)!;
            _taken = watch.NextReported;
            watch.NextReported = null;
            if (watch.OnTaken() is { } subject)
            {
                return subject;
            }
        }

        return null;
    }

    internal void Add(ReplicaWatch watch)
    {
        ReplicaWatch? first;
        do
        {
            first = Volatile.Read(ref _reported);
            watch.NextReported = first;
        } while (Interlocked.CompareExchange(ref _reported, watch, first) != first);
    }
}

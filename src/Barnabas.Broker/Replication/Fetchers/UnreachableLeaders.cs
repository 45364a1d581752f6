using System.Collections.Immutable;

namespace Barnabas.Broker.Replication.Fetchers;

/// <summary>
/// The leaders whose connection was lost during replication and that have not responded since. They are probably about to be replaced. Each
/// fetcher's loop writes the entry for its leader; any thread may read.
/// </summary>
public sealed class UnreachableLeaders
{
    // How long a leader counts as lost, during which Metadata responses wait for its replacement. It is long enough for a controller
    // election as well. It is not longer, because a delayed response blocks all later requests on its connection.
    private const long MaxReplacementUs = 1_500_000;

    private ImmutableDictionary<int, long> _sinceUs = ImmutableDictionary<int, long>.Empty;

    /// <summary>Whether any leader is lost.</summary>
    public bool Any => !Volatile.Read(ref _sinceUs).IsEmpty;

    /// <summary>Whether the broker was lost shortly before <paramref name="nowUs"/>, in monotonic microseconds.</summary>
    public bool IsLost(int brokerId, long nowUs) =>
        Volatile.Read(ref _sinceUs).TryGetValue(brokerId, out var sinceUs) && nowUs - sinceUs < MaxReplacementUs;

    /// <summary>Marks a broker as lost at <paramref name="nowUs"/>, or as reachable again.</summary>
    public void SetLost(int brokerId, bool isLost, long nowUs) =>
        ImmutableInterlocked.Update(ref _sinceUs, all => isLost ? all.SetItem(brokerId, nowUs) : all.Remove(brokerId));
}

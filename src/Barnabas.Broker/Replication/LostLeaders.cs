using System.Collections.Immutable;

namespace Barnabas.Broker.Replication;

/// <summary>
/// The brokers whose connection has ended while this one copied from them, until they answer again: others are about to lead in their place.
/// Written by the loops of the fetchers, each for its own leader; any thread may read.
/// </summary>
public sealed class LostLeaders
{
    // Enough for an election among the controllers too. Whoever is not replaced by then may not be for long, and an answer that waits holds up
    // all that its client sends behind the question.
    private const long ReplacedUsMax = 1_500_000;

    private ImmutableDictionary<int, long> _sinceUs = ImmutableDictionary<int, long>.Empty;

    /// <summary>True while there are any.</summary>
    public bool Any => !Volatile.Read(ref _sinceUs).IsEmpty;

    /// <summary>True for a broker that was lost just before a time, monotonic microseconds.</summary>
    public bool Has(int brokerId, long nowUs) => Volatile.Read(ref _sinceUs).TryGetValue(brokerId, out var sinceUs) && nowUs - sinceUs < ReplacedUsMax;

    /// <summary>A broker is lost from a time on, monotonic microseconds, or not any more.</summary>
    public void Note(int brokerId, bool isLost, long nowUs) =>
        ImmutableInterlocked.Update(ref _sinceUs, all => isLost ? all.SetItem(brokerId, nowUs) : all.Remove(brokerId));
}

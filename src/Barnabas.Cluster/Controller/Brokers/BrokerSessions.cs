namespace Barnabas.Cluster.Controller.Brokers;

/// <summary>
/// Tracks each broker's last heartbeat time (monotonic microseconds) and metadata offset on the active controller. This state is not
/// replicated; each new leader starts empty. Owned by the metadata loop.
/// </summary>
public sealed class BrokerSessions
{
    private readonly Dictionary<int, (long HeardUs, long MetadataOffset)> _heard = [];
    private readonly Dictionary<int, long> _leftAt = [];

    /// <summary>The time of the oldest last heartbeat, or null if there are no sessions.</summary>
    public long? OldestUs => _heard.Count == 0 ? null : _heard.Values.Min(last => last.HeardUs);

    /// <summary>Whether the broker has sent a heartbeat after <paramref name="timeUs"/>.</summary>
    public bool IsHeardAfter(long timeUs, int brokerId) => _heard.TryGetValue(brokerId, out var last) && last.HeardUs > timeUs;

    /// <summary>Returns the brokers whose last heartbeat was at or before <paramref name="timeUs"/>.</summary>
    public List<int> SilentSince(long timeUs) =>
        [.. _heard.Where(session => session.Value.HeardUs <= timeUs).Select(session => session.Key).Order()];

    /// <summary>Whether the broker has reported that it replayed the metadata up to <paramref name="offset"/>.</summary>
    public bool Knows(int brokerId, long offset) => _heard.TryGetValue(brokerId, out var last) && last.MetadataOffset >= offset;

    public void Hear(int brokerId, long nowUs, long metadataOffset) => _heard[brokerId] = (nowUs, metadataOffset);

    /// <summary>Records the metadata offset from which a broker in controlled shutdown leads no partitions.</summary>
    public void Leave(int brokerId, long offset) => _leftAt[brokerId] = offset;

    /// <summary>
    /// Returns the broker's controlled shutdown offset. A controller elected during the shutdown has none, and stores
    /// <paramref name="otherwise"/>.
    /// </summary>
    public long LeftAt(int brokerId, long otherwise) => _leftAt.TryAdd(brokerId, otherwise) ? otherwise : _leftAt[brokerId];

    /// <summary>Ends the broker's session.</summary>
    public void End(int brokerId)
    {
        _heard.Remove(brokerId);
        _leftAt.Remove(brokerId);
    }

    /// <summary>Ends all sessions when this controller loses leadership.</summary>
    public void Clear()
    {
        _heard.Clear();
        _leftAt.Clear();
    }
}

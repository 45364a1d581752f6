using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller.Brokers;

/// <summary>
/// Tracks each broker's last heartbeat time (monotonic microseconds) and metadata offset on the active controller. This state is not
/// replicated; each new leader starts empty. Owned by the metadata loop.
/// </summary>
public sealed class BrokerSessions
{
    private readonly Dictionary<int, (long HeartbeatUs, long MetadataOffset)> _heartbeats = [];
    private readonly Dictionary<int, long> _shutdownOffsets = [];
    private readonly Dictionary<int, (long Epoch, long Offset)> _fencings = [];
    private readonly HashSet<int> _inherited = [];
    private readonly SortedSet<int> _down = [];

    /// <summary>The unfenced brokers that have died or lost their sessions, and whose fencing is postponed.</summary>
    public IReadOnlyCollection<int> Down => _down;

    /// <summary>When a broker last joined <see cref="Down"/> because it refused a connection.</summary>
    public long LastDeathUs { get; private set; } = long.MinValue;

    /// <summary>The time of the oldest last heartbeat, or null if there are no sessions.</summary>
    public long? OldestHeartbeatUs => _heartbeats.Count == 0 ? null : _heartbeats.Values.Min(last => last.HeartbeatUs);

    /// <summary>Whether the broker has sent a heartbeat after <paramref name="timeUs"/>.</summary>
    public bool HasHeartbeatAfter(long timeUs, int brokerId) =>
        _heartbeats.TryGetValue(brokerId, out var last) && last.HeartbeatUs > timeUs;

    /// <summary>Returns the brokers whose last heartbeat was at or before <paramref name="timeUs"/>.</summary>
    public List<int> GetExpired(long timeUs) =>
        [.. _heartbeats.Where(session => session.Value.HeartbeatUs <= timeUs).Select(session => session.Key).Order()];

    /// <summary>Whether the broker has reported that it replayed the metadata up to <paramref name="offset"/>.</summary>
    public bool HasReplayed(int brokerId, long offset) => _heartbeats.TryGetValue(brokerId, out var last) && last.MetadataOffset >= offset;

    /// <summary>Whether this controller has received no heartbeat of the broker after <paramref name="timeUs"/>.</summary>
    public bool IsSilentSince(long timeUs, int brokerId) => _inherited.Contains(brokerId) || !HasHeartbeatAfter(timeUs, brokerId);

    /// <summary>Begins a full session for a broker that the previous controller has left unfenced.</summary>
    public void Inherit(int brokerId, long nowUs)
    {
        _heartbeats[brokerId] = (nowUs, -1);
        _inherited.Add(brokerId);
    }

    /// <summary>Begins or renews a session.</summary>
    public void OnHeartbeat(int brokerId, long nowUs, long metadataOffset)
    {
        _heartbeats[brokerId] = (nowUs, metadataOffset);
        _inherited.Remove(brokerId);
        _down.Remove(brokerId);
    }

    /// <summary>Adds a broker to <see cref="Down"/>. <paramref name="diedUs"/> is the time at which it refused a connection.</summary>
    public void MarkDown(int brokerId, long? diedUs = null)
    {
        if (_down.Add(brokerId) && diedUs is { } timeUs)
        {
            LastDeathUs = timeUs;
        }
    }

    /// <summary>Removes a broker from <see cref="Down"/>.</summary>
    public void OnFenced(int brokerId) => _down.Remove(brokerId);

    /// <summary>Records the metadata offset from which a broker in controlled shutdown leads no partitions.</summary>
    public void SetShutdownOffset(int brokerId, long offset) => _shutdownOffsets[brokerId] = offset;

    /// <summary>
    /// Returns the broker's controlled shutdown offset. A controller that was elected during the shutdown has no such offset, so it stores
    /// and returns <paramref name="fallback"/>.
    /// </summary>
    public long GetShutdownOffset(int brokerId, long fallback) =>
        _shutdownOffsets.TryAdd(brokerId, fallback) ? fallback : _shutdownOffsets[brokerId];

    /// <summary>Records the metadata offset from which a broker that has stopped responding leads no partitions.</summary>
    public void SetFencingOffset(BrokerImage broker, long offset) => _fencings[broker.Id] = (broker.Epoch, offset);

    /// <summary>Returns that offset, which outlasts the session, or -1 if this controller has not fenced the registration.</summary>
    public long GetFencingOffset(BrokerImage broker) =>
        _fencings.TryGetValue(broker.Id, out var fencing) && fencing.Epoch == broker.Epoch ? fencing.Offset : -1;

    /// <summary>Ends the broker's session.</summary>
    public void End(int brokerId)
    {
        _heartbeats.Remove(brokerId);
        _shutdownOffsets.Remove(brokerId);
        _inherited.Remove(brokerId);
        _down.Remove(brokerId);
    }

    /// <summary>Ends all sessions when this controller loses leadership.</summary>
    public void Clear()
    {
        _heartbeats.Clear();
        _shutdownOffsets.Clear();
        _fencings.Clear();
        _inherited.Clear();
        _down.Clear();
    }
}

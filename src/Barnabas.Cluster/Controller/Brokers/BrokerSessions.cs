namespace Barnabas.Cluster.Controller.Brokers;

/// <summary>
/// What the active controller remembers of each broker's heartbeats: when it heard the last one, in monotonic microseconds, and how far the
/// broker knew the metadata. Owned by the metadata loop. Nothing of it is replicated: every lead begins anew.
/// </summary>
public sealed class BrokerSessions
{
    private readonly Dictionary<int, (long HeardUs, long MetadataOffset)> _heard = [];
    private readonly Dictionary<int, long> _leftAt = [];

    /// <summary>When the broker was heard that has been silent for longest; null without any session.</summary>
    public long? OldestUs => _heard.Count == 0 ? null : _heard.Values.Min(last => last.HeardUs);

    /// <summary>True when the broker was heard after this time.</summary>
    public bool IsHeardAfter(long timeUs, int brokerId) => _heard.TryGetValue(brokerId, out var last) && last.HeardUs > timeUs;

    /// <summary>Brokers that were heard, and not after this time.</summary>
    public List<int> SilentSince(long timeUs) =>
        [.. _heard.Where(session => session.Value.HeardUs <= timeUs).Select(session => session.Key).Order()];

    /// <summary>True when the broker has said that it knows the metadata up to this offset.</summary>
    public bool Knows(int brokerId, long offset) => _heard.TryGetValue(brokerId, out var last) && last.MetadataOffset >= offset;

    /// <summary>A broker has said something.</summary>
    public void Hear(int brokerId, long nowUs, long metadataOffset) => _heard[brokerId] = (nowUs, metadataOffset);

    /// <summary>A broker that shuts down leads nothing from this offset of the metadata on.</summary>
    public void Leave(int brokerId, long offset) => _leftAt[brokerId] = offset;

    /// <summary>
    /// From where on a broker that shuts down leads nothing. Who began to lead since then does not know: from <paramref name="otherwise"/> on.
    /// </summary>
    public long LeftAt(int brokerId, long otherwise) => _leftAt.TryAdd(brokerId, otherwise) ? otherwise : _leftAt[brokerId];

    /// <summary>A broker is gone, and is not waited for.</summary>
    public void End(int brokerId)
    {
        _heard.Remove(brokerId);
        _leftAt.Remove(brokerId);
    }

    /// <summary>This controller does not lead any more.</summary>
    public void Clear()
    {
        _heard.Clear();
        _leftAt.Clear();
    }
}

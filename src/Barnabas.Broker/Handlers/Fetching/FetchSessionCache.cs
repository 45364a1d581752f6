using Barnabas.Base.Seams;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// The fetch sessions of a broker, limited to <c>max.incremental.fetch.session.cache.slots</c>. Shared by all I/O loops under a lock, which
/// is held only for a dictionary lookup except when a session is created.
/// </summary>
internal sealed class FetchSessionCache(int maxSlots, IClock clock, Randomness randomness)
{
    // As in Kafka, a session that was used within this time is not evicted.
    private const long EvictionAgeUs = 120_000_000;
    private readonly Lock _lock = new();
    private readonly Dictionary<int, FetchSession> _sessions = [];

    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _sessions.Count;
            }
        }
    }

    public FetchSession? Find(int id)
    {
        lock (_lock)
        {
            if (!_sessions.TryGetValue(id, out var session))
            {
                return null;
            }

            session.LastUsedUs = clock.MonotonicUs;
            return session;
        }
    }

    /// <summary>
    /// Creates a session that the caller holds exclusively. Returns null if the cache is full and no session can be evicted.
    /// </summary>
    public FetchSession? TryCreate(bool usesTopicIds)
    {
        lock (_lock)
        {
            if (_sessions.Count >= maxSlots && !TryEvict())
            {
                return null;
            }

            int id;
            do
            {
                id = (int)(randomness.NextUInt64() & int.MaxValue);
            } while (id == 0 || _sessions.ContainsKey(id));
            var session = new FetchSession(id, usesTopicIds) { LastUsedUs = clock.MonotonicUs };
            session.TryEnter();
            _sessions.Add(id, session);
            return session;
        }
    }

    public void Remove(int id)
    {
        FetchSession? session;
        lock (_lock)
        {
            _sessions.Remove(id, out session);
        }

        session?.Close();
    }

    private bool TryEvict()
    {
        FetchSession? oldest = null;
        foreach (var session in _sessions.Values)
        {
            if (oldest is null || session.LastUsedUs < oldest.LastUsedUs)
            {
                oldest = session;
            }
        }

        if (oldest is null || clock.MonotonicUs - oldest.LastUsedUs <= EvictionAgeUs)
        {
            return false;
        }

        oldest.Close();
        return _sessions.Remove(oldest.Id);
    }
}

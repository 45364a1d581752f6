using Barnabas.Base.Seams;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Budgets;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// The fetch sessions of a broker, limited to <c>max.incremental.fetch.session.cache.slots</c>. Shared by all I/O loops under a lock, which
/// is held only for a dictionary lookup except when a session is created.
/// </summary>
internal sealed class FetchSessionCache(int maxSlots, IClock clock, Randomness randomness)
{
    // As in Kafka, a session that was used within this time is not evicted, except that a follower may evict a consumer's (KIP-227).
    private const long EvictionAgeUs = 120_000_000;
    private readonly Lock _lock = new();
    private readonly Dictionary<int, FetchSession> _sessions = [];

    /// <summary>The budget for the sessions of consumers, or null for no limit. Replication is never limited.</summary>
    public StateBudget? Budget { get; init; }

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
    public FetchSession? TryCreate(bool usesTopicIds, bool isFollower)
    {
        lock (_lock)
        {
            if (_sessions.Count >= maxSlots && !TryEvict(isFollower))
            {
                return null;
            }

            int id;
            do
            {
                id = (int)(randomness.NextUInt64() & int.MaxValue);
            } while (id == 0 || _sessions.ContainsKey(id));
            var session = new FetchSession(id, usesTopicIds)
            {
                IsFollower = isFollower,
                Budget = isFollower ? null : Budget,
                LastUsedUs = clock.MonotonicUs,
            };
            session.TryEnter();
            _sessions.Add(id, session);
            return session;
        }
    }

    /// <summary>
    /// Charges the changes that a request has made to a session that the caller holds. If they exceed the budget, closes the session and
    /// returns false. The caller then no longer holds it.
    /// </summary>
    public bool TryCharge(FetchSession session, Request request, bool isNew)
    {
        if (session is { UnchargedBytes: > 0 and var bytes, Budget: { } budget } && !budget.HasCapacity(bytes, isNew))
        {
            lock (_lock)
            {
                while (!budget.HasCapacity(bytes, isNew) && TryEvict(isForFollower: false)) { }
            }

            if (!budget.Admit(bytes, isNew, request.IdentifyClient(), clock.MonotonicUs))
            {
                Remove(session.Id);
                session.Leave();
                return false;
            }
        }

        session.Charge();
        return true;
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

    private bool TryEvict(bool isForFollower)
    {
        var nowUs = clock.MonotonicUs;
        FetchSession? oldest = null;
        foreach (var session in _sessions.Values)
        {
            var isEvictable = nowUs - session.LastUsedUs > EvictionAgeUs || (isForFollower && !session.IsFollower);
            if (isEvictable && (oldest is null || session.LastUsedUs < oldest.LastUsedUs))
            {
                oldest = session;
            }
        }

        if (oldest is null)
        {
            return false;
        }

        oldest.Close();
        return _sessions.Remove(oldest.Id);
    }
}

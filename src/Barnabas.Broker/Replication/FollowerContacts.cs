using System.Collections.Immutable;

namespace Barnabas.Broker.Replication;

/// <summary>
/// Notes the fetches of each watched follower. An idle partition's position never changes, so only the requests show that a follower is
/// connected. Any thread may record a fetch; one thread watches.
/// </summary>
public sealed class FollowerContacts
{
    private ImmutableDictionary<int, Contact> _contacts = ImmutableDictionary<int, Contact>.Empty;

    /// <summary>Records a fetch request. It ignores an unwatched ID, because any client can send one.</summary>
    public void OnFetch(int brokerId)
    {
        if (Volatile.Read(ref _contacts).TryGetValue(brokerId, out var contact))
        {
            contact.HasFetched = true;
        }
    }

    /// <summary>Returns whether a broker has fetched since the last call, and watches it from now on.</summary>
    public bool TakeFetch(int brokerId)
    {
        var contact = ImmutableInterlocked.GetOrAdd(ref _contacts, brokerId, _ => new Contact());
        return Interlocked.Exchange(ref contact.HasFetched, false);
    }

    private sealed class Contact
    {
        public bool HasFetched;
    }
}

using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>
/// Collects the followers that leaders report as lost, and chooses one end of each broken link that should lead nothing. Coordinators and
/// leaders send requests to each other, so two brokers without a link cannot both lead. Owned by the metadata loop.
/// </summary>
internal sealed class BrokenLinks
{
    // A link counts once the follower has sent a later heartbeat. Otherwise, the follower may be dead.
    private readonly SortedDictionary<(int Leader, int Follower), bool> _isConfirmed = [];
    private HashSet<int> _demoted = [];

    /// <summary>Forgets all reports.</summary>
    public void Clear()
    {
        _isConfirmed.Clear();
        _demoted.Clear();
    }

    /// <summary>Returns whether a broker should give up its leaderships.</summary>
    public bool IsDemoted(int brokerId) => _demoted.Contains(brokerId);

    /// <summary>Applies a broker's heartbeat.</summary>
    /// <param name="image">The current metadata.</param>
    /// <param name="brokerId">The sender.</param>
    /// <param name="lostFollowers">The followers that it reports.</param>
    /// <param name="isImpaired">Whether a broker's disk explains its silence.</param>
    public void Add(MetadataImage image, int brokerId, List<int> lostFollowers, Func<int, bool> isImpaired)
    {
        lostFollowers.ForEach(follower => _isConfirmed.TryAdd((brokerId, follower), false));
        foreach (var link in _isConfirmed.Keys.ToList())
        {
            var hasEnded = link.Leader == brokerId && !lostFollowers.Contains(link.Follower);
            if (hasEnded || !image.IsActive(link.Leader) || !image.IsActive(link.Follower) || isImpaired(link.Follower))
            {
                _isConfirmed.Remove(link);
            }
            else if (link.Follower == brokerId)
            {
                _isConfirmed[link] = true;
            }
        }

        _demoted = Choose();
    }

    // The broker with the most broken links is the likeliest cause. Between equals, an earlier choice stays. Otherwise, the follower is to
    // blame, because it may hang without reporting it.
    private HashSet<int> Choose()
    {
        HashSet<int> chosen = [];
        foreach (var ((leader, follower), isConfirmed) in _isConfirmed)
        {
            if (isConfirmed && !chosen.Contains(leader) && !chosen.Contains(follower))
            {
                var order = (CountPeers(leader), IsDemoted(leader)).CompareTo((CountPeers(follower), IsDemoted(follower)));
                chosen.Add(order > 0 ? leader : follower);
            }
        }

        return chosen;
    }

    private int CountPeers(int id) =>
        _isConfirmed
            .Keys.Where(link => link.Leader == id || link.Follower == id)
            .Select(link => link.Leader == id ? link.Follower : link.Leader)
            .Distinct()
            .Count();
}

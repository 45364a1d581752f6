using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>
/// Chooses replicas for the new partitions of one request, so that a broker or rack failure affects few replicas of each partition, and the
/// surviving brokers share the load evenly. Owned by the call that places the partitions.
/// </summary>
/// <param name="brokers">The brokers that accept replicas.</param>
/// <param name="leaders">The active brokers among them.</param>
/// <param name="first">The index of the first partition's leader in <paramref name="leaders"/>.</param>
internal sealed class ReplicaSpread(List<BrokerImage> brokers, List<BrokerImage> leaders, int first)
{
    private readonly Dictionary<(int Leader, int Follower), int> _pairCounts = [];
    private int _partitions;

    /// <summary>Returns the replicas of the next partition, leader first. Leaders are chosen round-robin.</summary>
    public List<int> Next(int replicationFactor) =>
        PlaceWithLeader(brokers.IndexOf(leaders[(first + _partitions++) % leaders.Count]), replicationFactor);

    /// <summary>Returns the replicas for a partition led by the broker at index <paramref name="leader"/>.</summary>
    public List<int> PlaceWithLeader(int leader, int replicationFactor)
    {
        var chosen = new List<int>(replicationFactor) { leader };
        while (chosen.Count < replicationFactor)
        {
            var follower = ChooseFollower(chosen);
            chosen.Add(follower);
            _pairCounts[(leader, follower)] = GetPairCount(leader, follower) + 1;
        }

        return chosen.ConvertAll(index => brokers[index].Id);
    }

    private int GetPairCount(int leader, int follower) => _pairCounts.GetValueOrDefault((leader, follower));

    // As in Kafka, rack diversity outweighs availability, because a fenced broker will return. Ties go to the broker that follows this
    // leader least often, so that all brokers share the load when the leader fails.
    private int ChooseFollower(List<int> chosen)
    {
        var best = -1;
        var cost = (InRack: 0, IsInactive: false, PairCount: 0);
        for (var i = 0; i < brokers.Count; i++)
        {
            var index = (chosen[0] + 1 + i) % brokers.Count;
            if (chosen.Contains(index))
            {
                continue;
            }

            var broker = brokers[index];
            var inRack = 0;
            foreach (var other in chosen)
            {
                inRack += brokers[other].Rack == broker.Rack ? 1 : 0;
            }

            var candidateCost = (inRack, !broker.IsActive, GetPairCount(chosen[0], index));
            if (best < 0 || candidateCost.CompareTo(cost) < 0)
            {
                best = index;
                cost = candidateCost;
            }
        }

        return best;
    }
}

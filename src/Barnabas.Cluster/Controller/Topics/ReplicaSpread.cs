using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller.Topics;

/// <summary>
/// Chooses brokers for the new partitions of one request, so that the loss of a broker or of a rack costs each partition as few replicas as can
/// be, and no broker much of its load. Owned by the call that places them.
/// </summary>
/// <param name="brokers">Those that take replicas.</param>
/// <param name="leaders">Those of them that may lead now.</param>
/// <param name="first">Which of them leads the first partition.</param>
internal sealed class ReplicaSpread(List<BrokerImage> brokers, List<BrokerImage> leaders, int first)
{
    private readonly Dictionary<(int Leader, int Follower), int> _pairs = [];
    private int _partitions;

    /// <summary>The brokers of the next partition, its leader first. Leaders take turns.</summary>
    public List<int> Next(int replicationFactor) =>
        Around(brokers.IndexOf(leaders[(first + _partitions++) % leaders.Count]), replicationFactor);

    /// <summary>The brokers of a partition whose leader is given, by its place among all.</summary>
    public List<int> Around(int leader, int replicationFactor)
    {
        var chosen = new List<int>(replicationFactor) { leader };
        while (chosen.Count < replicationFactor)
        {
            var follower = Follower(chosen);
            chosen.Add(follower);
            _pairs[(leader, follower)] = Pairs(leader, follower) + 1;
        }

        return chosen.ConvertAll(index => brokers[index].Id);
    }

    private int Pairs(int leader, int follower) => _pairs.GetValueOrDefault((leader, follower));

    // A rack that the partition does not have yet counts more than a broker that is there, as in Kafka: it will come back. Then one that has
    // followed this leader less often than others, so that all of them take over when the leader is lost.
    private int Follower(List<int> chosen)
    {
        var (best, cost) = (-1, (InRack: 0, IsAway: false, Pairs: 0));
        for (var i = 0; i < brokers.Count; i++)
        {
            var place = (chosen[0] + 1 + i) % brokers.Count;
            if (chosen.Contains(place))
            {
                continue;
            }

            var (broker, inRack) = (brokers[place], 0);
            foreach (var other in chosen)
            {
                inRack += brokers[other].Rack == broker.Rack ? 1 : 0;
            }

            var own = (inRack, !broker.IsActive, Pairs(chosen[0], place));
            if (best < 0 || own.CompareTo(cost) < 0)
            {
                (best, cost) = (place, own);
            }
        }

        return best;
    }
}

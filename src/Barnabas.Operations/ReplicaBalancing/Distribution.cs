namespace Barnabas.Operations.ReplicaBalancing;

/// <summary>The placements on each broker, and the moves that are possible between brokers. Used by one caller.</summary>
internal sealed class Distribution
{
    private readonly Func<Placement, int, int, bool> _isAllowed;
    private readonly List<Placement>[] _placements;
    private readonly long[] _bytes;
    private readonly Dictionary<(int Topic, int Broker), int> _topicCounts = [];

    // The number of placements that can move from one broker to another, for each of the costs -1, 0 and 1.
    private readonly int[,,] _possibleMoves;

    /// <summary>Creates the distribution, and takes ownership of the placements.</summary>
    /// <param name="brokerCount">The number of brokers.</param>
    /// <param name="placements">The placements.</param>
    /// <param name="isAllowed">Returns whether a placement may move from a broker to a broker that does not hold it.</param>
    public Distribution(int brokerCount, IEnumerable<Placement> placements, Func<Placement, int, int, bool> isAllowed)
    {
        _isAllowed = isAllowed;
        _bytes = new long[brokerCount];
        _possibleMoves = new int[brokerCount, brokerCount, 3];
        _placements = [.. Enumerable.Range(0, brokerCount).Select(_ => new List<Placement>())];
        foreach (var placement in placements.Order(Placement.BySize))
        {
            placement.Brokers.ForEach(broker => _placements[broker].Add(placement));
            Count(placement, 1);
        }
    }

    public int BrokerCount => _bytes.Length;

    /// <summary>
    /// Returns the placements on a broker, sorted by <see cref="Placement.BySize"/>. The caller must not change the list.
    /// </summary>
    public List<Placement> GetPlacements(int broker) => _placements[broker];

    public long GetBytes(int broker) => _bytes[broker];

    /// <summary>Returns the number of a topic's placements on a broker.</summary>
    public int GetTopicCount(int topic, int broker) => _topicCounts.GetValueOrDefault((topic, broker));

    public bool CanMove(Placement placement, int from, int to) => !placement.Brokers.Contains(to) && _isAllowed(placement, from, to);

    /// <summary>Returns the lowest cost of a move between two brokers, or null if no placement can move.</summary>
    public int? GetLowestCost(int from, int to)
    {
        if (_possibleMoves[from, to, 0] > 0)
        {
            return -1;
        }

        if (_possibleMoves[from, to, 1] > 0)
        {
            return 0;
        }

        if (_possibleMoves[from, to, 2] > 0)
        {
            return 1;
        }

        return null;
    }

    public void Move(Placement placement, int from, int to)
    {
        Count(placement, -1);
        placement.Brokers[placement.Brokers.IndexOf(from)] = to;
        _placements[from].RemoveAt(_placements[from].BinarySearch(placement, Placement.BySize));
        _placements[to].Insert(~_placements[to].BinarySearch(placement, Placement.BySize), placement);
        Count(placement, 1);
    }

    private void Count(Placement placement, int sign)
    {
        foreach (var from in placement.Brokers)
        {
            _bytes[from] += sign * placement.SizeBytes;
            _topicCounts[(placement.Topic, from)] = GetTopicCount(placement.Topic, from) + sign;
            for (var to = 0; to < BrokerCount; to++)
            {
                if (CanMove(placement, from, to))
                {
                    _possibleMoves[from, to, placement.GetCost(from, to) + 1] += sign;
                }
            }
        }
    }
}

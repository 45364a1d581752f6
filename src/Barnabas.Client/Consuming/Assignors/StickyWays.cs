namespace Barnabas.Client.Consuming.Assignors;

/// <summary>
/// Finds the cheapest paths for shifting one partition of load from a member to each other member. Each edge transfers a partition to
/// another subscriber. It costs 1 if it leaves the previous owner, and -1 if it returns there. Owned by one <see cref="StickyBalance"/>.
/// </summary>
internal sealed class StickyWays
{
    private const int Far = int.MaxValue;

    private readonly int[] _topicOf, _home, _owner;
    private readonly List<int>[] _readers;
    private readonly List<int>[] _partitions;
    private readonly int _members;

    // The graph's nodes are the members, then the topics. Routing through topic nodes avoids an edge between every pair of members.
    private readonly int[] _cost, _before, _handed;
    private readonly bool[] _queued;
    private readonly Queue<int> _queue = new();

    public StickyWays(int[] topicOf, int[] home, int[] owner, List<int>[] readers, int members)
    {
        (_topicOf, _home, _owner, _readers, _members) = (topicOf, home, owner, readers, members);
        _partitions = [.. Enumerable.Range(0, members).Select(_ => new List<int>())];
        _cost = new int[members + readers.Length];
        _before = new int[_cost.Length];
        _handed = new int[_cost.Length];
        _queued = new bool[_cost.Length];
        for (var p = 0; p < owner.Length; p++)
        {
            _partitions[owner[p]].Add(p);
        }
    }

    public bool Reaches(int member) => _cost[member] != Far;

    /// <summary>Returns the net number of partitions that the path takes from their previous owners.</summary>
    public int Cost(int member) => _cost[member];

    /// <summary>
    /// Computes the paths from one member. There are no negative cycles, because only cheapest paths were applied before.
    /// </summary>
    public void Search(int from)
    {
        Array.Fill(_cost, Far);
        _cost[from] = 0;
        _before[from] = -1;
        _queue.Enqueue(from);
        while (_queue.TryDequeue(out var node))
        {
            _queued[node] = false;
            if (node < _members)
            {
                LeaveMember(node);
            }
            else
            {
                foreach (var reader in _readers[node - _members])
                {
                    Reach(reader, node, _cost[node], _handed[node]);
                }
            }
        }
    }

    /// <summary>Returns the transfers of a path, last first. The caller must update the owners.</summary>
    public List<(int Partition, int Member)> WayTo(int member)
    {
        var steps = new List<(int Partition, int Member)>();
        for (var node = member; _before[node] >= 0;)
        {
            steps.Add((_handed[node], node));
            node = _before[node] < _members ? _before[node] : _before[_before[node]];
        }

        foreach (var (partition, to) in steps)
        {
            _partitions[_owner[partition]].Remove(partition);
            _partitions[to].Add(partition);
        }

        return steps;
    }

    private void LeaveMember(int member)
    {
        foreach (var p in _partitions[member])
        {
            var isHome = _home[p] == member;
            Reach(_members + _topicOf[p], member, _cost[member] + (isHome ? 1 : 0), p);
            if (!isHome && _home[p] >= 0)
            {
                Reach(_home[p], member, _cost[member] - 1, p);
            }
        }
    }

    private void Reach(int node, int before, int cost, int handed)
    {
        if (cost >= _cost[node])
        {
            return;
        }

        (_cost[node], _before[node], _handed[node]) = (cost, before, handed);
        if (!_queued[node])
        {
            _queued[node] = true;
            _queue.Enqueue(node);
        }
    }
}

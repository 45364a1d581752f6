namespace Barnabas.Client.Consuming.Assignors;

/// <summary>
/// Finds the cheapest chain of partition transfers from one member to each other member. A transfer costs 1 if it takes a partition from
/// its previous owner, -1 if it returns a partition to its previous owner, and otherwise 0. Owned by one <see cref="StickyBalance"/>.
/// </summary>
internal sealed class StickyPathFinder
{
    private const int Unreachable = int.MaxValue;

    private readonly int[] _topicIndex,
        _previousOwner,
        _owner;
    private readonly List<int>[] _subscribers;
    private readonly List<int>[] _partitions;
    private readonly int _members;

    // The graph's nodes are the members, then the topics. Routing through topic nodes avoids an edge between every pair of members.
    private readonly int[] _cost,
        _predecessor,
        _movedPartition;
    private readonly bool[] _queued;
    private readonly Queue<int> _queue = new();

    public StickyPathFinder(int[] topicIndex, int[] previousOwner, int[] owner, List<int>[] subscribers, int members)
    {
        _topicIndex = topicIndex;
        _previousOwner = previousOwner;
        _owner = owner;
        _subscribers = subscribers;
        _members = members;
        _partitions = [.. Enumerable.Range(0, members).Select(_ => new List<int>())];
        _cost = new int[members + subscribers.Length];
        _predecessor = new int[_cost.Length];
        _movedPartition = new int[_cost.Length];
        _queued = new bool[_cost.Length];
        for (var p = 0; p < owner.Length; p++)
        {
            _partitions[owner[p]].Add(p);
        }
    }

    public bool CanReach(int member) => _cost[member] != Unreachable;

    /// <summary>Returns the net number of partitions that the path takes from their previous owners.</summary>
    public int GetCost(int member) => _cost[member];

    /// <summary>
    /// Computes the paths from one member. There are no negative cycles, because only cheapest paths were applied before.
    /// </summary>
    public void Search(int from)
    {
        Array.Fill(_cost, Unreachable);
        _cost[from] = 0;
        _predecessor[from] = -1;
        _queue.Enqueue(from);
        while (_queue.TryDequeue(out var node))
        {
            _queued[node] = false;
            if (node < _members)
            {
                RelaxMemberEdges(node);
            }
            else
            {
                foreach (var subscriber in _subscribers[node - _members])
                {
                    Relax(subscriber, node, _cost[node], _movedPartition[node]);
                }
            }
        }
    }

    /// <summary>Returns the transfers of a path, last first. The caller must update the owners.</summary>
    public List<(int Partition, int Member)> TakePathTo(int member)
    {
        var steps = new List<(int Partition, int Member)>();
        for (var node = member; _predecessor[node] >= 0; )
        {
            steps.Add((_movedPartition[node], node));
            node = _predecessor[node] < _members ? _predecessor[node] : _predecessor[_predecessor[node]];
        }

        foreach (var (partition, to) in steps)
        {
            _partitions[_owner[partition]].Remove(partition);
            _partitions[to].Add(partition);
        }

        return steps;
    }

    private void RelaxMemberEdges(int member)
    {
        foreach (var p in _partitions[member])
        {
            var isPreviousOwner = _previousOwner[p] == member;
            Relax(_members + _topicIndex[p], member, _cost[member] + (isPreviousOwner ? 1 : 0), p);
            if (!isPreviousOwner && _previousOwner[p] >= 0)
            {
                Relax(_previousOwner[p], member, _cost[member] - 1, p);
            }
        }
    }

    private void Relax(int node, int predecessor, int cost, int movedPartition)
    {
        if (cost >= _cost[node])
        {
            return;
        }

        _cost[node] = cost;
        _predecessor[node] = predecessor;
        _movedPartition[node] = movedPartition;
        if (!_queued[node])
        {
            _queued[node] = true;
            _queue.Enqueue(node);
        }
    }
}

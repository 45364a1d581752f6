namespace Barnabas.Cluster.Groups.Assignors;

/// <summary>
/// Moves partitions along paths between members whose loads differ by at least two, with each member on the path passing on one partition,
/// until no such path exists. Chooses the path that moves the fewest retained partitions. Owned by one assignment.
/// </summary>
internal sealed class BalancePaths(Balance.Member[] members, List<Balance.Topic> topics)
{
    private readonly LinkedList<int> _next = [];
    private readonly int[] _cost = new int[members.Length];
    private readonly (Balance.Member From, Balance.Topic Topic)[] _predecessors = new (Balance.Member, Balance.Topic)[members.Length];
    private readonly int[] _topicCost = new int[topics.Count];
    private readonly bool[] _isClosed = new bool[members.Length];

    /// <summary>Moves partitions along all such paths.</summary>
    public void Level()
    {
        var most = new PriorityQueue<Balance.Member, int>(members.Select(member => (member, -member.Load)));
        while (most.TryDequeue(out var start, out var priority))
        {
            // A member whose load has changed has a newer entry in the queue.
            if (_isClosed[start.Index] || priority != -start.Load)
            {
                continue;
            }

            if (Find(start) is { } end)
            {
                MoveAlongPath(start, end);
                most.Enqueue(start, -start.Load);
                most.Enqueue(end, -end.Load);
            }
            else
            {
                // The members that remain in the queue have at most this load, so they cannot find a path through the visited members
                // either.
                CloseSeen();
            }
        }
    }

    private Balance.Member? Find(Balance.Member start)
    {
        Array.Fill(_cost, int.MaxValue);
        Array.Fill(_topicCost, int.MaxValue);
        _next.Clear();
        _next.AddFirst(start.Index);
        _cost[start.Index] = 0;
        while (_next.First is { } first)
        {
            _next.RemoveFirst();
            var member = members[first.Value];
            if (start.Load - member.Load >= 2)
            {
                return member;
            }

            Expand(member);
        }

        return null;
    }

    private void Expand(Balance.Member member)
    {
        foreach (var topic in member.Topics)
        {
            if (!member.Has(topic))
            {
                continue;
            }

            var step = member.Held[topic].New.Count > 0 ? 0 : 1;
            var cost = _cost[member.Index] + step;
            if (cost >= _topicCost[topic.Index])
            {
                continue;
            }

            _topicCost[topic.Index] = cost;
            foreach (var other in topic.Members)
            {
                if (cost < _cost[other.Index] && !_isClosed[other.Index])
                {
                    _cost[other.Index] = cost;
                    _predecessors[other.Index] = (member, topic);
                    if (step == 0)
                    {
                        _next.AddFirst(other.Index);
                    }
                    else
                    {
                        _next.AddLast(other.Index);
                    }
                }
            }
        }
    }

    private void MoveAlongPath(Balance.Member start, Balance.Member end)
    {
        for (var at = end; at != start; )
        {
            var (from, topic) = _predecessors[at.Index];
            Balance.Move(from, topic, at);
            at = from;
        }
    }

    private void CloseSeen()
    {
        for (var i = 0; i < members.Length; i++)
        {
            _isClosed[i] |= _cost[i] < int.MaxValue;
        }
    }
}

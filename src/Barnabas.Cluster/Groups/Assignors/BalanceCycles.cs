namespace Barnabas.Cluster.Groups.Assignors;

/// <summary>
/// Minimizes the cost of a balanced assignment: first the number of moved partitions, then the number without a replica in the consumer's
/// rack. It cancels negative-cost cycles, in which each member passes one partition to the next, or two members swap load levels. The
/// assignment is optimal when no such cycle remains. Owned by one assignment.
/// </summary>
internal sealed class BalanceCycles
{
    /// <summary>
    /// The maximum number of edge relaxations; that many take a fraction of a second. A rack-aware group of a thousand members can reach
    /// the limit, and then keeps the best assignment found so far.
    /// </summary>
    private const int MaxRelaxations = 5_000_000;

    /// <summary>The cost of moving a partition. A partition without a replica in its consumer's rack costs 1.</summary>
    private const long MoveCost = 1L << 32;

    private const int NoNode = -1;

    private readonly Balance.Member[] _members;
    private readonly List<Balance.Topic> _topics;
    private readonly Func<Balance.Member, Balance.Topic, int, bool> _matches;
    private readonly int[] _memberRacks;
    private readonly Balance.Member[] _rackMembers;
    private readonly Balance.Member[][] _receivers;
    private readonly List<Offer>[] _offers;
    private readonly bool[] _isStale;

    // The graph has one node per member, then one per topic and rack (for the topic's subscribers in that rack), then one per load level.
    private readonly int _firstLoad;
    private readonly long[] _cost;
    private readonly int[] _predecessors;
    private readonly Offer?[] _through;
    private int _relaxations;

    public BalanceCycles(Balance.Member[] members, List<Balance.Topic> topics, Func<Balance.Member, Balance.Topic, int, bool> matches)
    {
        _members = members;
        _topics = topics;
        _matches = matches;
        var racks = members.Select(member => member.Input.RackId).Distinct().ToList();
        _memberRacks = Array.ConvertAll(members, member => racks.IndexOf(member.Input.RackId));
        _rackMembers = [.. racks.Select(rack => Array.Find(members, member => member.Input.RackId == rack)!)];
        _receivers =
        [
            .. topics.SelectMany(topic =>
                racks.Select((_, rack) => topic.Members.Where(member => _memberRacks[member.Index] == rack).ToArray())
            ),
        ];
        _offers = [.. members.Select(_ => new List<Offer>())];
        _isStale = new bool[members.Length];
        Array.Fill(_isStale, true);
        _firstLoad = members.Length + _receivers.Length;
        var nodes = _firstLoad + members.Select(member => member.Load).DefaultIfEmpty().Max() + 1;
        _cost = new long[nodes];
        _predecessors = new int[nodes];
        _through = new Offer?[nodes];
    }

    /// <summary>Cancels cycles until none remains or the work limit is reached.</summary>
    public void Improve()
    {
        while (_relaxations < MaxRelaxations && FindCycles() is { Count: > 0 } cycles)
        {
            foreach (var (offer, to) in cycles)
            {
                Balance.Move(offer.From, offer.Topic, offer.Partition, to);
                _isStale[offer.From.Index] = _isStale[to.Index] = true;
            }
        }
    }

    // Runs Bellman-Ford with every node as a source. A node that is its own ancestor is on a negative cycle.
    private List<(Offer Offer, Balance.Member To)> FindCycles()
    {
        for (var i = 0; i < _members.Length; i++)
        {
            if (_isStale[i])
            {
                _isStale[i] = false;
                RefreshOffers(_members[i]);
            }
        }

        Array.Clear(_cost);
        Array.Fill(_predecessors, NoNode);
        while (_relaxations < MaxRelaxations && RelaxAll())
        {
            if (Trace() is { Count: > 0 } cycles)
            {
                return cycles;
            }
        }

        return [];
    }

    /// <summary>
    /// Recomputes a member's edges: for each topic and rack, the partition that is cheapest to move there, and for each newly assigned
    /// partition, the move back to its previous owner.
    /// </summary>
    private void RefreshOffers(Balance.Member member)
    {
        var offers = _offers[member.Index];
        offers.Clear();
        foreach (var (topic, held) in member.Held)
        {
            for (var rack = 0; rack < _rackMembers.Length; rack++)
            {
                if (_receivers[(topic.Index * _rackMembers.Length) + rack].Length > 0)
                {
                    var to = _members.Length + (topic.Index * _rackMembers.Length) + rack;
                    if (FindCheapest(member, topic, held, to, _rackMembers[rack]) is { } offer)
                    {
                        offers.Add(offer);
                    }
                }
            }

            foreach (var partition in held.New)
            {
                if (topic.Before[partition] is { } before)
                {
                    offers.Add(new Offer(member, topic, partition, before.Index, Cost(member, before, topic, partition) - MoveCost));
                }
            }
        }
    }

    private Offer? FindCheapest(Balance.Member from, Balance.Topic topic, Balance.HeldPartitions held, int to, Balance.Member reader)
    {
        Offer? cheapest = null;
        void Relax(List<int> partitions, long cost)
        {
            foreach (var partition in partitions)
            {
                var total = cost + Cost(from, reader, topic, partition);
                if (cheapest is null || total < cheapest.Cost)
                {
                    cheapest = new Offer(from, topic, partition, to, total);
                }
            }
        }

        Relax(held.New, 0);
        Relax(held.Kept, MoveCost);
        return cheapest;
    }

    private long Cost(Balance.Member from, Balance.Member to, Balance.Topic topic, int partition) =>
        (_matches(from, topic, partition) ? 1 : 0) - (_matches(to, topic, partition) ? 1 : 0);

    private bool RelaxAll()
    {
        var isCheaper = false;
        for (var i = 0; i < _members.Length; i++)
        {
            foreach (var offer in _offers[i])
            {
                isCheaper |= Relax(i, offer.To, offer.Cost, offer);
            }

            isCheaper |= Relax(i, _firstLoad + _members[i].Load, 0, null);
        }

        for (var i = 0; i < _receivers.Length; i++)
        {
            foreach (var to in _receivers[i])
            {
                isCheaper |= Relax(_members.Length + i, to.Index, 0, null);
            }
        }

        // A chain of moves may start at a member that has one more partition than the member at its end, because the two then only swap
        // loads.
        foreach (var member in _members)
        {
            isCheaper |= member.Load > 0 && Relax(_firstLoad + member.Load - 1, member.Index, 0, null);
        }

        return isCheaper;
    }

    private bool Relax(int from, int to, long cost, Offer? offer)
    {
        _relaxations++;
        if (_cost[from] + cost >= _cost[to])
        {
            return false;
        }

        _cost[to] = _cost[from] + cost;
        _predecessors[to] = from;
        _through[to] = offer;
        return true;
    }

    /// <summary>Returns the moves of all current cycles. No member is on two cycles.</summary>
    private List<(Offer Offer, Balance.Member To)> Trace()
    {
        var moves = new List<(Offer, Balance.Member)>();
        var seenBy = new int[_predecessors.Length];
        for (var start = 0; start < _members.Length; start++)
        {
            var node = start;
            while (node != NoNode && seenBy[node] == 0)
            {
                seenBy[node] = start + 1;
                node = _predecessors[node];
            }

            if (node != NoNode && seenBy[node] == start + 1)
            {
                Collect(node, moves);
            }
        }

        return moves;
    }

    private void Collect(int first, List<(Offer Offer, Balance.Member To)> moves)
    {
        var node = first;
        do
        {
            var from = _predecessors[node];
            if (node < _members.Length && from < _firstLoad)
            {
                // The move goes through a topic and rack node, or directly from the offering member.
                moves.Add((from < _members.Length ? _through[node]! : _through[from]!, _members[node]));
            }

            node = from;
        } while (node != first);
    }

    /// <summary>A partition that a member can pass on. Immutable.</summary>
    private sealed record Offer(Balance.Member From, Balance.Topic Topic, int Partition, int To, long Cost);
}

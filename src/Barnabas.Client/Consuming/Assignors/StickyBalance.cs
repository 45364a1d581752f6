namespace Barnabas.Client.Consuming.Assignors;

/// <summary>
/// A sticky assignment in progress. The result is as balanced as the subscriptions allow, and moves the fewest partitions from their
/// previous owners. Owned by one call.
/// </summary>
internal sealed class StickyBalance
{
    // Maps the member indexes of this class to those of the input. The order breaks ties, so it must not depend on which member is the
    // group leader.
    private readonly int[] _order;
    private readonly TopicPartition[] _partitions;
    private readonly int[] _topicIndex,
        _previousOwner,
        _owner;
    private readonly List<int>[] _subscribers;
    private readonly int[] _load;
    private readonly bool _hasUniformSubscriptions;

    public StickyBalance(AssignorInput group)
    {
        _order = group.GetMemberOrder();
        var members = Array.ConvertAll(_order, member => group.Members[member]);
        var subscriptions = Array.ConvertAll(members, member => member.Topics.ToHashSet());
        var names = group
            .Topics.Keys.Where(topic => subscriptions.Any(topics => topics.Contains(topic)))
            .Order(StringComparer.Ordinal)
            .ToArray();
        _subscribers = Array.ConvertAll(names, topic =>
            Enumerable.Range(0, subscriptions.Length).Where(i => subscriptions[i].Contains(topic)).ToList()
        );
        _hasUniformSubscriptions = _subscribers.All(subscribers => subscribers.Count == members.Length);
        _partitions =
        [
            .. names.SelectMany(topic => Enumerable.Range(0, group.Topics[topic].Count).Select(p => new TopicPartition(topic, p))),
        ];
        _topicIndex = Array.ConvertAll(_partitions, topicPartition =>
            Array.BinarySearch(names, topicPartition.Topic, StringComparer.Ordinal)
        );
        _load = new int[members.Length];
        _owner = new int[_partitions.Length];
        Array.Fill(_owner, -1);
        _previousOwner = FindPreviousOwners(members);
    }

    /// <summary>Keeps previous assignments. With identical subscriptions, a member keeps no more than its quota.</summary>
    public void KeepPrevious()
    {
        var (quota, extraSlots) = _hasUniformSubscriptions ? Math.DivRem(_partitions.Length, _load.Length) : (_partitions.Length, 0);
        for (var p = 0; p < _partitions.Length; p++)
        {
            if (_previousOwner[p] < 0 || _load[_previousOwner[p]] > quota || (_load[_previousOwner[p]] == quota && extraSlots == 0))
            {
                continue;
            }

            extraSlots -= _load[_previousOwner[p]] == quota ? 1 : 0;
            Assign(p, _previousOwner[p]);
        }
    }

    /// <summary>
    /// Assigns the remaining partitions to the least loaded members, starting with the partitions that have the fewest subscribers.
    /// </summary>
    public void AssignRemaining()
    {
        foreach (
            var p in Enumerable
                .Range(0, _partitions.Length)
                .Where(p => _owner[p] < 0)
                .OrderBy(p => _subscribers[_topicIndex[p]].Count)
                .ToList()
        )
        {
            Assign(p, _subscribers[_topicIndex[p]].MinBy(member => _load[member]));
        }
    }

    /// <summary>
    /// Moves partitions between members whose counts differ by at least two, through other members if needed, along the path with the
    /// fewest moves. If the counts differ by one, a path is used only if it returns more partitions to their previous owners than it takes
    /// from them.
    /// </summary>
    public void Rebalance()
    {
        if (_hasUniformSubscriptions)
        {
            return;
        }

        var paths = new StickyPathFinder(_topicIndex, _previousOwner, _owner, _subscribers, _load.Length);
        for (var moved = true; moved; )
        {
            moved = false;
            foreach (var from in Enumerable.Range(0, _load.Length).OrderByDescending(member => _load[member]).ToList())
            {
                while (MoveFrom(from, paths))
                {
                    moved = true;
                }
            }
        }
    }

    /// <summary>Returns the sorted partitions of each member, indexed like the group's members.</summary>
    public List<TopicPartition>[] GetResult()
    {
        var assigned = Array.ConvertAll(_load, _ => new List<TopicPartition>());
        for (var p = 0; p < _partitions.Length; p++)
        {
            assigned[_order[_owner[p]]].Add(_partitions[p]);
        }

        return assigned;
    }

    private bool MoveFrom(int from, StickyPathFinder paths)
    {
        paths.Search(from);
        var to = -1;
        for (var member = 0; member < _load.Length; member++)
        {
            var gain = _load[from] - _load[member];
            if (
                paths.CanReach(member)
                && (gain >= 2 || (gain == 1 && paths.GetCost(member) < 0))
                && (to < 0 || (_load[member], paths.GetCost(member)).CompareTo((_load[to], paths.GetCost(to))) < 0)
            )
            {
                to = member;
            }
        }

        if (to < 0)
        {
            return false;
        }

        foreach (var (partition, member) in paths.TakePathTo(to))
        {
            _load[_owner[partition]]--;
            Assign(partition, member);
        }

        return true;
    }

    private void Assign(int partition, int member)
    {
        _owner[partition] = member;
        _load[member]++;
    }

    /// <summary>
    /// Returns the previous owner of each partition, or -1 if there is none or that member no longer subscribes to the topic. The claim
    /// with the highest generation wins, and a tie voids both claims.
    /// </summary>
    private int[] FindPreviousOwners(GroupMember[] members)
    {
        var previousOwner = new int[_partitions.Length];
        var newest = new int[_partitions.Length];
        Array.Fill(previousOwner, -1);
        Array.Fill(newest, int.MinValue);
        for (var member = 0; member < members.Length; member++)
        {
            var generation = members[member].Generation;
            foreach (var topicPartition in members[member].Owned.Distinct())
            {
                var p = Array.BinarySearch(_partitions, topicPartition);
                if (p >= 0 && generation >= newest[p])
                {
                    previousOwner[p] = generation > newest[p] && _subscribers[_topicIndex[p]].Contains(member) ? member : -1;
                    newest[p] = generation;
                }
            }
        }

        return previousOwner;
    }
}

namespace Barnabas.Client.Consuming.Assignors;

/// <summary>
/// A sticky assignment in progress. The result is as balanced as the subscriptions allow, and moves the fewest partitions from their
/// previous owners. Owned by one call.
/// </summary>
internal sealed class StickyBalance
{
    // Members are indexed in this order. It breaks ties, so it must not depend on which member is the leader.
    private readonly int[] _order;
    private readonly TopicPartition[] _partitions;
    private readonly int[] _topicOf, _home, _owner;
    private readonly List<int>[] _readers;
    private readonly int[] _load;
    private readonly bool _allReadTheSame;

    public StickyBalance(GroupPicture group)
    {
        _order = group.Order();
        var members = Array.ConvertAll(_order, member => group.Members[member]);
        var reads = Array.ConvertAll(members, member => member.Topics.ToHashSet());
        var names = group.Topics.Keys.Where(topic => reads.Any(topics => topics.Contains(topic))).Order(StringComparer.Ordinal).ToArray();
        _readers = Array.ConvertAll(names, topic => Enumerable.Range(0, reads.Length).Where(i => reads[i].Contains(topic)).ToList());
        _allReadTheSame = _readers.All(readers => readers.Count == members.Length);
        _partitions = [.. names.SelectMany(topic => Enumerable.Range(0, group.Topics[topic].Count).Select(p => new TopicPartition(topic, p)))];
        _topicOf = Array.ConvertAll(_partitions, at => Array.BinarySearch(names, at.Topic, StringComparer.Ordinal));
        _load = new int[members.Length];
        _owner = new int[_partitions.Length];
        Array.Fill(_owner, -1);
        _home = FindHomes(members);
    }

    /// <summary>Keeps previous assignments. With identical subscriptions, a member keeps no more than its quota.</summary>
    public void Keep()
    {
        var (share, larger) = _allReadTheSame ? Math.DivRem(_partitions.Length, _load.Length) : (_partitions.Length, 0);
        for (var p = 0; p < _partitions.Length; p++)
        {
            if (_home[p] < 0 || _load[_home[p]] > share || (_load[_home[p]] == share && larger == 0))
            {
                continue;
            }

            larger -= _load[_home[p]] == share ? 1 : 0;
            Give(p, _home[p]);
        }
    }

    /// <summary>
    /// Assigns the remaining partitions to the least loaded members, starting with the partitions that have the fewest subscribers.
    /// </summary>
    public void ShareOut()
    {
        foreach (var p in Enumerable.Range(0, _partitions.Length).Where(p => _owner[p] < 0).OrderBy(p => _readers[_topicOf[p]].Count).ToList())
        {
            Give(p, _readers[_topicOf[p]].MinBy(member => _load[member]));
        }
    }

    /// <summary>
    /// Shifts load between members that differ by at least two partitions, through other members if needed, along the path with the fewest
    /// moves. For a difference of one, it shifts only if that returns more partitions to their previous owners than it takes away.
    /// </summary>
    public void Level()
    {
        if (_allReadTheSame)
        {
            return;
        }

        var ways = new StickyWays(_topicOf, _home, _owner, _readers, _load.Length);
        for (var moved = true; moved;)
        {
            moved = false;
            foreach (var from in Enumerable.Range(0, _load.Length).OrderByDescending(member => _load[member]).ToList())
            {
                while (MoveFrom(from, ways))
                {
                    moved = true;
                }
            }
        }
    }

    /// <summary>Returns the sorted partitions of each member, indexed like the group's members.</summary>
    public List<TopicPartition>[] Result()
    {
        var assigned = Array.ConvertAll(_load, _ => new List<TopicPartition>());
        for (var p = 0; p < _partitions.Length; p++)
        {
            assigned[_order[_owner[p]]].Add(_partitions[p]);
        }

        return assigned;
    }

    private bool MoveFrom(int from, StickyWays ways)
    {
        ways.Search(from);
        var to = -1;
        for (var member = 0; member < _load.Length; member++)
        {
            var gain = _load[from] - _load[member];
            if (ways.Reaches(member) && (gain >= 2 || (gain == 1 && ways.Cost(member) < 0))
                && (to < 0 || (_load[member], ways.Cost(member)).CompareTo((_load[to], ways.Cost(to))) < 0))
            {
                to = member;
            }
        }

        if (to < 0)
        {
            return false;
        }

        foreach (var (partition, member) in ways.WayTo(to))
        {
            _load[_owner[partition]]--;
            Give(partition, member);
        }

        return true;
    }

    private void Give(int partition, int member)
    {
        _owner[partition] = member;
        _load[member]++;
    }

    /// <summary>
    /// Returns the previous owner of each partition if it is still subscribed, or -1. The claim with the highest generation wins, and a tie
    /// voids both claims.
    /// </summary>
    private int[] FindHomes(GroupMember[] members)
    {
        var home = new int[_partitions.Length];
        var newest = new int[_partitions.Length];
        Array.Fill(home, -1);
        Array.Fill(newest, int.MinValue);
        for (var member = 0; member < members.Length; member++)
        {
            var generation = members[member].Generation;
            foreach (var at in members[member].Owned.Distinct())
            {
                var p = Array.BinarySearch(_partitions, at);
                if (p >= 0 && generation >= newest[p])
                {
                    home[p] = generation > newest[p] && _readers[_topicOf[p]].Contains(member) ? member : -1;
                    newest[p] = generation;
                }
            }
        }

        return home;
    }
}

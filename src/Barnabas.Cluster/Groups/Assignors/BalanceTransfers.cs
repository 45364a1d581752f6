namespace Barnabas.Cluster.Groups.Assignors;

/// <summary>
/// Lets the least loaded member take partitions from the most loaded owner of its topics, while that improves the balance. This step
/// performs nearly all necessary moves, and moves each partition only once. Owned by one assignment.
/// </summary>
internal sealed class BalanceTransfers
{
    private readonly PriorityQueue<Balance.Member, (int Load, int Index)> _least;
    private readonly PriorityQueue<Balance.Member, (int Load, int Index)>[] _most;

    public BalanceTransfers(Balance.Member[] members, List<Balance.Topic> topics)
    {
        _least = new(members.Select(member => (member, (member.Load, member.Index))));
        _most =
        [
            .. topics.Select(topic => new PriorityQueue<Balance.Member, (int Load, int Index)>(
                topic.Members.Where(member => member.Has(topic)).Select(member => (member, (-member.Load, member.Index)))
            )),
        ];
    }

    /// <summary>Moves partitions until no move between two members improves the balance.</summary>
    public void Level()
    {
        while (_least.TryDequeue(out var member, out var priority))
        {
            // Requeue the member if its load has changed or it takes a partition. Otherwise, it is finished.
            if (priority.Load == member.Load && !TryTake(member))
            {
                continue;
            }

            _least.Enqueue(member, (member.Load, member.Index));
        }
    }

    private bool TryTake(Balance.Member member)
    {
        (Balance.Member From, Balance.Topic Topic)? most = null;
        foreach (var topic in member.Topics)
        {
            if (
                FindMostLoaded(topic) is { } owner
                && owner.Load >= member.Load + 2
                && (most is not { } best || owner.Load > best.From.Load)
            )
            {
                most = (owner, topic);
            }
        }

        if (most is not var (from, sourceTopic))
        {
            return false;
        }

        Balance.Move(from, sourceTopic, member);
        _most[sourceTopic.Index].Enqueue(member, (-member.Load, member.Index));
        return true;
    }

    /// <summary>Returns the most loaded owner of the topic's partitions, refreshing stale queue entries on the way.</summary>
    private Balance.Member? FindMostLoaded(Balance.Topic topic)
    {
        var queue = _most[topic.Index];
        while (queue.TryPeek(out var member, out var priority))
        {
            if (member.Has(topic) && priority.Load == -member.Load)
            {
                return member;
            }

            queue.Dequeue();
            if (member.Has(topic))
            {
                queue.Enqueue(member, (-member.Load, member.Index));
            }
        }

        return null;
    }
}

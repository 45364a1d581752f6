using System.Collections.Immutable;
using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Assignors;

/// <summary>
/// Computes a uniform assignment. Members keep their partitions, and unassigned partitions go to the least loaded members, which then take
/// partitions from the most loaded members. Next, partitions move along paths between members whose loads differ by at least two, until the
/// balance is optimal. Finally, members exchange partitions to reduce movement and improve rack locality. Owned by one call.
/// </summary>
internal sealed class Balance
{
    private readonly AssignmentInput _input;
    private readonly List<Topic> _topics = [];
    private readonly Member[] _members;

    public Balance(AssignmentInput input)
    {
        _input = input;
        _members = [.. input.Members.Select((member, i) => new Member(i, member))];
        var byId = new Dictionary<Uuid, Topic>();
        foreach (var member in _members)
        {
            foreach (var id in member.Input.Topics)
            {
                if (!byId.TryGetValue(id, out var topic))
                {
                    byId[id] = topic = new Topic(_topics.Count, id, input.PartitionCount(id));
                    _topics.Add(topic);
                }

                topic.Members.Add(member);
                member.Topics.Add(topic);
            }
        }
    }

    /// <summary>Lets members keep their partitions of topics that they still subscribe to.</summary>
    public void KeepExisting()
    {
        foreach (var member in _members)
        {
            foreach (var topic in member.Topics)
            {
                var first = member.Input.Current.BinarySearch(new TopicIdPartition(topic.Id, 0));
                var previous = member.Input.Current;
                for (var i = first < 0 ? ~first : first; i < previous.Length && previous[i].TopicId == topic.Id; i++)
                {
                    var partition = previous[i].Partition;
                    if (partition >= 0 && partition < topic.Owners.Length && topic.Owners[partition] is null)
                    {
                        topic.Owners[partition] = topic.Before[partition] = member;
                        member.Add(topic, partition, isNew: false);
                    }
                }
            }
        }
    }

    /// <summary>Gives each unassigned partition to the least loaded member, preferring a rack that has a replica.</summary>
    public void AssignUnowned()
    {
        // Start with the topics that have the fewest subscribers, so that the other topics can even out the load.
        foreach (var topic in _topics.OrderBy(topic => topic.Members.Count).ThenBy(topic => topic.Id))
        {
            var least = topic
                .Members.GroupBy(member => member.Input.RackId)
                .Select(rack => new PriorityQueue<Member, (int Load, int Index)>(rack.Select(m => (m, (m.Load, m.Index)))))
                .ToList();
            for (var partition = 0; partition < topic.Owners.Length; partition++)
            {
                if (topic.Owners[partition] is null)
                {
                    AssignToLeastLoaded(topic, partition, least);
                }
            }
        }
    }

    /// <summary>Moves partitions while that improves the balance.</summary>
    public void Level()
    {
        new BalanceTransfers(_members, _topics).Level();
        new BalancePaths(_members, _topics).Level();
    }

    /// <summary>Exchanges partitions without changing the balance, first to minimize movement and then to maximize rack locality.</summary>
    public void MinimizeCost() => new BalanceCycles(_members, _topics, IsRackLocal).Improve();

    /// <summary>Returns each member's sorted partitions.</summary>
    public ImmutableArray<TopicIdPartition>[] Result() => Array.ConvertAll(_members, member =>
        {
            var list = ImmutableArray.CreateBuilder<TopicIdPartition>(member.Load);
            foreach (var (topic, held) in member.Held)
            {
                list.AddRange(held.Kept.Concat(held.New).Select(partition => new TopicIdPartition(topic.Id, partition)));
            }

            list.Sort();
            return list.ToImmutable();
        });

    /// <summary>Moves one partition of a topic between members, preferring a newly assigned partition to a retained partition.</summary>
    internal static void Move(Member from, Topic topic, Member to)
    {
        var held = from.Held[topic];
        Move(from, topic, held.New.Count > 0 ? held.New[^1] : held.Kept[^1], to);
    }

    /// <summary>Moves a specific partition.</summary>
    internal static void Move(Member from, Topic topic, int partition, Member to)
    {
        from.Remove(topic, partition);
        topic.Owners[partition] = to;
        to.Add(topic, partition, isNew: topic.Before[partition] != to);
    }

    private void AssignToLeastLoaded(Topic topic, int partition, List<PriorityQueue<Member, (int Load, int Index)>> racks)
    {
        var least = racks.MinBy(rack =>
        {
            var first = rack.Peek();
            return (first.Load, IsRackLocal(first, topic, partition) ? 0 : 1, first.Index);
        })!;
        var member = least.Dequeue();
        topic.Owners[partition] = member;
        member.Add(topic, partition, isNew: topic.Before[partition] != member);
        least.Enqueue(member, (member.Load, member.Index));
    }

    private bool IsRackLocal(Member member, Topic topic, int partition) =>
        member.Input.RackId is { } rack && _input.HasReplicaIn(new TopicIdPartition(topic.Id, partition), rack);

    /// <summary>A topic and the current owners of its partitions.</summary>
    internal sealed class Topic(int index, Uuid id, int partitions)
    {
        public int Index { get; } = index;

        public Uuid Id { get; } = id;

        public Member?[] Owners { get; } = new Member?[partitions];

        /// <summary>The previous owner of each partition, if that member may still own it.</summary>
        public Member?[] Before { get; } = new Member?[partitions];

        public List<Member> Members { get; } = [];
    }

    /// <summary>A member's partitions of one topic: retained and newly assigned.</summary>
    internal sealed class HeldPartitions
    {
        public List<int> Kept { get; } = [];

        public List<int> New { get; } = [];
    }

    /// <summary>A member and its current partitions.</summary>
    internal sealed class Member(int index, AssignedMember input)
    {
        public int Index { get; } = index;

        public AssignedMember Input { get; } = input;

        public List<Topic> Topics { get; } = [];

        public Dictionary<Topic, HeldPartitions> Held { get; } = [];

        public int Load { get; set; }

        public bool Has(Topic topic) => Held.TryGetValue(topic, out var held) && held.Kept.Count + held.New.Count > 0;

        public void Add(Topic topic, int partition, bool isNew)
        {
            if (!Held.TryGetValue(topic, out var held))
            {
                Held[topic] = held = new HeldPartitions();
            }

            (isNew ? held.New : held.Kept).Add(partition);
            Load++;
        }

        public void Remove(Topic topic, int partition)
        {
            var held = Held[topic];
            if (!held.New.Remove(partition))
            {
                held.Kept.Remove(partition);
            }

            Load--;
        }
    }
}

namespace Barnabas.Client.Consuming.Assignors;

/// <summary>
/// Splits each topic into one range per subscriber; the first ranges take the remainder. Co-partitioned topics therefore share their
/// consumers. If racks differ, members first receive partitions with a replica in their rack, up to their quota. Stateless.
/// </summary>
internal sealed class RangeAssignor : Assignor
{
    public override string Name => "range";

    public override List<TopicPartition>[] Assign(AssignorInput group)
    {
        var topics = CreateTopics(group);
        var coPartitioned = topics.GroupBy(topic => (topic.Racks.Count, string.Join(',', topic.Members)));
        foreach (var topicGroup in coPartitioned.Where(each => each.Any(topic => topic.RacksMatter)))
        {
            AssignRackLocal([.. topicGroup]);
        }

        var assigned = group.Members.Select(_ => new List<TopicPartition>()).ToArray();
        foreach (var topic in topics)
        {
            topic.FillRanges();
            for (var partition = 0; partition < topic.Owners.Length; partition++)
            {
                assigned[topic.Owners[partition]].Add(new TopicPartition(topic.Name, partition));
            }
        }

        return assigned;
    }

    private static List<RangeTopic> CreateTopics(AssignorInput group)
    {
        var members = new SortedDictionary<string, List<int>>(StringComparer.Ordinal);
        foreach (var member in group.GetMemberOrder())
        {
            foreach (var topic in group.Members[member].Topics.Distinct().Where(group.Topics.ContainsKey))
            {
                if (!members.TryGetValue(topic, out var subscribers))
                {
                    members[topic] = subscribers = [];
                }

                subscribers.Add(member);
            }
        }

        return [.. members.Select(topic => new RangeTopic(
            topic.Key, group.Topics[topic.Key], topic.Value, [.. topic.Value.Select(member => group.Members[member].Rack)]))];
    }

    /// <summary>
    /// Assigns partitions to members in a rack that has a replica. Topics with the same partition count and subscribers are assigned
    /// together: a member receives a partition number only if that partition is rack-local in every topic.
    /// </summary>
    private static void AssignRackLocal(List<RangeTopic> topics)
    {
        var (partitions, subscribers) = (topics[0].Owners.Length, topics[0].Members.Count);
        for (var i = 0; i < partitions * subscribers; i++)
        {
            var (partition, subscriber) = topics.Count == 1 ? (i % partitions, i / partitions) : (i / subscribers, i % subscribers);
            if (topics.TrueForAll(topic => topic.IsRackLocalCandidate(partition, subscriber)))
            {
                topics.ForEach(topic => topic.Assign(partition, subscriber));
            }
        }
    }
}

namespace Barnabas.Client.Consuming.Assignors;

/// <summary>Assigns the partitions of all topics in turn, skipping members that are not subscribed to the topic. Stateless.</summary>
internal sealed class RoundRobinAssignor : Assignor
{
    public override string Name => "roundrobin";

    public override List<TopicPartition>[] Assign(AssignorInput group)
    {
        var order = group.GetMemberOrder();
        var subscriptions = Array.ConvertAll(order, member => group.Members[member].Topics.ToHashSet());
        var assigned = Array.ConvertAll(order, _ => new List<TopicPartition>());
        var next = 0;
        foreach (var (topic, partitions) in group.Topics.OrderBy(topic => topic.Key, StringComparer.Ordinal))
        {
            if (!subscriptions.Any(topics => topics.Contains(topic)))
            {
                continue;
            }

            for (var partition = 0; partition < partitions.Count; partition++)
            {
                for (; !subscriptions[next].Contains(topic); next = (next + 1) % order.Length) { }

                assigned[order[next]].Add(new TopicPartition(topic, partition));
                next = (next + 1) % order.Length;
            }
        }

        return assigned;
    }
}

using ReplicaRacks = System.Collections.Generic.IReadOnlyList<System.Collections.Generic.IReadOnlyCollection<string>>;

namespace Barnabas.Client.Consuming.Assignors;

/// <summary>
/// Splits each topic into one range per subscriber; the first ranges take the remainder. Co-partitioned topics therefore share their
/// consumers. If racks matter, members first take partitions with a replica in their rack, as far as balance allows. Stateless.
/// </summary>
internal sealed class RangeAssignor : Assignor
{
    public override string Name => "range";

    public override List<TopicPartition>[] Assign(AssignorInput group)
    {
        List<TopicPartition>[] assignment = [.. group.Members.Select(_ => new List<TopicPartition>())];
        var subscribers = group
            .GetMemberOrder()
            .SelectMany(member => group.Members[member].Topics.Distinct().Select(topic => (Topic: topic, Member: member)))
            .Where(subscription => group.Topics.ContainsKey(subscription.Topic))
            .ToLookup(subscription => subscription.Topic, subscription => subscription.Member);

        // Co-partitioned topics share one decision about each partition number.
        foreach (var topics in subscribers.GroupBy(topic => (group.Topics[topic.Key].Count, string.Join(',', topic))))
        {
            int[] members = [.. topics.First()];
            var owners = ChooseOwners(
                [.. members.Select(member => group.Members[member].Rack)],
                [.. topics.Select(topic => group.Topics[topic.Key])]
            );
            foreach (var topic in topics)
            {
                for (var partition = 0; partition < owners.Length; partition++)
                {
                    assignment[members[owners[partition]]].Add(new TopicPartition(topic.Key, partition));
                }
            }
        }

        Array.ForEach(assignment, partitions => partitions.Sort());
        return assignment;
    }

    // Returns an index into the member racks for each partition number.
    private static int[] ChooseOwners(string?[] memberRacks, ReplicaRacks[] topics)
    {
        var members = memberRacks.Length;
        var partitions = topics[0].Count;
        var owners = new BalancedOwners(members, partitions);
        HashSet<string> racks = [.. memberRacks.OfType<string>()];
        if (racks.Count > 0 && Array.Exists(topics, topic => topic.Any(racks.Overlaps) && HasDifferentRacks(topic)))
        {
            HashSet<string>[] localRacks = [.. Enumerable.Range(0, partitions).Select(partition => GetCommonRacks(topics, partition))];
            for (var rank = 0L; rank < (long)members * partitions; rank++)
            {
                // These two orders give the Java client's result, so the assignment does not depend on which client leads the group.
                var (member, partition) = topics.Length == 1 ? (rank / partitions, rank % partitions) : (rank % members, rank / members);
                if (memberRacks[member] is not { } rack || localRacks[partition].Contains(rack))
                {
                    owners.Offer((int)member, (int)partition);
                }
            }
        }

        return owners.Complete();
    }

    private static bool HasDifferentRacks(ReplicaRacks topic) => !topic.All(topic[0].ToHashSet().SetEquals);

    private static HashSet<string> GetCommonRacks(ReplicaRacks[] topics, int partition) =>
        [.. topics[0][partition].Where(rack => Array.TrueForAll(topics, topic => topic[partition].Contains(rack)))];
}

using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups;

using HeartbeatTopic = ConsumerGroupHeartbeatRequest.TopicPartitionsData;
using HeldTopic = ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions;
using TargetTopic = ConsumerGroupTargetAssignmentMemberValue.TopicPartition;

/// <summary>Partition sets as sorted arrays, and their conversion to and from records and messages. Stateless.</summary>
internal static class PartitionLists
{
    /// <summary>Converts the partitions that a member reports as owned.</summary>
    public static ImmutableArray<TopicIdPartition> From(List<HeartbeatTopic> topics) =>
        From(topics, topic => (topic.TopicId, topic.Partitions));

    /// <summary>Converts a target assignment record.</summary>
    public static ImmutableArray<TopicIdPartition> From(List<TargetTopic> topics) =>
        From(topics, topic => (topic.TopicId, topic.Partitions));

    /// <summary>Converts a list of topics with partition indexes.</summary>
    public static ImmutableArray<TopicIdPartition> From<TTopic>(List<TTopic> topics, Func<TTopic, (Uuid Id, List<int> Partitions)> read)
    {
        var list = ImmutableArray.CreateBuilder<TopicIdPartition>();
        foreach (var (id, partitions) in topics.Select(read))
        {
            foreach (var partition in partitions)
            {
                list.Add(new TopicIdPartition(id, partition));
            }
        }

        list.Sort();
        return list.ToImmutable();
    }

    /// <summary>
    /// Converts a current assignment record. Partitions without an assignment epoch, from older brokers, get the member epoch.
    /// </summary>
    public static ImmutableArray<HeldPartition> From(List<HeldTopic> topics, int memberEpoch)
    {
        var list = ImmutableArray.CreateBuilder<HeldPartition>();
        foreach (var topic in topics)
        {
            for (var i = 0; i < topic.Partitions.Count; i++)
            {
                var epoch = topic.AssignmentEpochs is { } epochs && i < epochs.Count ? epochs[i] : memberEpoch;
                list.Add(new HeldPartition(new TopicIdPartition(topic.TopicId, topic.Partitions[i]), epoch));
            }
        }

        list.Sort((a, b) => a.Partition.CompareTo(b.Partition));
        return list.ToImmutable();
    }

    /// <summary>Converts a target assignment to its record form.</summary>
    public static List<TargetTopic> ToTarget(ImmutableArray<TopicIdPartition> partitions) =>
        ByTopic(partitions, (id, list) => new TargetTopic { TopicId = id, Partitions = list });

    /// <summary>Converts a member's partitions to their record form.</summary>
    public static List<HeldTopic> ToHeld(ImmutableArray<HeldPartition> partitions)
    {
        var topics = ByTopic(partitions, held => held.Partition, (id, list) => new HeldTopic { TopicId = id, Partitions = list });
        var next = 0;
        foreach (var topic in topics)
        {
            topic.AssignmentEpochs = topic.Partitions.ConvertAll(_ => partitions[next++].Epoch);
        }

        return topics;
    }

    /// <summary>Groups sorted partitions by topic.</summary>
    public static List<TTopic> ByTopic<TTopic>(ImmutableArray<TopicIdPartition> partitions, Func<Uuid, List<int>, TTopic> topic) =>
        ByTopic(partitions, partition => partition, topic);

    /// <summary>Groups sorted items by the topic of their partition.</summary>
    public static List<TTopic> ByTopic<TPartition, TTopic>(
        ImmutableArray<TPartition> partitions,
        Func<TPartition, TopicIdPartition> getPartition,
        Func<Uuid, List<int>, TTopic> topic
    )
    {
        var topics = new List<TTopic>();
        List<int>? numbers = null;
        var last = Uuid.Zero;
        foreach (var partition in partitions)
        {
            var (id, number) = getPartition(partition);
            if (numbers is null || id != last)
            {
                numbers = [];
                last = id;
                topics.Add(topic(id, numbers));
            }

            numbers.Add(number);
        }

        return topics;
    }

    /// <summary>Whether the sorted array contains the partition.</summary>
    public static bool ContainsPartition(this ImmutableArray<TopicIdPartition> partitions, TopicIdPartition partition) =>
        partitions.BinarySearch(partition) >= 0;

    /// <summary>Returns the partition with its assignment epoch, or null.</summary>
    public static HeldPartition? Find(this ImmutableArray<HeldPartition> partitions, TopicIdPartition partition)
    {
        var low = 0;
        var high = partitions.Length - 1;
        while (low <= high)
        {
            var middle = (low + high) / 2;
            var order = partitions[middle].Partition.CompareTo(partition);
            if (order == 0)
            {
                return partitions[middle];
            }

            (low, high) = order < 0 ? (middle + 1, high) : (low, middle - 1);
        }

        return null;
    }

    /// <summary>Whether both arrays have the same partitions, ignoring epochs.</summary>
    public static bool SamePartitions(ImmutableArray<HeldPartition> first, ImmutableArray<HeldPartition> other)
    {
        if (first.Length != other.Length)
        {
            return false;
        }

        for (var i = 0; i < first.Length; i++)
        {
            if (first[i].Partition != other[i].Partition)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Whether the first array is a subset of the second.</summary>
    public static bool IsSubset(ImmutableArray<TopicIdPartition> subset, ImmutableArray<HeldPartition> all)
    {
        foreach (var partition in subset)
        {
            if (all.Find(partition) is null)
            {
                return false;
            }
        }

        return true;
    }
}

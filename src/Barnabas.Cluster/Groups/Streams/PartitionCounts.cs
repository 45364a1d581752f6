using System.Numerics;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using Subtopology = StreamsGroupTopologyValue.Subtopology;

/// <summary>
/// Derives the partition counts of a topology's repartition topics from its source topics, which must exist. The results equal Kafka's,
/// because both must accept the topics that the other created. Owned by one decision.
/// </summary>
internal sealed class PartitionCounts(StreamsTopology topology, MetadataImage image)
{
    private readonly List<Subtopology> _subtopologies = InKafkaOrder(topology.Value.Subtopologies);
    private readonly Dictionary<string, int> _decided = [];
    private readonly SortedSet<string> _fixed = new(StringComparer.Ordinal);

    /// <summary>Returns the number of partitions that a repartition topic must have.</summary>
    public int GetDecided(string topic) => _decided[topic];

    /// <summary>Returns the greatest partition count among a subtopology's inputs.</summary>
    public int CountTasks(Subtopology subtopology) => StreamsTopology.GetInputs(subtopology).Max(GetCount);

    /// <summary>
    /// Gives each repartition topic without a fixed count the greatest known count among the inputs of its writer. Returns an error message
    /// if a topic remains undecided.
    /// </summary>
    public string? DecideRepartitionTopics()
    {
        var repartitionTopics = _subtopologies.SelectMany(each => each.RepartitionSourceTopics).ToList();
        foreach (var topic in repartitionTopics.Where(topic => topic.Partitions != 0))
        {
            _decided[topic.Name] = topic.Partitions;
            _fixed.Add(topic.Name);
        }

        var writers = _subtopologies.FindAll(each => !each.RepartitionSinkTopics.TrueForAll(_decided.ContainsKey));
        while (writers.Count > 0)
        {
            if (writers.RemoveAll(TryDecideOutputs) == 0)
            {
                return "The partition counts of the repartition topics cannot be derived, because they depend on each other.";
            }
        }

        return repartitionTopics.Find(topic => !_decided.ContainsKey(topic.Name)) is { } unwritten
            ? $"The repartition topic {unwritten.Name} has no partition count, and no subtopology writes to it."
            : null;
    }

    /// <summary>Aligns the repartition topics of each copartition group. Returns a message if the counts cannot agree.</summary>
    public string? EnforceCopartitioning()
    {
        foreach (var subtopology in _subtopologies)
        {
            foreach (var group in subtopology.CopartitionGroups)
            {
                var sources = group.SourceTopics.ConvertAll(index => subtopology.SourceTopics[index]);
                var repartitions = group.RepartitionSourceTopics.ConvertAll(index => subtopology.RepartitionSourceTopics[index].Name);
                if (Align(sources, repartitions) is { } mismatch)
                {
                    return mismatch;
                }
            }
        }

        return null;
    }

    // A result can depend on the order of the subtopologies. Kafka visits them in the bucket order of a Java HashMap.
    private static List<Subtopology> InKafkaOrder(List<Subtopology> subtopologies)
    {
        var buckets = Math.Max(16, BitOperations.RoundUpToPowerOf2((uint)((subtopologies.Count * 4) + 2) / 3));
        return [.. subtopologies.OrderBy(each => Spread((uint)CoordinatorPartition.GetJavaHash(each.SubtopologyId)) % buckets)];

        static uint Spread(uint hash) => hash ^ (hash >> 16);
    }

    private int GetCount(string topic) => image.Topics.Find(topic)?.Partitions.Length ?? _decided[topic];

    private bool TryDecideOutputs(Subtopology writer)
    {
        var count = writer.SourceTopics.Select(GetCount)
            .Concat(writer.RepartitionSourceTopics.Select(topic => _decided.GetValueOrDefault(topic.Name))).Max();
        if (count > 0)
        {
            writer.RepartitionSinkTopics.ForEach(topic => _decided.TryAdd(topic, count));
        }

        return writer.RepartitionSinkTopics.TrueForAll(_decided.ContainsKey);
    }

    private string? Align(List<string> sources, List<string> repartitions)
    {
        if (sources.Count + repartitions.Count == 0)
        {
            return null;
        }

        // Without a source topic, Kafka takes the count from the fixed repartition topics of the whole topology.
        var leading = (sources.Count > 0 ? sources : (IEnumerable<string>)_fixed).Select(GetCount).Distinct().ToList();
        if (leading.Count > 1)
        {
            var named = (sources.Count > 0 ? sources : repartitions).Distinct().Order(StringComparer.Ordinal);
            return "Copartitioned topics must have equal partition counts, but "
                + $"{string.Join(", ", named.Select(topic => $"{topic} has {GetCount(topic)}"))}.";
        }

        var count = leading.Count == 1 ? leading[0] : repartitions.Max(GetCount);
        if (repartitions.Find(topic => _fixed.Contains(topic) && GetCount(topic) != count) is { } different)
        {
            return $"The repartition topic {different} has {GetCount(different)} partitions, but its copartitioned topics have {count}.";
        }

        foreach (var topic in repartitions.Where(topic => !_fixed.Contains(topic)))
        {
            _decided[topic] = count;
        }

        return null;
    }
}

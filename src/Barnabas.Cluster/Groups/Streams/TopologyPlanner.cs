using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using InternalTopic = StreamsGroupTopologyValue.TopicInfo;
using Subtopology = StreamsGroupTopologyValue.Subtopology;

/// <summary>
/// Derives the partition counts that a topology needs, and compares them with the cluster's topics. The counts equal Kafka's, because each
/// program must accept the topics that the other created. Owned by one call.
/// </summary>
internal sealed class TopologyPlanner
{
    // The records of a larger assignment would not fit in a batch.
    private const int MaxTasks = 100_000;

    private readonly List<Subtopology> _ranked;
    private readonly List<InternalTopic> _repartitions;
    private readonly Dictionary<string, int> _existing;
    private readonly Dictionary<string, int> _needed = [];

    private TopologyPlanner(StreamsTopology topology, List<TopicImage> existing)
    {
        _ranked = SubtopologyOrder.InKafkaOrder(topology.Value.Subtopologies);
        _repartitions = [.. _ranked.SelectMany(each => each.RepartitionSourceTopics)];
        _existing = existing.ToDictionary(topic => topic.Name, topic => topic.Partitions.Length);
    }

    public static TopologyPlan Plan(StreamsTopology topology, MetadataImage image)
    {
        var existing = topology.RequiredTopics.Select(name => image.Topics.Find(name)).OfType<TopicImage>().ToList();
        var plan = TopologyChecks.ValidateStructure(topology) is { } problem
            ? Invalid(problem)
            : new TopologyPlanner(topology, existing).Run();
        return plan with { TopicsHash = TopicHash.HashGroup(existing, image) };
    }

    private static TopologyPlan Invalid(string message) => new() { Error = new GroupError(ErrorCode.StreamsInvalidTopology, message) };

    private static TopologyPlan NotReady(StreamsStatusCode code, string detail) => new() { Status = new StreamsStatus(code, detail) };

    private static TopologyPlan Mismatch(string detail) => NotReady(StreamsStatusCode.IncorrectlyPartitionedTopics, detail);

    // A step returns null if it finds no obstacle.
    private TopologyPlan Run() => SeedCounts() ?? PropagateCounts() ?? AlignCopartitions() ?? CountTasks();

    private int GetCount(string topic) => _existing.TryGetValue(topic, out var count) ? count : _needed[topic];

    private TopologyPlan? SeedCounts()
    {
        var sources = _ranked.SelectMany(each => each.SourceTopics).Distinct().Order(StringComparer.Ordinal).ToList();
        if (sources.FindAll(name => !_existing.ContainsKey(name)) is [_, ..] absent)
        {
            return NotReady(StreamsStatusCode.MissingSourceTopics, $"Create the source topics {StreamsStatus.Summarize(absent)}.");
        }

        sources.ForEach(name => _needed[name] = _existing[name]);
        _repartitions.FindAll(topic => topic.Partitions > 0).ForEach(topic => _needed[topic.Name] = topic.Partitions);
        return null;
    }

    // A shortest-path search from the seeded topics. A path's length is its number of hops that do not lead to a later rank, and then the
    // rank at which it ends. The nearest writer of a topic decides its count, from the inputs that the search has reached by then.
    private TopologyPlan? PropagateCounts()
    {
        var readers = _ranked
            .SelectMany((each, rank) => StreamsTopology.GetInputs(each).Select(topic => (topic, rank)))
            .ToLookup(each => each.topic, each => each.rank);
        var frontier = new SortedSet<(int BackHops, int Rank)>(_needed.Keys.SelectMany(topic => readers[topic], (_, rank) => (0, rank)));
        var visited = new HashSet<int>();
        while (frontier.Count > 0)
        {
            var (backHops, rank) = frontier.Min;
            frontier.Remove(frontier.Min);
            if (!visited.Add(rank))
            {
                continue;
            }

            var widest = StreamsTopology.GetInputs(_ranked[rank]).Max(topic => _needed.GetValueOrDefault(topic));
            foreach (var topic in _ranked[rank].RepartitionSinkTopics)
            {
                if (_needed.TryAdd(topic, widest))
                {
                    frontier.UnionWith(readers[topic].Select(reader => (reader > rank ? backHops : backHops + 1, reader)));
                }
            }
        }

        var written = _ranked.SelectMany(each => each.RepartitionSinkTopics).ToHashSet();
        if (_repartitions.Find(topic => !_needed.ContainsKey(topic.Name) && !written.Contains(topic.Name)) is { } unwritten)
        {
            return Invalid($"The repartition topic {unwritten.Name} has no partition count, and no subtopology writes to it.");
        }

        return written.All(_needed.ContainsKey)
            ? null
            : Invalid("The partition counts of the repartition topics cannot be derived, because they depend on each other.");
    }

    private TopologyPlan? AlignCopartitions()
    {
        var fixedTopics = new SortedSet<string>(
            _repartitions.Where(topic => topic.Partitions > 0).Select(topic => topic.Name),
            StringComparer.Ordinal
        );
        var fixedSamples = Sample(fixedTopics);
        foreach (var (reader, group) in _ranked.SelectMany(each => each.CopartitionGroups, (each, group) => (each, group)))
        {
            var followers = group.RepartitionSourceTopics.ConvertAll(index => reader.RepartitionSourceTopics[index].Name);
            var deciding =
                group.SourceTopics.Count > 0 ? Sample(group.SourceTopics.Select(index => reader.SourceTopics[index]))
                : followers.Count > 0 ? fixedSamples
                : [];
            if (deciding is [var a, var b])
            {
                return Mismatch(
                    $"Copartitioned topics must have equal partition counts, but {a} has {GetCount(a)}, {b} has {GetCount(b)}."
                );
            }

            var count = (deciding.Count > 0 ? deciding : followers).Select(GetCount).DefaultIfEmpty().Max();
            foreach (var name in followers)
            {
                if (!fixedTopics.Contains(name))
                {
                    _needed[name] = count;
                }
                else if (GetCount(name) != count)
                {
                    return Mismatch(
                        $"The repartition topic {name} has {GetCount(name)} partitions, but its copartitioned topics have {count}."
                    );
                }
            }
        }

        return null;

        // Returns one of the topics if all agree, and otherwise two that differ.
        List<string> Sample(IEnumerable<string> topics) => [.. topics.DistinctBy(GetCount).Take(2)];
    }

    private TopologyPlan CountTasks()
    {
        var tasks = _ranked.ToDictionary(each => each.SubtopologyId, each => StreamsTopology.GetInputs(each).Max(GetCount));
        return tasks.Values.Sum(count => (long)count) is var total and > MaxTasks
            ? Invalid($"The topology has {total} tasks, but a group may have at most {MaxTasks}.")
            : CheckInternalTopics(tasks) ?? new TopologyPlan { TaskCounts = tasks };
    }

    private TopologyPlan? CheckInternalTopics(Dictionary<string, int> tasks)
    {
        var topics = new SortedDictionary<string, (InternalTopic Topic, int Count)>(StringComparer.Ordinal);
        _repartitions.ForEach(topic => topics[topic.Name] = (topic, _needed[topic.Name]));
        foreach (var each in _ranked)
        {
            each.StateChangelogTopics.ForEach(topic => topics[topic.Name] = (topic, tasks[each.SubtopologyId]));
        }

        var absent = new List<CreateTopicsRequest.CreatableTopic>();
        foreach (var (topic, count) in topics.Values)
        {
            if (!_existing.TryGetValue(topic.Name, out var actual))
            {
                absent.Add(
                    new CreateTopicsRequest.CreatableTopic
                    {
                        Name = topic.Name,
                        NumPartitions = count,
                        ReplicationFactor = topic.ReplicationFactor == 0 ? (short)-1 : topic.ReplicationFactor,
                        Configs = topic.TopicConfigs.ConvertAll(config => new CreateTopicsRequest.CreatableTopicConfig
                        {
                            Name = config.Key,
                            Value = config.Value,
                        }),
                    }
                );
            }
            else if (actual != count)
            {
                return Mismatch($"The internal topic {topic.Name} has {actual} partitions, but the topology needs {count}.");
            }
        }

        var detail = $"The internal topics {StreamsStatus.Summarize(absent.ConvertAll(topic => topic.Name))} do not exist yet.";
        return absent.Count == 0 ? null : NotReady(StreamsStatusCode.MissingInternalTopics, detail) with { TopicsToCreate = absent };
    }
}

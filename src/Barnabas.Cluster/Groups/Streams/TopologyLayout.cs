using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using CreatableTopic = CreateTopicsRequest.CreatableTopic;
using InternalTopic = StreamsGroupTopologyValue.TopicInfo;

/// <summary>A topology resolved against the cluster's topics: its tasks, or the reason why it has none yet. Immutable.</summary>
internal sealed record TopologyLayout
{
    /// <summary>The maximum number of active tasks. The records of a larger assignment would not fit in one batch.</summary>
    public const int MaxTasks = 100_000;

    /// <summary>The hash of the topics' metadata.</summary>
    public long TopicsHash { get; private init; }

    /// <summary>The error if no set of topics can satisfy the topology; otherwise null.</summary>
    public GroupError? Error { get; private init; }

    /// <summary>The problem with the current topics, or null.</summary>
    public StreamsStatus? Status { get; private init; }

    /// <summary>The internal topics that must be created.</summary>
    public IReadOnlyList<CreatableTopic> MissingTopics { get; private init; } = [];

    /// <summary>The number of tasks by subtopology ID. Empty unless the topology is ready.</summary>
    public IReadOnlyDictionary<string, int> TaskCounts { get; private init; } = new Dictionary<string, int>();

    /// <summary>Whether all topics exist with the right partition counts.</summary>
    public bool IsReady => Error is null && Status is null;

    public static TopologyLayout Resolve(StreamsTopology topology, MetadataImage image) => ResolveTopics(topology, image) with
    {
        TopicsHash = TopicHash.HashGroup([.. topology.RequiredTopics.Select(name => image.Topics.Find(name)).OfType<TopicImage>()], image),
    };

    private static TopologyLayout ResolveTopics(StreamsTopology topology, MetadataImage image)
    {
        if (TopologyChecks.ValidateStructure(topology) is { } invalid)
        {
            return Invalid(invalid);
        }

        var absent = topology.Subtopologies.SelectMany(each => each.SourceTopics).Where(name => image.Topics.Find(name) is null)
            .Distinct().Order(StringComparer.Ordinal).ToList();
        if (absent.Count > 0)
        {
            return NotReady(StreamsStatusCode.MissingSourceTopics, $"Create the source topics {StreamsStatus.Summarize(absent)}.");
        }

        var counts = new PartitionCounts(topology, image);
        return counts.DecideRepartitionTopics() is { } unresolved ? Invalid(unresolved)
            : counts.EnforceCopartitioning() is { } mismatch ? NotReady(StreamsStatusCode.IncorrectlyPartitionedTopics, mismatch)
            : CheckInternalTopics(topology, counts, image);
    }

    private static TopologyLayout CheckInternalTopics(StreamsTopology topology, PartitionCounts counts, MetadataImage image)
    {
        var taskCounts = topology.Subtopologies.ToDictionary(each => each.SubtopologyId, counts.CountTasks);
        if (taskCounts.Values.Sum(count => (long)count) is var total and > MaxTasks)
        {
            return Invalid($"The topology has {total} tasks, but a group may have at most {MaxTasks}.");
        }

        var expected = new SortedDictionary<string, CreatableTopic>(StringComparer.Ordinal);
        foreach (var subtopology in topology.Subtopologies)
        {
            subtopology.RepartitionSourceTopics.ForEach(topic => expected[topic.Name] = Describe(topic, counts.GetDecided(topic.Name)));
            subtopology.StateChangelogTopics.ForEach(
                topic => expected[topic.Name] = Describe(topic, taskCounts[subtopology.SubtopologyId]));
        }

        foreach (var (name, topic) in expected)
        {
            if (image.Topics.Find(name)?.Partitions.Length is { } found && found != topic.NumPartitions)
            {
                return NotReady(
                    StreamsStatusCode.IncorrectlyPartitionedTopics,
                    $"The internal topic {name} has {found} partitions, but the topology needs {topic.NumPartitions}.");
            }
        }

        var missing = expected.Values.Where(topic => image.Topics.Find(topic.Name) is null).ToList();
        var detail = $"The internal topics {StreamsStatus.Summarize(missing.ConvertAll(topic => topic.Name))} do not exist yet.";
        return missing.Count == 0
            ? new TopologyLayout { TaskCounts = taskCounts }
            : NotReady(StreamsStatusCode.MissingInternalTopics, detail) with { MissingTopics = missing };
    }

    private static CreatableTopic Describe(InternalTopic topic, int partitions) => new()
    {
        Name = topic.Name,
        NumPartitions = partitions,
        ReplicationFactor = topic.ReplicationFactor == 0 ? (short)-1 : topic.ReplicationFactor,
        Configs =
            topic.TopicConfigs.ConvertAll(each => new CreateTopicsRequest.CreatableTopicConfig { Name = each.Key, Value = each.Value }),
    };

    private static TopologyLayout Invalid(string message) => new() { Error = new GroupError(ErrorCode.StreamsInvalidTopology, message) };

    private static TopologyLayout NotReady(StreamsStatusCode code, string detail) => new() { Status = new StreamsStatus(code, detail) };
}

using System.Collections.Immutable;
using Barnabas.Cluster.Budgets;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

using RequestTopic = StreamsGroupHeartbeatRequest.TopicInfo;
using Subtopology = StreamsGroupTopologyValue.Subtopology;

/// <summary>The topology of a streams group, as its members declare it. Immutable.</summary>
internal sealed class StreamsTopology
{
    private const int SubtopologyBytes = 1024;

    private readonly Dictionary<string, string> _readers = [];

    public StreamsTopology(StreamsGroupTopologyValue value)
    {
        Value = value;
        SizeBytes = value.Subtopologies.Sum(Measure);
        Subtopologies = [.. value.Subtopologies.OrderBy(each => each.SubtopologyId, StringComparer.Ordinal)];
        RequiredTopics =
        [
            .. Subtopologies
                .SelectMany(each => GetInputs(each).Concat(each.StateChangelogTopics.Select(topic => topic.Name)))
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];
        foreach (var subtopology in Subtopologies)
        {
            foreach (var topic in GetInputs(subtopology))
            {
                _readers[topic] = subtopology.SubtopologyId;
            }
        }
    }

    /// <summary>The topology's record.</summary>
    public StreamsGroupTopologyValue Value { get; }

    /// <summary>The estimated memory of the topology and its plan.</summary>
    public long SizeBytes { get; }

    public int Epoch => Value.Epoch;

    /// <summary>The subtopologies, ordered by ID.</summary>
    public ImmutableArray<Subtopology> Subtopologies { get; }

    /// <summary>The source, repartition and changelog topics, in ordinal order.</summary>
    public ImmutableArray<string> RequiredTopics { get; }

    public static StreamsTopology From(StreamsGroupHeartbeatRequest.TopologyData topology) =>
        new(
            new StreamsGroupTopologyValue
            {
                Epoch = topology.Epoch,
                Subtopologies = topology.Subtopologies.ConvertAll(each => new Subtopology
                {
                    SubtopologyId = each.SubtopologyId,
                    SourceTopics = each.SourceTopics,
                    SourceTopicRegex = each.SourceTopicRegex,
                    StateChangelogTopics = each.StateChangelogTopics.ConvertAll(Convert),
                    RepartitionSinkTopics = each.RepartitionSinkTopics,
                    RepartitionSourceTopics = each.RepartitionSourceTopics.ConvertAll(Convert),
                    CopartitionGroups = each.CopartitionGroups.ConvertAll(group => new StreamsGroupTopologyValue.CopartitionGroup
                    {
                        SourceTopics = group.SourceTopics,
                        SourceTopicRegex = group.SourceTopicRegex,
                        RepartitionSourceTopics = group.RepartitionSourceTopics,
                    }),
                }),
            }
        );

    /// <summary>Returns the source and repartition topics that a subtopology reads.</summary>
    public static IEnumerable<string> GetInputs(Subtopology subtopology) =>
        subtopology.SourceTopics.Concat(subtopology.RepartitionSourceTopics.Select(topic => topic.Name));

    /// <summary>Returns the ID of the subtopology that reads a topic, or null.</summary>
    public string? FindReader(string topic) => _readers.GetValueOrDefault(topic);

    /// <summary>Whether both topologies are equal, in whatever order they list their subtopologies.</summary>
    public bool IsSameAs(StreamsTopology other) => Encode().AsSpan().SequenceEqual(other.Encode());

    private static StreamsGroupTopologyValue.TopicInfo Convert(RequestTopic topic) =>
        new()
        {
            Name = topic.Name,
            Partitions = topic.Partitions,
            ReplicationFactor = topic.ReplicationFactor,
            TopicConfigs = topic.TopicConfigs.ConvertAll(each => new StreamsGroupTopologyValue.TopicConfig
            {
                Key = each.Key,
                Value = each.Value,
            }),
        };

    private byte[] Encode() => MessageCodec.Encode(new StreamsGroupTopologyValue { Epoch = Epoch, Subtopologies = [.. Subtopologies] }, 0);

    private static long Measure(Subtopology subtopology) =>
        SubtopologyBytes
        + StateSize.Measure(subtopology.SubtopologyId)
        + GroupSizes.MeasureNames(subtopology.SourceTopics)
        + GroupSizes.MeasureNames(subtopology.SourceTopicRegex)
        + GroupSizes.MeasureNames(subtopology.RepartitionSinkTopics)
        + subtopology.CopartitionGroups.Sum(group =>
            (3L * GroupSizes.ItemBytes)
            + (2 * (group.SourceTopics.Count + group.SourceTopicRegex.Count + group.RepartitionSourceTopics.Count))
        )
        + subtopology
            .StateChangelogTopics.Concat(subtopology.RepartitionSourceTopics)
            .Sum(topic =>
                (3 * GroupSizes.ItemBytes)
                + StateSize.Measure(topic.Name)
                + topic.TopicConfigs.Sum(setting => StreamsMember.MeasurePair(setting.Key, setting.Value))
            );
}

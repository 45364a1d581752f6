namespace Barnabas.Cluster.Groups.Streams;

/// <summary>The status codes of a StreamsGroupHeartbeat response.</summary>
public enum StreamsStatusCode : sbyte
{
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,

    /// <summary>Only in version 1 and later.</summary>
    MissingClientTags = 6,
}

/// <summary>A condition that a heartbeat response reports without failing, with Kafka's message. Immutable.</summary>
internal sealed record StreamsStatus(StreamsStatusCode Code, string Detail)
{
    private const int MaxNamedTopics = 3;

    /// <summary>Names the first three topics, and counts the others.</summary>
    public static string Summarize(IReadOnlyCollection<string> topics) => string.Join(", ", topics.Take(MaxNamedTopics))
        + (topics.Count > MaxNamedTopics ? $" and {topics.Count - MaxNamedTopics} additional topics" : "");
}

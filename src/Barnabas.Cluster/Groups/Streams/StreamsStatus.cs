using Barnabas.Messages;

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

/// <summary>A condition that a heartbeat response reports without failing. Immutable.</summary>
public sealed record StreamsStatus(StreamsStatusCode Code, string Detail)
{
    private const int MaxNamed = 5;

    // A detail may repeat client input, and must fit in a protocol string.
    private const int MaxDetailLength = 8_000;

    /// <summary>Names the first few items, and counts the others.</summary>
    public static string Summarize(IReadOnlyCollection<string> items) =>
        string.Join(", ", items.Take(MaxNamed)) + (items.Count > MaxNamed ? $" and {items.Count - MaxNamed} more" : "");

    internal StreamsGroupHeartbeatResponse.StatusData ToResponse() =>
        new()
        {
            StatusCode = (sbyte)Code,
            StatusDetail =
                Detail.Length <= MaxDetailLength
                    ? Detail
                    : Detail[..(char.IsLowSurrogate(Detail[MaxDetailLength]) ? MaxDetailLength - 1 : MaxDetailLength)],
        };
}

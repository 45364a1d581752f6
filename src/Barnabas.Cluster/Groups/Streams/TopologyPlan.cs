using System.Collections.ObjectModel;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Streams;

/// <summary>The tasks of a topology in one metadata image, or the reason why it has none. Immutable.</summary>
internal sealed record TopologyPlan
{
    /// <summary>The hash of the required topics that exist.</summary>
    public long TopicsHash { get; init; }

    /// <summary>The error of an invalid topology, or null.</summary>
    public GroupError? Error { get; init; }

    /// <summary>The reason why the topics do not suit a valid topology, or null.</summary>
    public StreamsStatus? Status { get; init; }

    /// <summary>The number of tasks by subtopology ID. Empty unless the topology is ready.</summary>
    public IReadOnlyDictionary<string, int> TaskCounts { get; init; } = ReadOnlyDictionary<string, int>.Empty;

    /// <summary>The absent internal topics, ordered by name. Empty unless they are the only obstacle.</summary>
    public IReadOnlyList<CreateTopicsRequest.CreatableTopic> TopicsToCreate { get; init; } = [];

    public bool IsReady => Error is null && Status is null;
}

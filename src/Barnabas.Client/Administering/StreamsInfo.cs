namespace Barnabas.Client.Administering;

/// <summary>The topology of a streams group, as far as brokers know it.</summary>
/// <param name="Epoch">The topology epoch.</param>
/// <param name="Subtopologies">The subtopologies. The list can be empty while the group is <see cref="GroupState.NotReady"/>.</param>
public sealed record StreamsTopology(int Epoch, IReadOnlyList<StreamsSubtopology> Subtopologies);

/// <summary>A part of a topology that runs as one task per input partition.</summary>
/// <param name="Id">The subtopology ID.</param>
/// <param name="SourceTopics">The application's topics that the subtopology reads.</param>
/// <param name="RepartitionSourceTopics">The repartition topics that the subtopology reads.</param>
/// <param name="RepartitionSinkTopics">The repartition topics that the subtopology writes.</param>
/// <param name="ChangelogTopics">The changelog topics of the subtopology's state stores.</param>
public sealed record StreamsSubtopology(
    string Id,
    IReadOnlyList<string> SourceTopics,
    IReadOnlyList<string> RepartitionSourceTopics,
    IReadOnlyList<string> RepartitionSinkTopics,
    IReadOnlyList<string> ChangelogTopics
);

/// <summary>A task of a streams group.</summary>
/// <param name="Subtopology">The subtopology ID.</param>
/// <param name="Partition">The number of the input partitions.</param>
public readonly record struct StreamsTask(string Subtopology, int Partition)
{
    /// <summary>Returns the task ID as Kafka Streams writes it, such as <c>0_3</c>.</summary>
    public override string ToString() => $"{Subtopology}_{Partition}";
}

/// <summary>The process and the tasks of a member of a streams group.</summary>
/// <param name="ProcessId">The ID of the application instance, which its stream threads share.</param>
/// <param name="Endpoint">The <c>host:port</c> for interactive queries, or null.</param>
/// <param name="ActiveTasks">The tasks that the member runs.</param>
/// <param name="StandbyTasks">The tasks whose state the member replicates.</param>
/// <param name="WarmupTasks">The tasks whose state the member restores before it takes them over.</param>
public sealed record StreamsMemberInfo(
    string ProcessId,
    string? Endpoint,
    IReadOnlyList<StreamsTask> ActiveTasks,
    IReadOnlyList<StreamsTask> StandbyTasks,
    IReadOnlyList<StreamsTask> WarmupTasks
);

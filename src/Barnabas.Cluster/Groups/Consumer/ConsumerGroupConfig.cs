namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>The <c>group.consumer.*</c> broker settings, with Kafka's defaults. Immutable.</summary>
public sealed record ConsumerGroupConfig
{
    /// <summary>The minimum interval between two resolutions of a group's regular expressions that topic changes trigger.</summary>
    public const long MinPatternRefreshMs = 10_000;

    /// <summary>
    /// <c>group.consumer.migration.policy</c>: whether a live classic group is upgraded when a consumer-protocol member joins.
    /// </summary>
    public bool AllowsUpgrade { get; init; } = true;

    /// <summary>
    /// <c>group.consumer.migration.policy</c>: whether a consumer group is downgraded when its last consumer-protocol member leaves.
    /// </summary>
    public bool AllowsDowngrade { get; init; } = true;

    /// <summary><c>group.consumer.assignors</c>. The first is the default.</summary>
    public IReadOnlyList<string> Assignors { get; init; } = ["uniform", "range"];

    /// <summary><c>group.consumer.max.size</c></summary>
    public int MaxGroupSize { get; init; } = int.MaxValue;

    /// <summary><c>group.consumer.heartbeat.interval.ms</c></summary>
    public int HeartbeatIntervalMs { get; init; } = 5_000;

    /// <summary>
    /// <c>group.consumer.min.heartbeat.interval.ms</c> and <c>group.consumer.max.heartbeat.interval.ms</c>: the bounds for a group's
    /// override.
    /// </summary>
    public (int Min, int Max) HeartbeatIntervalBoundsMs { get; init; } = (5_000, 15_000);

    /// <summary><c>group.consumer.session.timeout.ms</c></summary>
    public int SessionTimeoutMs { get; init; } = 45_000;

    /// <summary><c>group.consumer.min.session.timeout.ms</c> and <c>group.consumer.max.session.timeout.ms</c></summary>
    public (int Min, int Max) SessionTimeoutBoundsMs { get; init; } = (45_000, 60_000);

    /// <summary><c>group.consumer.assignment.interval.ms</c></summary>
    public int AssignmentIntervalMs { get; init; } = 1_000;

    /// <summary><c>group.consumer.min.assignment.interval.ms</c> and <c>group.consumer.max.assignment.interval.ms</c></summary>
    public (int Min, int Max) AssignmentIntervalBoundsMs { get; init; } = (0, 15_000);

    /// <summary>
    /// <c>group.consumer.regex.refresh.interval.ms</c>: the interval at which regular expressions are resolved even without topic changes.
    /// </summary>
    public int PatternRefreshIntervalMs { get; init; } = 600_000;
}

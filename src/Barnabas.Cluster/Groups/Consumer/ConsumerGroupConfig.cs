using Barnabas.Cluster.Groups.Members;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>The <c>group.consumer.*</c> broker settings, with Kafka's defaults. Immutable.</summary>
public sealed record ConsumerGroupConfig() : MembershipConfig("consumer")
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

    /// <summary>
    /// <c>group.consumer.regex.refresh.interval.ms</c>: the interval at which regular expressions are resolved even without topic changes.
    /// </summary>
    public int PatternRefreshIntervalMs { get; init; } = 600_000;
}

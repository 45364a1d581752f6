using Barnabas.Cluster.Groups.Members;

namespace Barnabas.Cluster.Groups.Streams;

/// <summary>The <c>group.streams.*</c> broker settings, with Kafka's defaults. Immutable.</summary>
public sealed record StreamsGroupConfig() : MembershipConfig("streams")
{
    /// <summary>The name of the only task assignor.</summary>
    public const string AssignorName = "sticky";

    /// <summary><c>group.streams.initial.rebalance.delay.ms</c>: how long a group that was empty waits for more members.</summary>
    public int InitialRebalanceDelayMs { get; init; } = 3_000;

    /// <summary><c>group.streams.num.standby.replicas</c></summary>
    public int StandbyReplicas { get; init; }

    /// <summary><c>group.streams.max.standby.replicas</c></summary>
    public int MaxStandbyReplicas { get; init; } = 2;

    /// <summary><c>group.streams.rack.aware.assignment.tags</c>: the client tags that every member must have.</summary>
    public IReadOnlyList<string> RackAwareTags { get; init; } = [];

    /// <summary><c>group.streams.task.offset.interval.ms</c></summary>
    public int TaskOffsetIntervalMs { get; init; } = 60_000;

    /// <summary><c>group.streams.min.task.offset.interval.ms</c></summary>
    public int MinTaskOffsetIntervalMs { get; init; } = 15_000;

    /// <summary><c>group.streams.acceptable.recovery.lag</c>, in records.</summary>
    public long AcceptableRecoveryLag { get; init; } = 10_000;
}

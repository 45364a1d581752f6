namespace Barnabas.Cluster.Groups.Members;

/// <summary>
/// The broker settings that consumer, share and streams groups have in common, with Kafka's defaults. In the key names, KIND stands for
/// <c>consumer</c>, <c>share</c> or <c>streams</c>. Immutable.
/// </summary>
public abstract record MembershipConfig
{
    private protected MembershipConfig(string kind)
    {
        HeartbeatIntervalKey = $"{kind}.heartbeat.interval.ms";
        SessionTimeoutKey = $"{kind}.session.timeout.ms";
        AssignmentIntervalKey = $"{kind}.assignment.interval.ms";
        ClusterAssignmentIntervalKey = $"group.{AssignmentIntervalKey}";
    }

    /// <summary><c>group.KIND.max.size</c></summary>
    public int MaxGroupSize { get; init; } = int.MaxValue;

    /// <summary><c>group.KIND.heartbeat.interval.ms</c></summary>
    public int HeartbeatIntervalMs { get; init; } = 5_000;

    /// <summary>
    /// <c>group.KIND.min.heartbeat.interval.ms</c> and <c>group.KIND.max.heartbeat.interval.ms</c>: the bounds for a group's override.
    /// </summary>
    public (int Min, int Max) HeartbeatIntervalBoundsMs { get; init; } = (5_000, 15_000);

    /// <summary><c>group.KIND.session.timeout.ms</c></summary>
    public int SessionTimeoutMs { get; init; } = 45_000;

    /// <summary><c>group.KIND.min.session.timeout.ms</c> and <c>group.KIND.max.session.timeout.ms</c></summary>
    public (int Min, int Max) SessionTimeoutBoundsMs { get; init; } = (45_000, 60_000);

    /// <summary><c>group.KIND.assignment.interval.ms</c></summary>
    public int AssignmentIntervalMs { get; init; } = 1_000;

    /// <summary><c>group.KIND.min.assignment.interval.ms</c> and <c>group.KIND.max.assignment.interval.ms</c></summary>
    public (int Min, int Max) AssignmentIntervalBoundsMs { get; init; } = (0, 15_000);

    internal string HeartbeatIntervalKey { get; }

    internal string SessionTimeoutKey { get; }

    internal string AssignmentIntervalKey { get; }

    /// <summary>The key of the only broker default that can be changed dynamically.</summary>
    internal string ClusterAssignmentIntervalKey { get; }
}

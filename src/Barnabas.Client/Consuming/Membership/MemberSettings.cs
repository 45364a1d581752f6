using Barnabas.Client.Consuming.Assignors;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>The settings of a group member. Immutable.</summary>
internal sealed record MemberSettings
{
    public required string GroupId { get; init; }

    /// <summary>The <c>group.instance.id</c> of a static member, or null.</summary>
    public string? InstanceId { get; init; }

    public string? Rack { get; init; }

    /// <summary>The session timeout of the classic protocol.</summary>
    public int SessionTimeoutMs { get; init; } = 45_000;

    /// <summary>The heartbeat interval of the classic protocol. With the consumer protocol, the coordinator sets it.</summary>
    public int HeartbeatIntervalMs { get; init; } = 3000;

    /// <summary>The time that a member has to revoke its partitions.</summary>
    public int RebalanceTimeoutMs { get; init; } = 300_000;

    /// <summary>The assignors of the classic protocol, in order of preference.</summary>
    public IReadOnlyList<Assignor> Assignors { get; init; } = [new RangeAssignor(), new CooperativeStickyAssignor()];

    /// <summary>The server-side assignor of the consumer protocol, or null for the coordinator's default.</summary>
    public string? ServerAssignor { get; init; }

    /// <summary>The backoff before a failed request is retried.</summary>
    public int RetryBackoffMs { get; init; } = 100;
}

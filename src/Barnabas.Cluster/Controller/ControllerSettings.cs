using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Quotas;
using Barnabas.Cluster.Topics;

namespace Barnabas.Cluster.Controller;

/// <summary>The operation on a configuration key, numbered as in IncrementalAlterConfigs.</summary>
public enum ConfigChangeKind : sbyte
{
    Set = 0,
    Delete = 1,
    Append = 2,
    Subtract = 3,
}

/// <summary>A change to one key. A deletion has no value.</summary>
public readonly record struct ConfigChange(string Key, ConfigChangeKind Kind, string? Value);

/// <summary>A resource's configuration after changes, or the reason for rejecting them.</summary>
/// <param name="Error">None, or an error such as INVALID_CONFIG.</param>
/// <param name="Message">The error message for the client.</param>
/// <param name="Values">The resource's complete dynamic configuration, on success.</param>
public readonly record struct ConfigOutcome(ErrorCode Error, string? Message, IReadOnlyDictionary<string, string>? Values);

/// <summary>Applies changes to a resource's configuration and validates the result. Must be pure; runs on the metadata loop.</summary>
public delegate ConfigOutcome ConfigChangeValidator(
    ConfigResource resource,
    PersistentMap<string, string> current,
    IReadOnlyList<ConfigChange> changes
);

/// <summary>
/// The inputs to controller decisions other than the metadata. Immutable, except for the random generator that the metadata loop uses.
/// </summary>
public sealed record ControllerSettings
{
    public required int NodeId { get; init; }

    /// <summary>The random ID of this process. The local broker registers with the same ID.</summary>
    public required Uuid IncarnationId { get; init; }

    /// <summary>The cluster ID from meta.properties.</summary>
    public required string ClusterId { get; init; }

    /// <summary>num.partitions.</summary>
    public int DefaultPartitions { get; init; } = 1;

    /// <summary>default.replication.factor.</summary>
    public short DefaultReplicationFactor { get; init; } = 1;

    /// <summary>The internal topics and their replication settings.</summary>
    public IReadOnlyList<InternalTopic> InternalTopics { get; init; } = [];

    /// <summary>min.insync.replicas of this node.</summary>
    public int DefaultMinIsr { get; init; } = 1;

    /// <summary>Returns the current value of <c>barnabas.healing.enable</c>.</summary>
    public Func<bool> IsHealingEnabled { get; init; } = static () => true;

    /// <summary>unclean.leader.election.enable of this node.</summary>
    public bool UncleanLeaderElectionEnabled { get; init; }

    /// <summary>auto.leader.rebalance.enable.</summary>
    public bool AutoLeaderRebalanceEnabled { get; init; } = true;

    /// <summary>leader.imbalance.check.interval.seconds, as milliseconds.</summary>
    public long LeaderImbalanceCheckIntervalMs { get; init; } = 300_000;

    /// <summary>The time between two records that advance the <see cref="ClusterLineage"/>.</summary>
    public long TimelineIntervalMs { get; init; } = 10_000;

    /// <summary>Whether this node's disk cannot store two topics whose names differ only in letter case.</summary>
    public bool IgnoresNameCase { get; init; }

    /// <summary>Returns whether this node's system reserves a directory name for a device.</summary>
    public Predicate<string> IsReservedName { get; init; } = static _ => false;

    /// <summary>delete.topic.enable.</summary>
    public bool CanDeleteTopics { get; init; } = true;

    /// <summary>broker.session.timeout.ms.</summary>
    public int BrokerSessionTimeoutMs { get; init; } = 9000;

    /// <summary>barnabas.election.comparison.timeout.ms.</summary>
    public int LogComparisonTimeoutMs { get; init; } = 30_000;

    /// <summary>Warns the operator. Runs on the metadata loop.</summary>
    public Action<string> Warn { get; init; } = static _ => { };

    /// <summary>The delegation token settings, or null if tokens are disabled.</summary>
    public TokenSettings? Tokens { get; init; }

    public required ConfigChangeValidator ValidateConfig { get; init; }

    /// <summary>
    /// Returns the partition mutation quota account for a user, client ID and time, or null if no quota applies. Runs on the metadata loop.
    /// </summary>
    public Func<string, string, long, QuotaAccount?> GetPartitionAccount { get; init; } = static (_, _, _) => null;

    /// <summary>Validates that this node has capacity for the given number of new partitions. Runs on the metadata loop.</summary>
    public Func<int, ApiError> ValidateCapacity { get; init; } = static _ => ApiError.None;

    /// <summary>The supported level range of every feature, including kraft.version.</summary>
    public required IReadOnlyList<FeatureRange> Features { get; init; }

    /// <summary>Generates topic IDs and replica placements.</summary>
    public required Randomness Random { get; init; }
}

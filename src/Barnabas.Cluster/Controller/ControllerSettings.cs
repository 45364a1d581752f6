using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Cluster.Controller;

/// <summary>What is done to one key of a configuration, with the numbers of IncrementalAlterConfigs.</summary>
public enum ConfigChangeKind : sbyte
{
    Set = 0,
    Delete = 1,
    Append = 2,
    Subtract = 3,
}

/// <summary>One change of one key; a deletion has no value.</summary>
public readonly record struct ConfigChange(string Key, ConfigChangeKind Kind, string? Value);

/// <summary>What a resource would have set after changes, or why they are refused.</summary>
/// <param name="Error">None, or INVALID_CONFIG and the like.</param>
/// <param name="Message">For the client, with an error.</param>
/// <param name="Values">Everything set for the resource, without an error.</param>
public readonly record struct ConfigOutcome(ErrorCode Error, string? Message, IReadOnlyDictionary<string, string>? Values);

/// <summary>
/// Knows the table of configuration keys: applies changes to what is set for a resource and judges the outcome. Pure, and called on the
/// metadata loop.
/// </summary>
public delegate ConfigOutcome ConfigJudge(
    ConfigResource resource, PersistentMap<string, string> current, IReadOnlyList<ConfigChange> changes);

/// <summary>
/// What a controller decides by besides the metadata. Immutable but for the random numbers, which the metadata loop draws.
/// </summary>
public sealed record ControllerSettings
{
    /// <summary>This node.</summary>
    public required int NodeId { get; init; }

    /// <summary>The random id of this process, by which its broker registers too.</summary>
    public required Uuid IncarnationId { get; init; }

    /// <summary>The cluster, as every broker of it has it in its directories.</summary>
    public required string ClusterId { get; init; }

    /// <summary>num.partitions.</summary>
    public int PartitionsDefault { get; init; } = 1;

    /// <summary>default.replication.factor.</summary>
    public short ReplicationFactorDefault { get; init; } = 1;

    /// <summary>The internal topics and their replication.</summary>
    public IReadOnlyList<InternalTopic> InternalTopics { get; init; } = [];

    /// <summary>min.insync.replicas of this node.</summary>
    public int MinInsyncReplicasDefault { get; init; } = 1;

    /// <summary>unclean.leader.election.enable of this node.</summary>
    public bool ElectsUnclean { get; init; }

    /// <summary>auto.leader.rebalance.enable.</summary>
    public bool BalancesLeaders { get; init; } = true;

    /// <summary>leader.imbalance.check.interval.seconds, as milliseconds.</summary>
    public long LeaderCheckMs { get; init; } = 300_000;

    /// <summary>delete.topic.enable.</summary>
    public bool CanDeleteTopics { get; init; } = true;

    /// <summary>broker.session.timeout.ms.</summary>
    public int BrokerSessionTimeoutMs { get; init; } = 9000;

    /// <summary>How delegation tokens are made; null where there are none.</summary>
    public TokenSettings? Tokens { get; init; }

    public required ConfigJudge JudgeConfig { get; init; }

    /// <summary>
    /// The account for the partitions that a user with a client id creates and deletes, at a time; null where no quota holds for him. Asked on the
    /// metadata loop.
    /// </summary>
    public Func<string, string, long, QuotaAccount?> PartitionAccountOf { get; init; } = static (_, _, _) => null;

    /// <summary>Why so many new partitions cannot be made on this node now; asked on the metadata loop.</summary>
    public Func<int, Refusal> JudgeRoom { get; init; } = static _ => Refusal.None;

    /// <summary>The levels of every feature that this program implements, kraft.version included.</summary>
    public required IReadOnlyList<FeatureRange> Features { get; init; }

    /// <summary>Draws topic ids and the places of replicas.</summary>
    public required Randomness Random { get; init; }
}

using System.Collections.Immutable;

namespace Barnabas.Protocol;

/// <summary>The component that stores its state in a topic.</summary>
public enum StateOwner
{
    /// <summary>The group, transaction or share coordinator. Metadata responses mark only these topics as internal.</summary>
    Coordinator,

    /// <summary>Tiered storage.</summary>
    Tiering,

    /// <summary>The schema registry.</summary>
    Registry,

    /// <summary>A capture.</summary>
    Capture,

    /// <summary>A mirror in copy mode.</summary>
    Mirror,
}

/// <summary>A row of <see cref="StateTopics.All"/>. Immutable.</summary>
/// <param name="Name">The name of the topic or, for a connector, the prefix of the name.</param>
/// <param name="Owner">The component that stores its state in the topic.</param>
/// <param name="SafeSettings">The values with which the cleanup of the log keeps the state.</param>
/// <param name="Consequence">What follows from the loss of the state, as a clause for messages.</param>
public sealed record StateTopicDefinition(
    string Name,
    StateOwner Owner,
    ImmutableArray<(string Key, string Value)> SafeSettings,
    string Consequence
)
{
    /// <summary>Whether the owner is a capture or a copy-mode mirror, each of which has a separate topic.</summary>
    public bool IsConnector => Owner is StateOwner.Capture or StateOwner.Mirror;
}

/// <summary>The table of the topics that hold the state of brokers, the registry, captures and mirrors. Immutable.</summary>
public static class StateTopics
{
    /// <summary>The topic that lists the segments in tiered storage.</summary>
    public const string RemoteLogMetadata = "__remote_log_metadata";

    /// <summary>The topic of the schema registry. Unlike the state of the brokers, mirrors copy it.</summary>
    public const string Schemas = "_schemas";

    /// <summary>The prefix of the state topic of a capture. The name of the capture follows.</summary>
    public const string CapturePrefix = "_capture.";

    /// <summary>The prefix of the state topic of a copy-mode mirror. The name of the mirror follows.</summary>
    public const string MirrorPrefix = "_mirror.";

    /// <summary>The topic key with which the controller protects <see cref="Schemas"/>.</summary>
    public const string SchemasProtectionKey = "barnabas.schemas.protected";

    /// <summary>The cluster-wide key that names a cluster whose schema IDs may be in the local records.</summary>
    public const string ForeignSchemasKey = "barnabas.registry.foreign.cluster";

    private static readonly ImmutableArray<(string Key, string Value)> Compacted = [("cleanup.policy", "compact")];

    /// <summary>All state topics.</summary>
    public static ImmutableArray<StateTopicDefinition> All { get; } =
    [
        new(
            "__consumer_offsets",
            StateOwner.Coordinator,
            Compacted,
            "groups lose their committed offsets, and consume records again or skip them"
        ),
        new(
            "__transaction_state",
            StateOwner.Coordinator,
            Compacted,
            "coordinators lose transactions, which then stay open and block read_committed consumers"
        ),
        // The share coordinator trims its own log, so this topic has neither compaction nor retention.
        new(
            "__share_group_state",
            StateOwner.Coordinator,
            [("cleanup.policy", "delete"), ("retention.ms", "-1"), ("retention.bytes", "-1")],
            "share groups lose their acknowledgements, and deliver records again or skip them"
        ),
        // Brokers never clean this log, whatever its settings are.
        new(
            RemoteLogMetadata,
            StateOwner.Tiering,
            [],
            "brokers lose the list of tiered segments, whose objects can then stay in the store"
        ),
        new(Schemas, StateOwner.Registry, Compacted, "the registry loses schemas, and clients cannot decode the records that use them"),
        new(CapturePrefix, StateOwner.Capture, Compacted, "the capture loses its position, and must start again with a snapshot"),
        new(MirrorPrefix, StateOwner.Mirror, Compacted, "the mirror loses its positions, and cannot resume copying to its target topics"),
    ];

    /// <summary>Returns the row for a topic, or null if the topic holds no state.</summary>
    public static StateTopicDefinition? Find(string topic) =>
        All.FirstOrDefault(row => row.IsConnector ? topic.StartsWith(row.Name, StringComparison.Ordinal) : topic == row.Name);
}

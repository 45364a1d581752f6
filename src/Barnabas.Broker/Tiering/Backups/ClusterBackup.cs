using Barnabas.Base;

namespace Barnabas.Broker.Tiering.Backups;

/// <summary>What one broker knows about its cluster, without credentials. The names are those in the stored JSON. Immutable.</summary>
/// <param name="TimeMs">When the broker wrote the backup.</param>
/// <param name="MetadataMs">The time of the last metadata record.</param>
/// <param name="MetadataOffset">The offset after that record.</param>
/// <param name="NextProducerId">The first producer ID that the controller had not given out.</param>
/// <param name="Topics">All topics.</param>
/// <param name="Records">The metadata records of features, ACLs, quotas, and settings other than those of topics.</param>
/// <param name="Omitted">Descriptions of the metadata that the backup lacks.</param>
/// <param name="Logs">The tiered partitions that the broker leads.</param>
/// <param name="RestoredFrom">The lost cluster if a restore has written this backup, and null if a broker has.</param>
/// <param name="HasToken">Whether its writer also stores ownership tokens.</param>
internal sealed record ClusterBackup(
    long TimeMs,
    long MetadataMs,
    long MetadataOffset,
    long NextProducerId,
    TopicBackup[] Topics,
    byte[][] Records,
    string[] Omitted,
    LogBackup[] Logs,
    string? RestoredFrom = null,
    bool HasToken = false
);

/// <summary>A topic. Immutable.</summary>
/// <param name="Name">The name.</param>
/// <param name="Id">The topic ID.</param>
/// <param name="Partitions">The number of partitions.</param>
/// <param name="ReplicationFactor">The largest number of replicas.</param>
/// <param name="LeaderEpoch">The highest leader epoch of any partition.</param>
/// <param name="Settings">The topic's own settings.</param>
/// <param name="Retention">The effective values of the keys that delete records, or null unless the topic is tiered.</param>
internal sealed record TopicBackup(
    string Name,
    Uuid Id,
    int Partitions,
    int ReplicationFactor,
    int LeaderEpoch,
    Dictionary<string, string> Settings,
    Dictionary<string, string>? Retention
);

/// <summary>The high watermark of a partition, which shows how much a restore loses. Immutable.</summary>
internal sealed record LogBackup(Uuid TopicId, int Partition, long EndOffset);

/// <summary>A group's committed offset, or a share group's start offset. Immutable.</summary>
internal sealed record PositionBackup(string Group, Uuid TopicId, int Partition, long Offset, string Metadata);

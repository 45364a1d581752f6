using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Offsets;

/// <summary>A group's committed offset for one partition. Immutable.</summary>
/// <param name="Offset">The next record to read. Negative values are stored unchanged, as in Kafka.</param>
/// <param name="LeaderEpoch">The leader epoch of the last record read, or -1.</param>
/// <param name="Metadata">The client's metadata. Never null.</param>
/// <param name="CommitTimestampMs">The time of the commit.</param>
/// <param name="ExpireTimestampMs">The expiry time that OffsetCommit versions 2 to 4 can set; otherwise -1.</param>
/// <param name="TopicId">The topic ID, or <see cref="Uuid.Zero"/> in old records.</param>
public sealed record CommittedOffset(
    long Offset,
    int LeaderEpoch,
    string Metadata,
    long CommitTimestampMs,
    long ExpireTimestampMs,
    Uuid TopicId
);

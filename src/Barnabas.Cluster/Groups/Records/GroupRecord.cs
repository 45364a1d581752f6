using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Records;

/// <summary>A decoded record of <c>__consumer_offsets</c>. Immutable.</summary>
public abstract record GroupRecord;

/// <summary>A record that describes a group or its members. Each group protocol derives its records from this type. Immutable.</summary>
public abstract record GroupStateRecord(string GroupId) : GroupRecord
{
    /// <summary>Applies the record to its group, creating or removing the group if necessary.</summary>
    internal abstract void ReplayInto(GroupCoordinator coordinator);
}

/// <summary>A classic group as of its last assignment. Immutable, including its value; a null value is a tombstone.</summary>
public sealed record GroupMetadataRecord(string GroupId, GroupMetadataValue? Value) : GroupStateRecord(GroupId)
{
    internal override void ReplayInto(GroupCoordinator coordinator) => ClassicGroup.Replay(coordinator, this);
}

/// <summary>
/// A committed offset, or a tombstone if the value is null. With a producer ID, it takes effect when that producer's transaction commits.
/// </summary>
public sealed record OffsetRecord(string GroupId, string Topic, int Partition, CommittedOffset? Value, long ProducerId = -1) : GroupRecord
{
    /// <summary>The producer epoch. Used only for writing, and not decoded.</summary>
    public short ProducerEpoch { get; init; } = -1;
}

/// <summary>A transaction marker on this partition, which applies or discards the producer's pending offsets.</summary>
public sealed record TransactionEndRecord(long ProducerId, bool IsCommit) : GroupRecord;

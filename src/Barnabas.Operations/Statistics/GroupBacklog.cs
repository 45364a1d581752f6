using Barnabas.Client;

namespace Barnabas.Operations.Statistics;

/// <summary>The result of an exact lag query. Immutable.</summary>
/// <param name="Groups">The groups by ID.</param>
/// <param name="Missing">The coordinators and leaders that did not respond, sorted by ID.</param>
internal sealed record GroupBacklogs(IReadOnlyDictionary<string, GroupBacklog> Groups, IReadOnlyList<MissingNode> Missing);

/// <summary>The exact lag of a group. Immutable.</summary>
/// <param name="Id">The group ID.</param>
/// <param name="Partitions">The partitions with a committed offset that the principal may describe, sorted.</param>
/// <param name="Unknown">The reason why the committed offsets are unknown.</param>
internal sealed record GroupBacklog(string Id, IReadOnlyList<PartitionBacklog> Partitions, UnknownReason Unknown = UnknownReason.None)
{
    /// <summary>The partitions of the group's topics that may have records but have no committed offset, which the lag omits.</summary>
    public IReadOnlyList<TopicPartition> Uncommitted { get; init; } = [];

    /// <summary>The total lag in records, or null if it is unknown for a partition or the group has no committed offset.</summary>
    public long? Records =>
        Partitions.Count > 0 && Partitions.All(each => each.Records is not null) ? Partitions.Sum(each => each.Records) : null;

    /// <summary>The age of the oldest unread record, or null if it is unknown for a partition or there is no committed offset.</summary>
    public double? Seconds => Partitions.All(each => each.Seconds is not null) ? Partitions.Max(each => each.Seconds) : null;

    /// <summary>Whether records were deleted before the group read them.</summary>
    public bool HasExpired => Partitions.Any(each => each.ExpiredOffsets > 0);
}

/// <summary>The exact lag of a group in one partition. Immutable.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Committed">The committed offset.</param>
internal sealed record PartitionBacklog(TopicPartition Partition, long Committed)
{
    /// <summary>The log start offset, or null if it is unknown.</summary>
    public long? Start { get; init; }

    /// <summary>The last stable offset, or null if it is unknown.</summary>
    public long? End { get; init; }

    /// <summary>Whether no data record remains to be read: at most transaction markers and aborted records.</summary>
    public bool IsCaughtUp { get; init; }

    /// <summary>The age of the first unread data record; 0 if the group is caught up, and null if it is unknown.</summary>
    public double? Seconds { get; init; }

    /// <summary>
    /// The reason why <see cref="Seconds"/> is null, and possibly <see cref="Records"/>. The age needs Read on the topic, whereas the
    /// offsets need only Describe.
    /// </summary>
    public UnknownReason Unknown { get; init; }

    /// <summary>The number of offsets that remain to be read; 0 if the group is caught up, and null if it is unknown.</summary>
    public long? Records =>
        IsCaughtUp ? 0
        : (Start, End) is ({ } start, { } end) ? Math.Max(0, end - Math.Max(Committed, start))
        : null;

    /// <summary>The number of offsets that were deleted before the group read them.</summary>
    public long ExpiredOffsets => Math.Max(0, (Start ?? 0) - Committed);
}

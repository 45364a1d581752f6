using Barnabas.Cluster.Metadata;
using Barnabas.Log;

namespace Barnabas.Broker.Metrics.Lag;

/// <summary>A partition that a group has committed an offset for. Immutable.</summary>
internal readonly record struct ConsumedPartition(TopicImage Topic, int Index)
{
    public int Leader => Topic.Partitions[Index].Leader;

    /// <summary>Identifies the partition without comparing images.</summary>
    public (string Topic, int Index) Key => (Topic.Name, Index);
}

/// <summary>The offsets of a partition. Immutable.</summary>
/// <param name="Start">The log start offset.</param>
/// <param name="Stable">The last stable offset.</param>
/// <param name="HighWatermark">The high watermark.</param>
/// <param name="IsFromLeader">False if the leader did not respond, so that the offsets are those of a local follower.</param>
internal readonly record struct LogBounds(long Start, long Stable, long HighWatermark, bool IsFromLeader = true)
{
    public static LogBounds From(LogView view, bool isLeader) =>
        new(view.LogStartOffset, view.LastStableOffset, view.HighWatermark, isLeader);
}

/// <summary>A group's position in one partition. Owned by the reader until it returns, and immutable after that.</summary>
internal sealed class PartitionLag(ConsumedPartition partition, long committed)
{
    public ConsumedPartition Partition => partition;

    public long Committed => committed;

    /// <summary>The partition's offsets, or null if they are unknown.</summary>
    public LogBounds? Bounds { get; set; }

    /// <summary>The offset at which the group's next record is or will be, or -1 if it is unknown.</summary>
    public long UnreadOffset { get; set; } = -1;

    /// <summary>The age of the first unread data record below the high watermark; 0 if there is none, and NaN if it is unknown.</summary>
    public double AgeSeconds { get; set; } = double.NaN;

    /// <summary>The first offset that the group can still read.</summary>
    public long ReadableOffset => Math.Max(committed, Bounds?.Start ?? 0);
}

/// <summary>A group with its positions in existing partitions, ordered by topic and partition. Immutable.</summary>
internal sealed record GroupLag(string GroupId, string Type, string State, int MemberCount, IReadOnlyList<PartitionLag> Partitions)
{
    /// <summary>The topics that the group consumes, and in which it lacks the committed offset of a partition.</summary>
    public IReadOnlyList<TopicImage> IncompleteTopics { get; init; } = [];

    /// <summary>The number of partitions that may have records but have no committed offset, for each topic that has any.</summary>
    public IReadOnlyList<(string Topic, int Count)> Uncommitted { get; init; } = [];
}

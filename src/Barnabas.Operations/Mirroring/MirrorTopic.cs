using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.RecordSearch;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Mirroring;

/// <summary>A topic that is or was a mirror topic, and what its leaders report. Immutable.</summary>
internal sealed record MirrorTopic(TopicInfo Info, MirrorTopicSettings Settings)
{
    public string Name => Info.Name;

    /// <summary>The topic that receives the released records, or null unless this is a schedule topic.</summary>
    public string? ScheduleTarget { get; init; }

    /// <summary>The reports of the leaders, sorted by partition. A promoted topic and a partition without a leader have none.</summary>
    public IReadOnlyList<DescribeStatisticsResponse.Mirrored> Partitions { get; init; } = [];

    /// <summary>Whether every partition has a report.</summary>
    public bool IsReported => Partitions.Count == Info.Partitions.Count;

    /// <summary>The stored state, or <see cref="MirrorState.Failed"/> if a leader has found a failure that is not stored yet.</summary>
    public MirrorState State =>
        Settings.State is MirrorState.Mirroring or MirrorState.Truncating && Partitions.Any(each => each.IsFailed)
            ? MirrorState.Failed
            : Settings.State;

    /// <summary>The offsets that the source had at its last responses and this cluster lacks, or null if a leader has had none.</summary>
    public long? LastKnownLag => IsReported && Partitions.All(each => each.Lag >= 0) ? Partitions.Sum(each => each.Lag) : null;

    /// <summary>The longest time since a partition had all of the source's records, or null if that is unknown.</summary>
    public long? BehindMs => GetMax(each => each.BehindMs);

    /// <summary>The longest time since the source responded for a partition, or null if that is unknown.</summary>
    public long? SourceAgeMs => GetMax(each => each.SourceAgeMs);

    /// <summary>The open transactions, or those that the promotion has aborted. A transaction counts once in each partition.</summary>
    public long UnfinishedTransactions =>
        Settings.State == MirrorState.Promoted
            ? Settings.PromotedEnds.Sum() - Settings.Ends.Sum()
            : Partitions.Sum(each => each.OpenTransactions.Count);

    /// <summary>The time of the promotion, for a message.</summary>
    public string PromotionTime => Settings.PromotedMs > 0 ? RecordTime.Format(Settings.PromotedMs) : "an unknown time";

    /// <summary>Why the topic does not advance, or null.</summary>
    public string? Problem =>
        Settings.State switch
        {
            MirrorState.Promoted => null,
            MirrorState.Failed when Settings.Reason is { } reason => reason,
            _ when Partitions.Where(each => each.Error.Length > 0).MaxBy(each => each.IsFailed) is { } stopped => stopped.Error,
            _ when Info.Partitions.FirstOrDefault(each => each.Leader is null) is { } offline =>
                $"partition {offline.Partition} has no leader",
            _ => null,
        };

    private long? GetMax(Func<DescribeStatisticsResponse.Mirrored, long> get) =>
        IsReported && Partitions.All(each => get(each) >= 0) ? Partitions.Max(each => (long?)get(each)) : null;
}

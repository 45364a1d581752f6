using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Cluster.Topics;
using Barnabas.Log.Tiering;
using Barnabas.Messages;

namespace Barnabas.Cluster.Tiering;

/// <summary>Describes tiered partitions from their published state, without a call to the store. Stateless and thread-safe.</summary>
public static class TierStatus
{
    /// <summary>Returns the status of a replica, or null unless it is a leader that has read its remote metadata.</summary>
    public static DescribeStatisticsResponse.Tiered? Describe(Replica? replica)
    {
        if (replica?.Extensions.Find<TieredReplica>() is not { Segments: { } segments } tiered || replica.CheckLeader(-1) != ErrorCode.None)
        {
            return null;
        }

        var view = replica.View;
        var config = replica.State.Config.Tiering;
        var uploadedEnd = tiered.GetRanges(view)!.GetCoveredEnd(view.LocalLogStartOffset);
        var backlog = config is null ? default : SegmentUpload.CountSealedFrom(view, uploadedEnd);
        var status = new DescribeStatisticsResponse.Tiered
        {
            Partition = replica.Partition.Partition,
            LeaderEpoch = replica.State.LeaderEpoch,
            LogStartOffset = view.LogStartOffset,
            LocalStartOffset = view.LocalLogStartOffset,
            LocalBytes = view.SizeBytes,
            BacklogBytes = backlog.Bytes,
            BacklogSegments = backlog.Count,
            UnuploadedAgeMs = config is null ? 0 : UploadDeadline.GetAgeMs(view, uploadedEnd, tiered.Tier.Clock.WallMs),
            IsDelayed = config is not { IsCopyDisabled: false, CopyLagMs: 0 },
            UnknownObjects = tiered.UnknownObjects,
            AbandonedUploadMs = tiered.AbandonedUploadMs,
            Error = tiered.Error ?? "",
        };
        foreach (var segment in segments.All)
        {
            if (segment.State == RemoteSegmentState.DeleteStarted || segment.EndOffset <= view.LogStartOffset)
            {
                status.ExpiredSegments++;
                status.ExpiredBytes += segment.SizeBytes;
            }
            else if (segment.State == RemoteSegmentState.CopyFinished)
            {
                status.RemoteSegments++;
                status.DiscardedBytes += segment.FindValidEnd(view.Epochs) <= segment.StartOffset ? segment.SizeBytes : 0;
                status.RemoteBytes += segment.SizeBytes;
            }
        }

        return status;
    }

    /// <summary>Returns the replication factor of a partition's remote metadata if it is too low for the partition, or else 0.</summary>
    public static int CountFewMetadataReplicas(MetadataImage image, TopicImage topic, int index)
    {
        if (image.Topics.Find(TopicNames.RemoteLogMetadata) is not { } metadata)
        {
            return 0;
        }

        var count = Count(
            metadata.Partitions[new RemotePartition(topic.Name, topic.Id, index).GetMetadataPartition(metadata.Partitions.Length)]
        );
        return count < Count(topic.Partitions[index]) ? count : 0;

        static int Count(PartitionImage partition) => partition.Replicas.Length - partition.RemovingReplicas.Length;
    }
}

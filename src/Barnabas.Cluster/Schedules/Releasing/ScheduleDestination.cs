using Barnabas.Cluster.Metadata;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules.Releasing;

/// <summary>A target or check topic, as of one metadata image. Immutable.</summary>
public sealed record ScheduleDestination(TopicImage Topic, LogConfig Config)
{
    /// <summary>Whether more than one schedule topic releases records to this topic.</summary>
    public bool IsShared { get; init; }

    internal CompressionType Compression => Config.StoredCompression ?? CompressionType.None;

    /// <summary>Returns whether a partition has enough in-sync replicas to accept a release.</summary>
    internal bool HasMinIsr(PartitionImage partition) =>
        partition.Isr.Length >= Math.Min(Config.MinInsyncReplicas, partition.Replicas.Length);

    /// <summary>Returns the limits beyond which records are parked without an attempt.</summary>
    internal DestinationLimits GetLimits(bool isCheck)
    {
        var maxBytes = Math.Min(Config.MaxMessageBytes, Config.SegmentBytes);
        var isCompacted = (Config.Cleanup & CleanupPolicy.Compact) != 0;
        var maxDecompressedBytes = Math.Min(Config.MaxDecompressedMessageBytes, StoredRecords.GetAcceptedBytes(isCompacted));
        return new DestinationLimits(
            Topic.Name,
            Compression == CompressionType.None ? maxBytes : Math.Min(maxBytes, maxDecompressedBytes),
            isCompacted,
            isCheck
        )
        {
            Codec = Compression,
            CodecLevel = Config.StoredCompressionLevel,
        };
    }
}

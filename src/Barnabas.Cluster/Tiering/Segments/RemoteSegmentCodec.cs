using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;
using Barnabas.Log.Epochs;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Tiering.Segments;

/// <summary>Encodes and decodes the record values of <c>__remote_log_metadata</c>. Stateless.</summary>
public static class RemoteSegmentCodec
{
    private const uint FrameVersion = 1;

    /// <summary>Returns a batch that records the current states of some segments.</summary>
    public static byte[] CreateBatch(IEnumerable<RemoteSegment> segments, int brokerId, long nowMs)
    {
        using ByteWriter output = new(),
            value = new();
        using var batch = new RecordBatchBuilder(output);
        batch.Begin(new BatchOptions());
        foreach (var segment in segments)
        {
            value.Reset();
            (
                segment.State == RemoteSegmentState.CopyStarted
                    ? Describe(segment, brokerId, nowMs)
                    : DescribeUpdate(segment, brokerId, nowMs)
            ).Write(value);
            batch.Append(nowMs, default, value.Written);
        }

        batch.End();
        return output.Written.ToArray();
    }

    /// <summary>Returns the record with all properties of a segment. These records are framed like those of the metadata log.</summary>
    internal static MetadataRecord Describe(RemoteSegment segment, int brokerId, long nowMs) =>
        new(
            RemoteLogSegmentMetadataRecord.RecordType,
            0,
            new RemoteLogSegmentMetadataRecord
            {
                RemoteLogSegmentId = new()
                {
                    Id = segment.Id,
                    TopicIdPartition = new()
                    {
                        Name = segment.Partition.Topic,
                        Id = segment.Partition.TopicId,
                        Partition = segment.Partition.Index,
                    },
                },
                StartOffset = segment.StartOffset,
                EndOffset = segment.EndOffset - 1,
                BrokerId = brokerId,
                MaxTimestampMs = segment.MaxTimestampMs,
                EventTimestampMs = nowMs,
                SegmentLeaderEpochs =
                [
                    .. segment.Epochs.Select(entry => new RemoteLogSegmentMetadataRecord.SegmentLeaderEpochEntry
                    {
                        LeaderEpoch = entry.Epoch,
                        Offset = entry.StartOffset,
                    }),
                ],
                SegmentSizeInBytes = segment.SizeBytes,
                RemoteLogSegmentState = (sbyte)segment.State,
                TxnIndexEmpty = !segment.HasAborts,
            }
        );

    /// <summary>Reads a value. Returns a <see cref="RemoteSegment"/>, an update record, or null for a record without effect.</summary>
    /// <exception cref="MalformedException">The value is invalid or unknown.</exception>
    internal static object? Read(ref ByteReader reader) =>
        (reader.ReadUVarInt(), (long)reader.ReadUVarInt(), reader.ReadUVarInt()) switch
        {
            (FrameVersion, RemoteLogSegmentMetadataRecord.RecordType, 0) => Convert(RemoteLogSegmentMetadataRecord.Read(ref reader, 0)),
            (FrameVersion, RemoteLogSegmentMetadataUpdateRecord.RecordType, 0) => RemoteLogSegmentMetadataUpdateRecord.Read(ref reader, 0),
            (FrameVersion, RemotePartitionDeleteMetadataRecord.RecordType, 0) => null,
            var (frame, type, version) => throw new MalformedException($"frame {frame}, type {type} and version {version} are unknown"),
        };

    internal static RemoteSegmentState ParseState(sbyte state) =>
        Enum.IsDefined((RemoteSegmentState)state)
            ? (RemoteSegmentState)state
            : throw new MalformedException($"the segment state {state} is unknown");

    private static MetadataRecord DescribeUpdate(RemoteSegment segment, int brokerId, long nowMs) =>
        new(
            RemoteLogSegmentMetadataUpdateRecord.RecordType,
            0,
            new RemoteLogSegmentMetadataUpdateRecord
            {
                RemoteLogSegmentId = new()
                {
                    Id = segment.Id,
                    TopicIdPartition = new()
                    {
                        Name = segment.Partition.Topic,
                        Id = segment.Partition.TopicId,
                        Partition = segment.Partition.Index,
                    },
                },
                BrokerId = brokerId,
                EventTimestampMs = nowMs,
                RemoteLogSegmentState = (sbyte)segment.State,
            }
        );

    // The topic name becomes a part of a path, so it must be validated like the offsets.
    private static RemoteSegment Convert(RemoteLogSegmentMetadataRecord record)
    {
        var partition = record.RemoteLogSegmentId.TopicIdPartition;
        EpochEntry[] epochs =
        [
            .. record.SegmentLeaderEpochs.Select(entry => new EpochEntry(entry.LeaderEpoch, entry.Offset)).OrderBy(entry => entry.Epoch),
        ];
        if (
            TopicNames.Validate(partition.Name) is not null
            || record is { StartOffset: < 0 } or { EndOffset: long.MaxValue } or { SegmentSizeInBytes: < 0 }
            || record.EndOffset < record.StartOffset
            || epochs.Length == 0
            || Array.Exists(epochs, entry => entry.StartOffset > record.EndOffset + 1)
        )
        {
            throw new MalformedException($"the segment {record.RemoteLogSegmentId.Id} has an invalid topic, size, offset or epoch");
        }

        return new(
            new RemotePartition(partition.Name, partition.Id, partition.Partition),
            record.RemoteLogSegmentId.Id,
            record.StartOffset,
            record.EndOffset + 1,
            epochs
        )
        {
            SizeBytes = record.SegmentSizeInBytes,
            MaxTimestampMs = record.MaxTimestampMs,
            HasAborts = !record.TxnIndexEmpty,
            State = ParseState(record.RemoteLogSegmentState),
            ChangedMs = record.EventTimestampMs,
        };
    }
}

using System.Buffers.Binary;
using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Records;

/// <summary>
/// Updates header fields of a batch in place. Each span must be exactly one batch with a valid <see cref="RecordBatchHeader"/>. The
/// checksum does not cover the base offset and leader epoch; changing any other field requires a new checksum.
/// </summary>
public static class BatchStamp
{
    /// <summary>Writes the complete header, including the checksum, of a batch whose records are already in place.</summary>
    /// <param name="batch">The whole batch.</param>
    /// <param name="options">The remaining header fields.</param>
    /// <param name="count">The number of records.</param>
    /// <param name="lastOffsetDelta">The last offset minus the base offset.</param>
    /// <param name="baseTimestampMs">The time that record timestamps are relative to.</param>
    /// <param name="maxTimestampMs">The largest record timestamp, or the log append time.</param>
    public static void SetHeader(
        Span<byte> batch,
        in BatchOptions options,
        int count,
        int lastOffsetDelta,
        long baseTimestampMs,
        long maxTimestampMs
    )
    {
        SetBaseOffset(batch, options.BaseOffset);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchHeader.BatchLengthAt..], batch.Length - RecordBatchHeader.LengthPrefixBytes);
        SetPartitionLeaderEpoch(batch, options.PartitionLeaderEpoch);
        batch[RecordBatchHeader.MagicAt] = (byte)RecordBatchHeader.MagicV2;
        BinaryPrimitives.WriteInt16BigEndian(batch[RecordBatchHeader.AttributesAt..], options.Attributes);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchHeader.LastOffsetDeltaAt..], lastOffsetDelta);
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchHeader.BaseTimestampAt..], baseTimestampMs);
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchHeader.MaxTimestampAt..], maxTimestampMs);
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchHeader.ProducerIdAt..], options.ProducerId);
        BinaryPrimitives.WriteInt16BigEndian(batch[RecordBatchHeader.ProducerEpochAt..], options.ProducerEpoch);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchHeader.BaseSequenceAt..], options.BaseSequence);
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchHeader.RecordCountAt..], count);
        SetCrc(batch);
    }

    public static void SetBaseOffset(Span<byte> batch, long baseOffset) =>
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchHeader.BaseOffsetAt..], baseOffset);

    public static void SetPartitionLeaderEpoch(Span<byte> batch, int leaderEpoch) =>
        BinaryPrimitives.WriteInt32BigEndian(batch[RecordBatchHeader.PartitionLeaderEpochAt..], leaderEpoch);

    /// <summary>
    /// Sets the largest timestamp and the timestamp type. If either changes, unused attribute bits are cleared as in Kafka, and the
    /// checksum is recomputed. The base timestamp and the records are unchanged, even for LogAppendTime.
    /// </summary>
    public static void SetMaxTimestamp(Span<byte> batch, TimestampType type, long maxTimestampMs)
    {
        var attributes = BinaryPrimitives.ReadInt16BigEndian(batch[RecordBatchHeader.AttributesAt..]);
        var stamped = (short)((attributes & ~RecordBatchHeader.TimestampTypeBit) | ((int)type << 3));
        var before = BinaryPrimitives.ReadInt64BigEndian(batch[RecordBatchHeader.MaxTimestampAt..]);
        if (stamped == attributes && before == maxTimestampMs)
        {
            return;
        }

        BinaryPrimitives.WriteInt16BigEndian(batch[RecordBatchHeader.AttributesAt..], (short)(stamped & RecordBatchHeader.AttributesMask));
        BinaryPrimitives.WriteInt64BigEndian(batch[RecordBatchHeader.MaxTimestampAt..], maxTimestampMs);
        SetCrc(batch);
    }

    /// <summary>Recomputes and writes the checksum.</summary>
    public static void SetCrc(Span<byte> batch) =>
        BinaryPrimitives.WriteUInt32BigEndian(batch[RecordBatchHeader.CrcAt..], ComputeCrc(batch));

    /// <summary>Returns the CRC-32C of a batch, from its attributes to its end.</summary>
    public static uint ComputeCrc(ReadOnlySpan<byte> batch) => Crc32C.Compute(batch[RecordBatchHeader.AttributesAt..]);
}

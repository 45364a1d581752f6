using System.Buffers.Binary;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Batches;

/// <summary>
/// The metadata of a batch in a segment file, for any magic. The bytes are not trusted. Magic 0 and 1 occur in old directories, where each
/// entry has a single offset: for a compressed message set, that of its last message.
/// </summary>
internal readonly struct StoredBatch
{
    /// <summary>The number of bytes that suffices to read a header of any magic.</summary>
    internal const int HeaderBytes = RecordBatchHeader.HeaderBytes;

    /// <summary>The size of the smallest magic 0 entry: offset, size, checksum, magic, attributes and two empty fields.</summary>
    internal const int MinLegacyBytes = 26;

    private StoredBatch(in RecordBatchHeader header)
    {
        Header = header;
        Magic = RecordBatchHeader.MagicV2;
        BaseOffset = header.BaseOffset;
        LastOffset = header.LastOffset;
        SizeBytes = header.SizeBytes;
        MaxTimestamp = header.MaxTimestamp;
        LeaderEpoch = header.PartitionLeaderEpoch;
    }

    private StoredBatch(ReadOnlySpan<byte> bytes, sbyte magic, long sizeBytes)
    {
        Magic = magic;
        BaseOffset = LastOffset = BinaryPrimitives.ReadInt64BigEndian(bytes);
        SizeBytes = sizeBytes;
        MaxTimestamp = magic == 1 ? BinaryPrimitives.ReadInt64BigEndian(bytes[18..]) : -1;
        LeaderEpoch = -1;
    }

    /// <summary>The complete header. Empty for magic 0 and 1.</summary>
    internal RecordBatchHeader Header { get; }

    internal sbyte Magic { get; }

    internal long BaseOffset { get; }

    internal long LastOffset { get; }

    internal long SizeBytes { get; }

    internal long MaxTimestamp { get; }

    internal int LeaderEpoch { get; }

    /// <summary>Whether this is a transaction marker or a KRaft control batch.</summary>
    internal bool IsControl => Magic == RecordBatchHeader.MagicV2 && Header.IsControl;

    internal bool HasProducerId => Magic == RecordBatchHeader.MagicV2 && Header.HasProducerId;

    /// <summary>
    /// Reads the header at the start of the bytes, or returns false if it is invalid. The caller checks that the batch is complete.
    /// </summary>
    internal static bool TryRead(ReadOnlySpan<byte> bytes, out StoredBatch batch)
    {
        batch = default;
        if (!RecordBatchHeader.TryReadSize(bytes, out var sizeBytes, out var magic))
        {
            return false;
        }

        if (magic == RecordBatchHeader.MagicV2)
        {
            if (!RecordBatchHeader.TryRead(bytes, out var header) || header.LastOffsetDelta < 0 || header.BaseOffset < 0)
            {
                return false;
            }

            batch = new StoredBatch(header);
            return true;
        }

        if (magic is not (0 or 1) || sizeBytes < MinLegacyBytes || bytes.Length < MinLegacyBytes || bytes[0] >= 0x80)
        {
            return false;
        }

        batch = new StoredBatch(bytes, magic, sizeBytes);
        return true;
    }

    internal bool HasValidCrc(ReadOnlySpan<byte> batch) =>
        Magic == RecordBatchHeader.MagicV2 ? BatchStamp.ComputeCrc(batch) == Header.Crc : new BatchChecksum(batch).IsValid;

    /// <summary>
    /// Returns whether the bytes are complete, valid batches with ascending offsets at or above <paramref name="logEnd"/>.
    /// </summary>
    internal static bool AreValid(ReadOnlySpan<byte> bytes, long logEnd)
    {
        while (!bytes.IsEmpty)
        {
            if (
                !TryRead(bytes, out var batch)
                || batch.SizeBytes > bytes.Length
                || batch.BaseOffset < logEnd
                || !batch.HasValidCrc(bytes[..(int)batch.SizeBytes])
            )
            {
                return false;
            }

            logEnd = batch.LastOffset + 1;
            bytes = bytes[(int)batch.SizeBytes..];
        }

        return true;
    }
}

using System.Buffers.Binary;

namespace Barnabas.Protocol.Records;

/// <summary>
/// The compression codec of a record batch, stored in the low three bits of its attributes. Other values are unknown codecs.
/// </summary>
public enum CompressionType : byte
{
    None = 0,
    Gzip = 1,
    Snappy = 2,
    Lz4 = 3,
    Zstd = 4,
}

/// <summary>Whether a batch's timestamps come from the producer or the broker.</summary>
public enum TimestampType : byte
{
    CreateTime = 0,
    LogAppendTime = 1,
}

/// <summary>
/// The 61-byte big-endian header of a magic 2 record batch. The values are untrusted: a successful read does not validate them. Immutable.
/// </summary>
public readonly struct RecordBatchHeader
{
    /// <summary>The size of the header, which precedes the first record.</summary>
    public const int HeaderBytes = 61;

    /// <summary>The bytes that <see cref="BatchLength"/> excludes: the base offset and the length field.</summary>
    public const int LengthPrefixBytes = 12;

    /// <summary>The <see cref="BatchLength"/> of a batch without records.</summary>
    public const int MinBatchLength = HeaderBytes - LengthPrefixBytes;

    /// <summary>The only magic that Kafka 4 writes.</summary>
    public const sbyte MagicV2 = 2;

    /// <summary>The position of each field.</summary>
    public const int BaseOffsetAt = 0,
        BatchLengthAt = 8,
        PartitionLeaderEpochAt = 12,
        MagicAt = 16,
        CrcAt = 17,
        AttributesAt = 21,
        LastOffsetDeltaAt = 23,
        BaseTimestampAt = 27,
        MaxTimestampAt = 35,
        ProducerIdAt = 43,
        ProducerEpochAt = 51,
        BaseSequenceAt = 53,
        RecordCountAt = 57;

    /// <summary>The bits of <see cref="Attributes"/>.</summary>
    public const short CompressionMask = 0x07,
        TimestampTypeBit = 0x08,
        TransactionalBit = 0x10,
        ControlBit = 0x20,
        DeleteHorizonBit = 0x40;

    /// <summary>All defined bits of <see cref="Attributes"/>.</summary>
    public const short AttributesMask = 0x7F;

    private RecordBatchHeader(ReadOnlySpan<byte> bytes)
    {
        bytes = bytes[..HeaderBytes]; // One bounds check covers all fields.
        BaseOffset = BinaryPrimitives.ReadInt64BigEndian(bytes);
        BatchLength = BinaryPrimitives.ReadInt32BigEndian(bytes[BatchLengthAt..]);
        PartitionLeaderEpoch = BinaryPrimitives.ReadInt32BigEndian(bytes[PartitionLeaderEpochAt..]);
        Crc = BinaryPrimitives.ReadUInt32BigEndian(bytes[CrcAt..]);
        Attributes = BinaryPrimitives.ReadInt16BigEndian(bytes[AttributesAt..]);
        LastOffsetDelta = BinaryPrimitives.ReadInt32BigEndian(bytes[LastOffsetDeltaAt..]);
        BaseTimestamp = BinaryPrimitives.ReadInt64BigEndian(bytes[BaseTimestampAt..]);
        MaxTimestamp = BinaryPrimitives.ReadInt64BigEndian(bytes[MaxTimestampAt..]);
        ProducerId = BinaryPrimitives.ReadInt64BigEndian(bytes[ProducerIdAt..]);
        ProducerEpoch = BinaryPrimitives.ReadInt16BigEndian(bytes[ProducerEpochAt..]);
        BaseSequence = BinaryPrimitives.ReadInt32BigEndian(bytes[BaseSequenceAt..]);
        RecordCount = BinaryPrimitives.ReadInt32BigEndian(bytes[RecordCountAt..]);
    }

    /// <summary>The offset of the batch's original first record, which compaction may have removed.</summary>
    public long BaseOffset { get; }

    /// <summary>The number of bytes after the length field, at least <see cref="MinBatchLength"/>.</summary>
    public int BatchLength { get; }

    /// <summary>The epoch of the leader that appended the batch. Producers send -1. The checksum does not cover it.</summary>
    public int PartitionLeaderEpoch { get; }

    /// <summary>The stored CRC-32C of everything from the attributes to the end of the batch.</summary>
    public uint Crc { get; }

    /// <summary>The codec, timestamp type and flags. Bits 7 and higher are unused, and are preserved.</summary>
    public short Attributes { get; }

    /// <summary>The last offset minus <see cref="BaseOffset"/>. Compaction preserves it.</summary>
    public int LastOffsetDelta { get; }

    /// <summary>
    /// The time that record timestamps are relative to. It is also the delete horizon if <see cref="HasDeleteHorizon"/> is set.
    /// </summary>
    public long BaseTimestamp { get; }

    /// <summary>The largest record timestamp or the log append time, or -1 if there is none.</summary>
    public long MaxTimestamp { get; }

    /// <summary>The producer ID, or -1 for a non-idempotent producer.</summary>
    public long ProducerId { get; }

    public short ProducerEpoch { get; }

    /// <summary>The sequence number of the first record, or -1.</summary>
    public int BaseSequence { get; }

    /// <summary>The declared number of records.</summary>
    public int RecordCount { get; }

    /// <summary>The offset of the batch's original last record.</summary>
    public long LastOffset => BaseOffset + LastOffsetDelta;

    /// <summary>The offset after <see cref="LastOffset"/>.</summary>
    public long NextOffset => LastOffset + 1;

    /// <summary>The size of the whole batch. It is a long because an untrusted length could overflow an int.</summary>
    public long SizeBytes => LengthPrefixBytes + (long)BatchLength;

    public CompressionType Compression => (CompressionType)(Attributes & CompressionMask);

    public TimestampType TimestampType => (TimestampType)((Attributes & TimestampTypeBit) >> 3);

    public bool IsTransactional => (Attributes & TransactionalBit) != 0;

    public bool IsControl => (Attributes & ControlBit) != 0;

    public bool HasDeleteHorizon => (Attributes & DeleteHorizonBit) != 0;

    public bool HasProducerId => ProducerId >= 0;

    /// <summary>The sequence number of the last record, which wraps from <see cref="int.MaxValue"/> to 0.</summary>
    public int LastSequence => BaseSequence < 0 ? -1 : (int)(((long)BaseSequence + LastOffsetDelta) & int.MaxValue);

    /// <summary>
    /// Reads a header. Returns false if there are fewer than <see cref="HeaderBytes"/> bytes, the magic is not 2, or the length is below
    /// <see cref="MinBatchLength"/>. The caller checks that all <see cref="SizeBytes"/> are present.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out RecordBatchHeader header)
    {
        if (bytes.Length < HeaderBytes || (sbyte)bytes[MagicAt] != MagicV2)
        {
            header = default;
            return false;
        }

        header = new RecordBatchHeader(bytes);
        return header.BatchLength >= MinBatchLength;
    }

    /// <summary>
    /// Reads the size and magic of a batch of any magic, including 0 and 1, which old log directories contain. Returns false if there are
    /// fewer than 17 bytes, or the length is negative.
    /// </summary>
    public static bool TryReadSize(ReadOnlySpan<byte> bytes, out long sizeBytes, out sbyte magic)
    {
        if (bytes.Length <= MagicAt)
        {
            sizeBytes = 0;
            magic = 0;
            return false;
        }

        sizeBytes = LengthPrefixBytes + (long)BinaryPrimitives.ReadInt32BigEndian(bytes[BatchLengthAt..]);
        magic = (sbyte)bytes[MagicAt];
        return sizeBytes >= LengthPrefixBytes;
    }
}

namespace Barnabas.Protocol.Records;

/// <summary>
/// The header fields of a batch to be built. Create it with <c>new()</c>, which sets the values of an ordinary batch; <c>default</c> is not
/// valid.
/// </summary>
public readonly record struct BatchOptions()
{
    public long BaseOffset { get; init; }

    /// <summary>The leader epoch, or -1 if the leader will set it.</summary>
    public int PartitionLeaderEpoch { get; init; } = -1;

    public CompressionType Compression { get; init; }

    /// <summary>The codec-specific level, or <see cref="CompressionLevels.Default"/>.</summary>
    public int CompressionLevel { get; init; } = CompressionLevels.Default;

    /// <summary>If not negative, the batch uses LogAppendTime with this timestamp.</summary>
    public long LogAppendTimeMs { get; init; } = -1;

    /// <summary>The producer ID, or -1 for a non-idempotent producer.</summary>
    public long ProducerId { get; init; } = -1;

    public short ProducerEpoch { get; init; } = -1;

    /// <summary>The sequence number of the first record, or -1.</summary>
    public int BaseSequence { get; init; } = -1;

    public bool IsTransactional { get; init; }

    public bool IsControl { get; init; }

    /// <summary>If not negative, the time at which compaction may remove the batch's tombstones.</summary>
    public long DeleteHorizonMs { get; init; } = -1;

    internal short Attributes =>
        (short)(
            (int)Compression
            | (LogAppendTimeMs >= 0 ? RecordBatchHeader.TimestampTypeBit : 0)
            | (IsTransactional ? RecordBatchHeader.TransactionalBit : 0)
            | (IsControl ? RecordBatchHeader.ControlBit : 0)
            | (DeleteHorizonMs >= 0 ? RecordBatchHeader.DeleteHorizonBit : 0)
        );
}

/// <summary>The compression levels of the codecs, with Kafka's ranges and defaults.</summary>
public static class CompressionLevels
{
    /// <summary>Selects the codec's default level: 6 for gzip, 9 for lz4, and 3 for zstd.</summary>
    public const int Default = int.MinValue;

    public const int MinGzip = 1,
        MaxGzip = 9,
        MinLz4 = 1,
        MaxLz4 = 17,
        Lz4Default = 9,
        MinZstd = -131072,
        MaxZstd = 22,
        ZstdDefault = 3;
}

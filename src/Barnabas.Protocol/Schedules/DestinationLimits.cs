using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;

namespace Barnabas.Protocol.Schedules;

/// <summary>The limits that a target or check topic places on released records. Immutable.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="MaxBatchBytes">The topic's maximum batch size.</param>
/// <param name="KeysRequired">Whether the topic is compacted.</param>
/// <param name="IsCheck">Whether the records are sent as checks, which have more headers.</param>
public readonly record struct DestinationLimits(string Topic, int MaxBatchBytes, bool KeysRequired, bool IsCheck)
{
    // Upper bounds for a record's fixed fields and the headers that the broker adds. A check includes the longest possible topic name.
    private const int ReleaseOverheadBytes = 120,
        CheckOverheadBytes = 480;

    // Upper bounds for what a codec adds: a share of the input, and its framing.
    private const int CodecMarginDivisor = 16,
        CodecFrameBytes = 64;

    // An upper bound for what the actual due time and offset add to the batch of a trial.
    private const int TrialMarginBytes = 48;

    /// <summary>The codec in which the topic stores batches.</summary>
    public CompressionType Codec { get; init; }

    /// <summary>The level of that codec.</summary>
    public int CodecLevel { get; init; }

    /// <summary>Returns the limits for uncompressed records that fit even if the codec enlarges them, as it does random bytes.</summary>
    public DestinationLimits WithCodecMargin() =>
        Codec == CompressionType.None
            ? this
            : this with
            {
                MaxBatchBytes = MaxBatchBytes - (MaxBatchBytes / CodecMarginDivisor) - CodecFrameBytes,
            };

    /// <summary>Returns an upper bound for the size of a released record.</summary>
    public int GetRecordBytes(int payloadBytes) => payloadBytes + (IsCheck ? CheckOverheadBytes : ReleaseOverheadBytes);

    /// <summary>Returns whether the topic accepts a batch that has only this record.</summary>
    public bool Accepts(int payloadBytes, bool hasKey) => (hasKey || !KeysRequired) && payloadBytes <= MaxPayloadBytes;

    /// <summary>Compresses a record as its release would, and returns whether the topic accepts the result. This is slow.</summary>
    public bool FitsCompressed(Record record)
    {
        using var bytes = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        using var writer = new ScheduledRecordWriter(batch, Topic, partition: 0, nowMs: 0);
        batch.Begin(new BatchOptions { Compression = Codec, CompressionLevel = CodecLevel });
        writer.AppendReleased(record, default, isCheck: false);
        return (long)batch.End() + TrialMarginBytes + GetRecordBytes(0) - ReleaseOverheadBytes <= MaxBatchBytes;
    }

    /// <summary>The maximum size of a record's key, value and headers.</summary>
    public int MaxPayloadBytes => MaxBatchBytes - RecordBatchHeader.HeaderBytes - GetRecordBytes(0);
}

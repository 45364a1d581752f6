using Barnabas.Base.Bytes;
using Barnabas.Client.Connections;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Client.Producing;

/// <summary>
/// The records of one partition that are sent together. While open, it is owned by the holder of its queue's lock. Once closed, its records
/// are immutable, and its other state is owned by the loop. Its block is freed when the batch has completed and no connection still has to
/// write it.
/// </summary>
internal sealed unsafe class OutgoingBatch(BufferLease block, BatchResults results, long serial, long openedUs)
{
    /// <summary>A record's index must fit the 16-bit token of a ValueTask.</summary>
    private const int MaxCount = ushort.MaxValue;

    private long _maxTimestampMs = -1;

    /// <summary>The level for <see cref="IsOversized"/> batches. It usually beats every other codec.</summary>
    private const int OversizedZstdLevel = 12;

    /// <summary>Whether the batch was too large for the broker, and is compressed with zstd whatever the producer's codec is.</summary>
    public bool IsOversized { get; set; }

    /// <summary>The encoded, uncompressed records.</summary>
    public BufferLease Block { get; private set; } = block;

    /// <summary>The size of the records in bytes.</summary>
    public int Length { get; private set; }

    public int Count { get; private set; }

    /// <summary>The timestamp of the first record, to which the others are relative.</summary>
    public long BaseTimestampMs { get; private set; }

    public BatchResults Results => results;

    /// <summary>The index of the first record in <see cref="Results"/>, which is above 0 only after a split.</summary>
    public int FirstResult { get; init; }

    /// <summary>A number that increases with each batch of the client, and so orders the batches of a partition.</summary>
    public long Serial => serial;

    /// <summary>When the first record was appended, in monotonic microseconds.</summary>
    public long OpenedUs => openedUs;

    /// <summary>The number of times that the batch was sent.</summary>
    public int Attempts { get; set; }

    /// <summary>Whether the leader may have appended an attempt with the current sequence number.</summary>
    public bool MayBeWritten { get; set; }

    /// <summary>The earliest time for a retry, in monotonic microseconds.</summary>
    public long BackoffUntilUs { get; set; }

    /// <summary>The failure of the last attempt.</summary>
    public CallFailure? LastFailure { get; set; }

    /// <summary>Whether the records have a result. An attempt may still be in flight.</summary>
    public bool IsCompleted { get; set; }

    /// <summary>The producer ID. Like the epoch and the sequence number, it is -1 until it is assigned.</summary>
    public long ProducerId { get; set; } = -1;

    public short ProducerEpoch { get; set; } = -1;

    public int Sequence { get; set; } = -1;

    /// <summary>The size of the last attempt on the wire, or 0 before the first.</summary>
    public int SentBytes { get; private set; }

    /// <summary>The flushes that are waiting for this batch.</summary>
    public List<FlushTracker>? Flushes { get; set; }

    /// <summary>Whether this batch precedes another in the partition.</summary>
    public bool IsBefore(OutgoingBatch other) => (Serial, FirstResult).CompareTo((other.Serial, other.FirstResult)) < 0;

    /// <summary>
    /// Appends a record. Returns false if the block or the count is full, or if a non-empty batch would exceed the size limit.
    /// </summary>
    public bool TryAppend(in SerializedRecord record, int maxBytes = int.MaxValue)
    {
        if (record.MaxSize > Block.CapacityBytes - Length || Count == MaxCount || (Count > 0 && Length + record.MaxSize > maxBytes))
        {
            return false;
        }

        if (Count == 0)
        {
            BaseTimestampMs = record.TimestampMs;
        }

        var pointer = Block.Pointer;
        Length = (int)(RecordEncoder.Write(pointer + Length, Count, record.TimestampMs - BaseTimestampMs, record) - pointer);
        _maxTimestampMs = Math.Max(_maxTimestampMs, record.TimestampMs);
        Count++;
        return true;
    }

    /// <summary>Moves the records to a larger block.</summary>
    public void Grow(BufferLease larger)
    {
        Block.Span[..Length].CopyTo(larger.Span);
        Block.Release();
        Block = larger;
    }

    /// <summary>
    /// Writes the length-prefixed batch into a Produce request, uncompressed if compression does not shrink it. Runs on the thread that
    /// writes to the connection.
    /// </summary>
    public void Write(ByteWriter output, CompressionType codec, int level, bool isTransactional)
    {
        if (IsOversized)
        {
            codec = CompressionType.Zstd;
            level = OversizedZstdLevel;
        }

        var records = Block.Span[..Length];
        var plainSize = RecordBatchHeader.HeaderBytes + Length;
        var start = output.Length;
        if (codec != CompressionType.None)
        {
            output.Take(RecordBatchHeader.HeaderBytes);
            RecordCompression.Compress(codec, level, records, output);
            if (output.Length - start >= plainSize)
            {
                output.Truncate(start);
                codec = CompressionType.None;
            }
        }

        if (codec == CompressionType.None)
        {
            output.WriteUVarInt((uint)plainSize + 1);
            start = output.Length;
            output.Take(RecordBatchHeader.HeaderBytes);
            output.WriteSpan(records);
        }
        else
        {
            start = PrefixCompactLength(output, start);
        }

        SentBytes = output.Length - start;
        var options = new BatchOptions
        {
            Compression = codec,
            ProducerId = ProducerId,
            ProducerEpoch = ProducerEpoch,
            BaseSequence = Sequence,
            IsTransactional = isTransactional,
        };
        BatchStamp.SetHeader(output.At(start, SentBytes), options, Count, Count - 1, BaseTimestampMs, _maxTimestampMs);
    }

    /// <summary>
    /// Inserts a compact length prefix before the bytes written since <paramref name="start"/>, and returns their new position.
    /// </summary>
    private static int PrefixCompactLength(ByteWriter output, int start)
    {
        var size = output.Length - start;
        var prefix = ByteWriter.UVarIntSize((uint)size + 1);
        output.Take(prefix);
        output.At(start, size).CopyTo(output.At(start + prefix, size));
        output.Truncate(start);
        output.WriteUVarInt((uint)size + 1);
        output.Take(size);
        return start + prefix;
    }
}

using Barnabas.Base.Bytes;
using Barnabas.Client.Connections;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Client.Producing;

/// <summary>
/// Records of one partition that are sent together. While it is open it belongs to whoever holds its queue's lock; closed, its records never
/// change, and the rest is the loop's. Its block is free again when the batch is over and no connection has yet to write it.
/// </summary>
internal sealed unsafe class Batch(BufferLease block, BatchResults results, long serial, long openedUs)
{
    /// <summary>As many as a result can tell apart.</summary>
    private const int CountMax = ushort.MaxValue;

    private long _maxTimestampMs = -1;

    /// <summary>The records, as they are.</summary>
    public BufferLease Block { get; private set; } = block;

    /// <summary>Bytes of the records.</summary>
    public int Length { get; private set; }

    public int Count { get; private set; }

    /// <summary>The first record's timestamp, which the others are relative to.</summary>
    public long BaseTimestampMs { get; private set; }

    public BatchResults Results => results;

    /// <summary>Index of the first record in <see cref="Results"/>; above 0 where a batch was split.</summary>
    public int FirstResult { get; init; }

    /// <summary>Grows with each batch of the client: the order in which a partition gets them.</summary>
    public long Serial => serial;

    /// <summary>When its first record came, monotonic microseconds.</summary>
    public long OpenedUs => openedUs;

    /// <summary>Times that it was sent.</summary>
    public int Attempts { get; set; }

    /// <summary>
    /// True when an attempt under its present sequence number ended in a way that leaves open whether the leader appended it.
    /// </summary>
    public bool MayBeWritten { get; set; }

    /// <summary>Not to be sent again before this, monotonic microseconds.</summary>
    public long RestsUntilUs { get; set; }

    /// <summary>The last thing that went wrong with it.</summary>
    public CallFault? LastFault { get; set; }

    /// <summary>True once its records have a result; it may still be on its way.</summary>
    public bool IsOver { get; set; }

    /// <summary>Who wrote it, and its place in that producer's order; -1 as long as it has none.</summary>
    public long ProducerId { get; set; } = -1;

    public short ProducerEpoch { get; set; } = -1;

    public int Sequence { get; set; } = -1;

    /// <summary>Bytes that it had on the wire when it was last written; 0 before.</summary>
    public int SentBytes { get; private set; }

    /// <summary>Flushes that wait for it.</summary>
    public List<Flush>? Flushes { get; set; }

    /// <summary>True when this one has its place in the partition before the other.</summary>
    public bool IsBefore(Batch other) => (Serial, FirstResult).CompareTo((other.Serial, other.FirstResult)) < 0;

    /// <summary>Writes a record behind the others; false when the block or the count is full, or so many bytes would be passed by several.</summary>
    public bool TryAppend(in OutgoingBytes record, int bytesMax = int.MaxValue)
    {
        if (record.SizeMax > Block.CapacityBytes - Length || Count == CountMax || (Count > 0 && Length + record.SizeMax > bytesMax))
        {
            return false;
        }

        if (Count == 0)
        {
            BaseTimestampMs = record.TimestampMs;
        }

        var at = Block.Pointer;
        Length = (int)(RecordEncoder.Write(at + Length, Count, record.TimestampMs - BaseTimestampMs, record) - at);
        _maxTimestampMs = Math.Max(_maxTimestampMs, record.TimestampMs);
        Count++;
        return true;
    }

    /// <summary>Moves to a larger block.</summary>
    public void Grow(BufferLease larger)
    {
        Block.Span[..Length].CopyTo(larger.Span);
        Block.Release();
        Block = larger;
    }

    /// <summary>Writes the batch as a Produce request has it, its length included. On a connection's thread.</summary>
    public void Write(ByteWriter output, CompressionType codec, int level, bool isTransactional)
    {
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
            Compression = codec, ProducerId = ProducerId, ProducerEpoch = ProducerEpoch, BaseSequence = Sequence, IsTransactional = isTransactional,
        };
        BatchStamp.SetHeader(output.At(start, SentBytes), options, Count, Count - 1, BaseTimestampMs, _maxTimestampMs);
    }

    /// <summary>Puts the length, plus one, before what was written since <paramref name="start"/>; returns where that begins now.</summary>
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

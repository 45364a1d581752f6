using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Broker.Shares;

/// <summary>
/// Builds the record batches for some dead letters, with Kafka's headers. Blocks on the disk if the group copies keys and values. Owned by
/// one job of the <see cref="DeadLetterWriter"/>.
/// </summary>
internal sealed class DeadLetterBatches(DeadLetters letters)
{
    private const int HeaderCount = 6, RecordOverheadBytes = 32, TargetBatchBytes = 512 << 10, MaxSourceBytes = 256 << 20;

    private int _rangeIndex;
    private long _offset = letters.Ranges[0].FirstOffset;

    public bool IsDone => _rangeIndex == letters.Ranges.Count;

    /// <summary>
    /// Builds the next batch. A letter loses its key and value if the source record is gone or unreadable, or if the letter would exceed
    /// the topic's size limit; its headers still identify the record.
    /// </summary>
    /// <exception cref="IOException">The disk failed. The next call starts at the same letter.</exception>
    public byte[] BuildNext(LogConfig destination, long nowMs, out int count)
    {
        var maxBytes = Math.Min(Math.Min(destination.MaxMessageBytes, destination.SegmentBytes), destination.MaxDecompressedMessageBytes);
        using ByteWriter output = new(), headers = new(), source = new();
        using var batch = new RecordBatchBuilder(output);
        batch.Begin(new BatchOptions { Compression = destination.StoredCompression ?? CompressionType.None });
        var (index, offset, sourceHeader) = (_rangeIndex, _offset, (RecordBatchHeader?)null);
        var reader = new RecordReader([], count: 0);
        while (index < letters.Ranges.Count)
        {
            if (letters.Settings.CopiesDeadLetterRecords && (sourceHeader is null || offset > sourceHeader.Value.LastOffset))
            {
                sourceHeader = ReadSourceBatch(offset, source);
                reader = new RecordReader(source.Written, sourceHeader?.RecordCount ?? 0);
            }

            WriteHeaders(headers, letters.Ranges[index], offset);
            var isFound = TryFind(ref reader, offset - (sourceHeader?.BaseOffset ?? 0), out var record);
            var fixedBytes = headers.Length + RecordOverheadBytes;
            var copiedBytes = isFound ? (long)record.Key.Span.Length + record.Value.Span.Length : 0;
            var isCopied = isFound && RecordBatchHeader.HeaderBytes + fixedBytes + copiedBytes <= maxBytes;
            if (batch.Count > 0 && batch.SizeBytes + fixedBytes + (isCopied ? copiedBytes : 0) > Math.Min(maxBytes, TargetBatchBytes))
            {
                break;
            }

            batch.Append(
                batch.Count, nowMs, isCopied ? record.Key : default, isCopied ? record.Value : default, HeaderCount, headers.Written);
            if (offset++ == letters.Ranges[index].LastOffset && ++index < letters.Ranges.Count)
            {
                offset = letters.Ranges[index].FirstOffset;
            }
        }

        (_rangeIndex, _offset, count) = (index, offset, batch.Count);
        batch.End();
        return output.Written.ToArray();
    }

    // The reader stays before the first record that is not below the offset delta.
    private static bool TryFind(scoped ref RecordReader reader, long offsetDelta, out Record record)
    {
        try
        {
            for (var ahead = reader; ahead.TryRead(out record); reader = ahead)
            {
                if (record.OffsetDelta >= offsetDelta)
                {
                    return record.OffsetDelta == offsetDelta;
                }
            }
        }
        catch (MalformedException)
        {
            record = default;
        }

        return false;
    }

    /// <summary>Reads the uncompressed records of the batch at an offset. Returns null if there is no valid batch.</summary>
    private RecordBatchHeader? ReadSourceBatch(long offset, ByteWriter records)
    {
        records.Reset();
        LogSlice slice;
        do
        {
            // A new leader resumes letters before its high watermark has reached their records.
            slice = letters.Source.View.Slice(offset, 0, ReadLimit.LogEnd, minOneBatch: true);
        }
        while (slice.IsStale);

        try
        {
            var bytes = new byte[slice.Bytes.Length];
            if (slice.Bytes.IsEmpty || slice.Bytes.Data.Read(bytes, slice.Bytes.Position) != bytes.Length
                || !RecordBatchHeader.TryRead(bytes, out var header) || BatchStamp.ComputeCrc(bytes) != header.Crc)
            {
                return null;
            }

            var body = bytes.AsSpan(RecordBatchHeader.HeaderBytes);
            if (header.Compression == CompressionType.None)
            {
                records.WriteSpan(body);
                return header;
            }

            return RecordCompression.Decompress(header.Compression, body, records, MaxSourceBytes) == ErrorCode.None ? header : null;
        }
        finally
        {
            slice.Bytes.Release();
        }
    }

    private void WriteHeaders(ByteWriter headers, DeadLetterRange range, long offset)
    {
        void Write(ReadOnlySpan<byte> key, string value) =>
            RecordHeaders.Write(headers, key, (ReadOnlySpan<byte>)Encoding.UTF8.GetBytes(value));
        headers.Reset();
        Write("__dlq.errors.topic"u8, letters.Source.Partition.Topic);
        Write("__dlq.errors.partition"u8, letters.Source.Partition.Partition.ToString(CultureInfo.InvariantCulture));
        Write("__dlq.errors.offset"u8, offset.ToString(CultureInfo.InvariantCulture));
        Write("__dlq.errors.group"u8, letters.GroupId);
        Write("__dlq.errors.delivery.count"u8, range.DeliveryCount.ToString(CultureInfo.InvariantCulture));
        Write("__dlq.errors.message"u8, range.IsRejected ? "Offset rejected by client." : "Offset delivery count exceeded the threshold.");
    }
}

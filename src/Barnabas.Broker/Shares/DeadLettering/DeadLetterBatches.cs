using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Shares;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Broker.Shares.DeadLettering;

/// <summary>A batch of dead letters. Immutable.</summary>
/// <param name="Bytes">The encoded batch.</param>
/// <param name="Count">The number of letters.</param>
/// <param name="OmittedOffsets">The source offsets whose key and value should have been copied, but were not.</param>
internal sealed record DeadLetterBatch(byte[] Bytes, int Count, IReadOnlyList<long> OmittedOffsets);

/// <summary>
/// Builds the record batches for some dead letters, with Kafka's headers. Blocks on the disk if the group copies keys and values. Owned by
/// one job of the <see cref="DeadLetterWriter"/>.
/// </summary>
internal sealed class DeadLetterBatches(DeadLetters letters)
{
    private const int HeaderCount = 6,
        RecordOverheadBytes = 32,
        TargetBatchBytes = 512 << 10;

    private Position _position = new(0, letters.Ranges[0].FirstOffset),
        _builtEnd;

    /// <summary>The size beyond which this broker could not read a compressed letter again.</summary>
    public int MaxDecompressedBytes { get; init; } = StoredRecords.MaxBytes;

    public bool IsDone => _position.RangeIndex == letters.Ranges.Count;

    /// <summary>Moves past the batch that was built last.</summary>
    public void Advance() => _position = _builtEnd;

    /// <summary>
    /// Builds a batch from the current position. A letter loses its key and value if the source record is gone or unreadable, or if the
    /// letter exceeds the topic's size limit even when it is compressed; its headers still identify the record. Returns null if a
    /// source record may be readable later; <paramref name="read"/> then has the reason.
    /// </summary>
    public DeadLetterBatch? Build(LogConfig destination, long nowMs, out ReadResult read)
    {
        read = ReadResult.Completed;

        // The margin allows for a codec that enlarges the records.
        var sharedBytes = Math.Min(TargetBatchBytes, Math.Min(GetMaxBytes(destination), destination.MaxDecompressedMessageBytes) / 4 * 3);
        using ByteWriter output = new(),
            headers = new(),
            source = new();
        using var batch = new RecordBatchBuilder(output);
        batch.Begin(new BatchOptions { Compression = destination.StoredCompression ?? CompressionType.None });
        var omitted = new List<long>();
        RecordBatchHeader? sourceHeader = null;
        var reader = new RecordReader([], count: 0);
        for (_builtEnd = _position; _builtEnd.RangeIndex < letters.Ranges.Count; _builtEnd = GetNext(_builtEnd))
        {
            var offset = _builtEnd.Offset;
            if (letters.Settings.CopiesDeadLetterRecords && (sourceHeader is null || offset > sourceHeader.Value.LastOffset))
            {
                // A new leader resumes letters before its high watermark has reached their records.
                read = PartitionReader.Copy(letters.Source, new ReadRange(offset, MaxBytes: 0, ReadLimit.LogEnd), out var bytes);
                // The source records of a whole batch of letters may not fit into the cache of tiered storage together.
                if (read.IsPending && batch.Count > 0)
                {
                    break;
                }

                if (read.ShouldRetry)
                {
                    return null;
                }

                try
                {
                    sourceHeader = DecodeSourceBatch(bytes, source);
                }
                catch (DecompressionLimitException) when (batch.Count > 0)
                {
                    break;
                }
                catch (DecompressionLimitException e)
                {
                    read = new ReadResult(ReadStatus.Failed, ErrorCode.MessageTooLarge, e);
                    return null;
                }

                reader = new RecordReader(source.Written, sourceHeader?.RecordCount ?? 0);
            }

            WriteHeaders(headers, letters.Ranges[_builtEnd.RangeIndex], offset);
            var isCopied = TryFind(ref reader, offset - (sourceHeader?.BaseOffset ?? 0), out var record);
            var copiedBytes = isCopied ? (long)record.Key.Span.Length + record.Value.Span.Length : 0;
            var isFull = batch.SizeBytes + headers.Length + RecordOverheadBytes + copiedBytes > sharedBytes;
            if (isFull && batch.Count > 0)
            {
                break;
            }

            if (isFull && isCopied && BuildAlone(record, headers, destination, nowMs) is { } alone)
            {
                _builtEnd = GetNext(_builtEnd);
                return new DeadLetterBatch(alone, Count: 1, omitted);
            }

            isCopied &= !isFull;
            if (!isCopied && letters.Settings.CopiesDeadLetterRecords)
            {
                omitted.Add(offset);
            }

            batch.Append(
                batch.Count,
                nowMs,
                isCopied ? record.Key : default,
                isCopied ? record.Value : default,
                HeaderCount,
                headers.Written
            );
        }

        batch.End();
        return new DeadLetterBatch(output.Written.ToArray(), batch.Count, omitted);
    }

    private static int GetMaxBytes(LogConfig destination) => Math.Min(destination.MaxMessageBytes, destination.SegmentBytes);

    /// <summary>Builds a batch for one large letter, with the first permitted codec that makes it fit. Returns null if none does.</summary>
    private byte[]? BuildAlone(in Record record, ByteWriter headers, LogConfig destination, long nowMs)
    {
        var recordBytes = (long)record.Key.Span.Length + record.Value.Span.Length + headers.Length + RecordOverheadBytes;
        CompressionType[] codecs = destination.StoredCompression is { } stored
            ? [stored]
            : [CompressionType.None, CompressionType.Zstd, CompressionType.Gzip];
        foreach (var codec in codecs)
        {
            if (codec != CompressionType.None && recordBytes > Math.Min(destination.MaxDecompressedMessageBytes, MaxDecompressedBytes))
            {
                continue;
            }

            using var output = new ByteWriter();
            using var batch = new RecordBatchBuilder(output);
            batch.Begin(new BatchOptions { Compression = codec });
            batch.Append(0, nowMs, record.Key, record.Value, HeaderCount, headers.Written);
            batch.End();
            if (output.Length <= GetMaxBytes(destination))
            {
                return output.Written.ToArray();
            }
        }

        return null;
    }

    private Position GetNext(Position position)
    {
        if (position.Offset < letters.Ranges[position.RangeIndex].LastOffset)
        {
            return position with { Offset = position.Offset + 1 };
        }

        var index = position.RangeIndex + 1;
        return new Position(index, index < letters.Ranges.Count ? letters.Ranges[index].FirstOffset : -1);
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

    /// <summary>Writes the uncompressed records of a batch. Returns null if the bytes are not a valid batch.</summary>
    private static RecordBatchHeader? DecodeSourceBatch(byte[] bytes, ByteWriter records)
    {
        records.Reset();
        try
        {
            if (!RecordBatchHeader.TryRead(bytes, out var header) || BatchStamp.ComputeCrc(bytes) != header.Crc)
            {
                return null;
            }

            var body = bytes.AsSpan(RecordBatchHeader.HeaderBytes);
            if (header.Compression == CompressionType.None)
            {
                records.WriteSpan(body);
                return header;
            }

            return StoredRecords.Decompress(header, body, records) == ErrorCode.None ? header : null;
        }
        catch (MalformedException)
        {
            return null;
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

    /// <summary>A letter, by the index of its range and its source offset.</summary>
    private readonly record struct Position(int RangeIndex, long Offset);
}

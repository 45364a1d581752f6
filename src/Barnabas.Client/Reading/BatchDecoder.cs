using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Client.Reading;

/// <summary>Receives a record, and returns whether the next record is wanted.</summary>
internal delegate bool RecordVisitor(in RecordView record);

/// <summary>Visits the data records of fetched batches in place, and skips batches that cannot be read. Used by one caller.</summary>
/// <param name="onUnreadable">Receives the partition, the base offset and the reason for a batch that is skipped.</param>
internal sealed class BatchDecoder(Action<int, long, string> onUnreadable) : IDisposable
{
    // The console decodes batches in the broker's process.
    private static int MaxDecompressedBytes => Math.Min(64 << 20, StoredRecords.MaxBytes);

    private readonly AbortedProducers _aborted = new();
    private readonly ByteWriter _decompressed = new(0);

    /// <summary>The size of the batches that were read, after decompression.</summary>
    public long Bytes { get; private set; }

    /// <summary>Visits the records within a range, and returns the first offset of the range that was not covered.</summary>
    public long Read(FetchedBatches fetched, OffsetRange range, RecordVisitor visit) =>
        Read(fetched.Bytes, fetched.Result.Aborted, range, visit, fetched.Isolation);

    /// <inheritdoc cref="Read(FetchedBatches, OffsetRange, RecordVisitor)"/>
    public long Read(
        ReadOnlySpan<byte> batches,
        AbortedTransaction[] aborted,
        OffsetRange range,
        RecordVisitor visit,
        BatchIsolation isolation = default
    )
    {
        _aborted.Begin(aborted);
        var position = range.Start;
        for (var cursor = new BatchCursor(batches); position < range.End && cursor.TryRead(out var header, out var batch); )
        {
            if (header.BaseOffset >= range.End)
            {
                return range.End;
            }

            try
            {
                Bytes += batch.Length;
                var isAborted = _aborted.IsAborted(header, batch);
                var unresolved = isolation == BatchIsolation.Unstable && header.IsTransactional ? TransactionLabels.Unresolved : null;
                if (
                    (!isAborted || isolation == BatchIsolation.Stable)
                    && !header.IsControl
                    && header.NextOffset > position
                    && ReadBatch(header, batch, range, visit, isAborted ? TransactionLabels.Aborted : unresolved) is { } stoppedAt
                )
                {
                    return stoppedAt;
                }
            }
            catch (MalformedException malformed)
            {
                onUnreadable(range.Partition, header.BaseOffset, malformed.Message);
            }

            position = Math.Max(position, header.NextOffset);
        }

        return Math.Min(position, range.End);
    }

    public void Dispose() => _decompressed.Dispose();

    /// <summary>Visits the records of one batch. Returns the offset after the record at which the visitor stopped, or null.</summary>
    /// <exception cref="MalformedException">The batch cannot be read.</exception>
    public long? ReadBatch(
        in RecordBatchHeader header,
        ReadOnlySpan<byte> batch,
        OffsetRange range,
        RecordVisitor visit,
        string? transaction = null
    )
    {
        VerifyChecksum(header, batch);
        var error = Decompress(header, batch, _decompressed, MaxDecompressedBytes, out var records);
        if (error != ErrorCode.None)
        {
            throw new MalformedException(
                error == ErrorCode.MessageTooLarge
                    ? $"it exceeds {MaxDecompressedBytes >> 20} MiB when decompressed"
                    : "its compression codec is unknown"
            );
        }

        Bytes += records.Length + RecordBatchHeader.HeaderBytes - batch.Length;
        return ReadRecords(header, records, range, visit, transaction);
    }

    /// <summary>Throws <see cref="MalformedException"/> if a batch does not match its checksum.</summary>
    public static void VerifyChecksum(in RecordBatchHeader header, ReadOnlySpan<byte> batch)
    {
        if (BatchStamp.ComputeCrc(batch) != header.Crc)
        {
            throw new MalformedException("its checksum is invalid");
        }
    }

    /// <summary>Finds the records of a batch. Those of a compressed batch replace the contents of the buffer.</summary>
    /// <exception cref="MalformedException">The compressed data is corrupt.</exception>
    public static ErrorCode Decompress(
        in RecordBatchHeader header,
        ReadOnlySpan<byte> batch,
        ByteWriter buffer,
        int maxBytes,
        out ReadOnlySpan<byte> records
    )
    {
        records = batch[RecordBatchHeader.HeaderBytes..];
        if (header.Compression == CompressionType.None)
        {
            return ErrorCode.None;
        }

        buffer.Reset();
        var error = RecordCompression.Decompress(header.Compression, records, buffer, maxBytes);
        records = buffer.Written;
        return error;
    }

    /// <summary>Visits decompressed records. Returns the offset after the record at which the visitor stopped, or null.</summary>
    /// <exception cref="MalformedException">A record cannot be read.</exception>
    public static long? ReadRecords(
        in RecordBatchHeader header,
        ReadOnlySpan<byte> records,
        OffsetRange range,
        RecordVisitor visit,
        string? transaction = null
    )
    {
        var isAppendTime = header.TimestampType == TimestampType.LogAppendTime;
        for (var reader = new RecordReader(records, header.RecordCount); reader.TryRead(out var record); )
        {
            var offset = header.BaseOffset + record.OffsetDelta;
            if (
                offset >= range.Start
                && offset < range.End
                && !visit(
                    new RecordView
                    {
                        Partition = range.Partition,
                        Offset = offset,
                        Key = record.Key,
                        Value = record.Value,
                        Headers = record.Headers,
                        TimestampMs = isAppendTime ? header.MaxTimestamp : header.BaseTimestamp + record.TimestampDelta,
                        Transaction = transaction,
                    }
                )
            )
            {
                return offset + 1;
            }
        }

        return null;
    }
}

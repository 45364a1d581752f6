using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Log.Compaction;

/// <summary>Holds the decompressed records of one batch at a time. Owned by its compaction job.</summary>
internal sealed class BatchBody : IDisposable
{
    private readonly ByteWriter _records = new(64 << 10);

    /// <summary>Decompresses and parses a batch. Returns false if its records are unreadable despite a valid checksum.</summary>
    /// <exception cref="DecompressionLimitException">The job must end, or it could remove the tombstones of the batch's keys.</exception>
    internal bool TryLoad(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        _records.Reset();
        var body = batch[RecordBatchHeader.HeaderBytes..];
        try
        {
            var isReadable =
                header.Compression == CompressionType.None
                    ? CopyUncompressed(body)
                    : StoredRecords.Decompress(header, body, _records) == ErrorCode.None;
            var reader = CreateReader(header);
            var previousDelta = -1;
            while (isReadable && reader.TryRead(out var record))
            {
                isReadable = record.OffsetDelta > previousDelta && record.OffsetDelta <= header.LastOffsetDelta;
                previousDelta = record.OffsetDelta;
            }

            return isReadable;
        }
        catch (MalformedException)
        {
            return false;
        }
    }

    /// <summary>Returns a new reader over the records of the loaded batch.</summary>
    internal RecordReader CreateReader(in RecordBatchHeader header) => new(_records.Written, header.RecordCount);

    public void Dispose() => _records.Dispose();

    private bool CopyUncompressed(ReadOnlySpan<byte> body)
    {
        _records.WriteSpan(body);
        return true;
    }
}

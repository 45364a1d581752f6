using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Cluster.Reading;

/// <summary>Decodes the fetched batches of a state topic that any producer may have written. Stateless.</summary>
public static class BatchReplay
{
    /// <summary>The maximum decompressed size of a batch.</summary>
    public const int MaxRecordsBytes = 64 << 20;

    /// <summary>Visits the data records of each complete batch with their offsets, and then its header.</summary>
    /// <remarks><paramref name="onBatchStart"/> gets a separate reader, which also returns control records.</remarks>
    /// <exception cref="MalformedException">A batch is corrupt.</exception>
    public static void Run(
        ReadOnlySpan<byte> bytes,
        Action<Record, long> onRecord,
        Action<RecordBatchHeader> onBatchEnd,
        Action<RecordBatchHeader, RecordReader>? onBatchStart = null
    )
    {
        using var decompressed = new ByteWriter();
        for (; RecordBatchHeader.TryRead(bytes, out var header) && header.SizeBytes <= bytes.Length; bytes = bytes[(int)header.SizeBytes..])
        {
            var body = bytes[RecordBatchHeader.HeaderBytes..(int)header.SizeBytes];
            var isCompressed = header.Compression != CompressionType.None;
            decompressed.Reset();
            if (
                BatchStamp.ComputeCrc(bytes[..(int)header.SizeBytes]) != header.Crc
                || (isCompressed && StoredRecords.Decompress(header, body, decompressed, MaxRecordsBytes) != ErrorCode.None)
            )
            {
                throw new MalformedException($"the batch at offset {header.BaseOffset} is corrupt");
            }

            var records = new RecordReader(isCompressed ? decompressed.Written : body, header.RecordCount);
            onBatchStart?.Invoke(header, records);
            while (!header.IsControl && records.TryRead(out var record))
            {
                onRecord(record, header.BaseOffset + record.OffsetDelta);
            }

            onBatchEnd(header);
        }
    }
}

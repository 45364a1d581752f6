using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Protocol.Records.Validation;

/// <summary>
/// Rewrites a produced batch with its topic's codec. Offsets become consecutive from 0, and the base timestamp is that of the first record.
/// Timestamps and headers are kept; record attributes and unused batch attribute bits are dropped. This is slow, so call it on a background
/// thread.
/// </summary>
public static class BatchRewriter
{
    /// <summary>A hard limit on the decompressed size, whatever the batch rules allow, because the whole batch is held in memory.</summary>
    private const int MaxDecompressedBytes = 128 * 1024 * 1024;

    /// <summary>Validates and rewrites a batch for which <see cref="BatchCheck.Check"/> returned <see cref="BatchWork.Rewrite"/>.</summary>
    /// <param name="batch">Exactly one batch.</param>
    /// <param name="header">The batch's header.</param>
    /// <param name="rules">The codec, compression level and timestamp type.</param>
    /// <param name="output">The writer to append the new batch to. It is unchanged after an error.</param>
    /// <returns>An error, or the header of the new batch, whose timestamps are already final.</returns>
    public static BatchCheckResult Rewrite(ReadOnlySpan<byte> batch, in RecordBatchHeader header, in BatchRules rules, ByteWriter output)
    {
        var stored = rules.StoredCompression ?? header.Compression;
        var body = batch[RecordBatchHeader.HeaderBytes..];
        if (header.Compression == CompressionType.None)
        {
            return stored != CompressionType.None && body.Length > rules.MaxDecompressedBytes
                ? new(ErrorCode.MessageTooLarge, header)
                : Rewrite(body, header, stored, rules, output);
        }

        using var decompressed = new ByteWriter(Math.Max(body.Length, 4096));
        try
        {
            var error = RecordCompression.Decompress(
                header.Compression,
                body,
                decompressed,
                Math.Min(rules.MaxDecompressedBytes, MaxDecompressedBytes)
            );
            return error == ErrorCode.None
                ? Rewrite(decompressed.Written, header, stored, rules, output)
                : new BatchCheckResult(error, header);
        }
        catch (MalformedException)
        {
            return new BatchCheckResult(ErrorCode.UnknownServerError, header);
        }
    }

    private static BatchCheckResult Rewrite(
        ReadOnlySpan<byte> records,
        in RecordBatchHeader header,
        CompressionType stored,
        in BatchRules rules,
        ByteWriter output
    )
    {
        var result = BatchCheck.CheckRecords(records, header, rules);
        if (result.Error != ErrorCode.None)
        {
            return result;
        }

        var start = output.Length;
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(
            new BatchOptions
            {
                Compression = stored,
                CompressionLevel = rules.StoredCompressionLevel,
                LogAppendTimeMs = rules.TimestampType == TimestampType.LogAppendTime ? rules.NowMs : -1,
                ProducerId = header.ProducerId,
                ProducerEpoch = header.ProducerEpoch,
                BaseSequence = header.BaseSequence,
                IsTransactional = header.IsTransactional,
            }
        );
        var reader = new RecordReader(records, header.RecordCount);
        while (reader.TryRead(out var record))
        {
            var timestamp =
                header.TimestampType == TimestampType.LogAppendTime ? header.MaxTimestamp : header.BaseTimestamp + record.TimestampDelta;
            builder.Append(builder.Count, timestamp, record.Key, record.Value, record.HeaderCount, record.HeaderBytes);
        }

        if (builder.End() > rules.MaxBatchBytes)
        {
            output.Truncate(start);
            return new BatchCheckResult(ErrorCode.MessageTooLarge, header);
        }

        Check.That(RecordBatchHeader.TryRead(output.Written[start..], out var written));
        return new BatchCheckResult(written, BatchWork.None, written.MaxTimestamp);
    }
}

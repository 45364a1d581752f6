using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Protocol.Records;

/// <summary>
/// Rewrites a produced batch with its topic's codec. Offsets become consecutive from 0, and the base timestamp is that of the first record.
/// Timestamps and headers are kept; record attributes and unused batch attribute bits are dropped. This is slow, so call it on a background
/// thread.
/// </summary>
public static class BatchRewriter
{
    /// <summary>The maximum decompressed size regardless of the rules, because the whole batch is held in memory.</summary>
    private const int OpenedBytesMax = 128 * 1024 * 1024;

    /// <summary>Validates and rewrites a batch for which <see cref="BatchCheck.Check"/> returned <see cref="BatchWork.Rewrite"/>.</summary>
    /// <param name="batch">Exactly one batch.</param>
    /// <param name="header">The batch's header.</param>
    /// <param name="rules">The codec, compression level and timestamp type.</param>
    /// <param name="output">The writer to append the new batch to. It is unchanged after an error.</param>
    /// <returns>An error, or the header of the new batch, whose timestamps are already final.</returns>
    public static BatchVerdict Rewrite(ReadOnlySpan<byte> batch, in RecordBatchHeader header, in BatchRules rules, ByteWriter output)
    {
        var stored = rules.StoredCompression ?? header.Compression;
        var body = batch[RecordBatchHeader.HeaderBytes..];
        if (header.Compression == CompressionType.None)
        {
            return Rewrite(body, header, stored, rules, output);
        }

        using var opened = new ByteWriter(Math.Max(body.Length, 4096));
        try
        {
            var error = RecordCompression.Decompress(header.Compression, body, opened, Math.Min(rules.OpenedBytesMax, OpenedBytesMax));
            return error == ErrorCode.None
                ? Rewrite(opened.Written, header, stored, rules, output)
                : new BatchVerdict(error, header);
        }
        catch (MalformedException)
        {
            return new BatchVerdict(ErrorCode.UnknownServerError, header);
        }
    }

    private static BatchVerdict Rewrite(
        ReadOnlySpan<byte> records, in RecordBatchHeader header, CompressionType stored, in BatchRules rules, ByteWriter output)
    {
        var verdict = BatchCheck.CheckRecords(records, header, rules);
        if (verdict.Error != ErrorCode.None)
        {
            return verdict;
        }

        var start = output.Length;
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(new BatchOptions
        {
            Compression = stored,
            CompressionLevel = rules.StoredCompressionLevel,
            LogAppendTimeMs = rules.TimestampType == TimestampType.LogAppendTime ? rules.NowMs : -1,
            ProducerId = header.ProducerId,
            ProducerEpoch = header.ProducerEpoch,
            BaseSequence = header.BaseSequence,
            IsTransactional = header.IsTransactional,
        });
        var reader = new RecordReader(records, header.RecordCount);
        while (reader.TryRead(out var record))
        {
            var timestamp = header.TimestampType == TimestampType.LogAppendTime
                ? header.MaxTimestamp
                : header.BaseTimestamp + record.TimestampDelta;
            builder.Append(builder.Count, timestamp, record.Key, record.Value, record.HeaderCount, record.HeaderBytes);
        }

        if (builder.End() > rules.BatchBytesMax)
        {
            output.Truncate(start);
            return new BatchVerdict(ErrorCode.MessageTooLarge, header);
        }

        Check.That(RecordBatchHeader.TryRead(output.Written[start..], out var written));
        return new BatchVerdict(written, BatchWork.None, written.MaxTimestamp);
    }
}

using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Protocol.Records.Validation;

/// <summary>
/// Validates a produced batch as a partition leader does, with Kafka's error codes; <c>docs/internals/records.md</c> lists Kafka's observed
/// responses. Checks that depend on partition state (sequences, epochs, offsets) are in the log. Stateless.
/// </summary>
public static class BatchCheck
{
    private const int WindowBytes = 64 * 1024;

    /// <summary>
    /// The maximum size of one decompressed record. A larger record would not fit in an uncompressed request to a default broker.
    /// </summary>
    private const int MaxRecordBytes = 256 * 1024 * 1024;

    /// <summary>
    /// Validates the header and checksum of the batch that <see cref="BatchFrame.Read"/> found, and its records if they are uncompressed.
    /// This is fast enough for an I/O loop. Slower work is returned as <see cref="BatchCheckResult.Work"/>.
    /// </summary>
    public static BatchCheckResult Check(ReadOnlySpan<byte> batch, in BatchRules rules)
    {
        var error = CheckHeader(batch, rules, out var header);
        if (error != ErrorCode.None)
        {
            return new BatchCheckResult(error, header);
        }

        if (rules.StoredCompression is { } stored && stored != header.Compression)
        {
            return new BatchCheckResult(header, BatchWork.Rewrite, -1);
        }

        if (header.Compression == CompressionType.None)
        {
            return CheckRecords(batch[RecordBatchHeader.HeaderBytes..], header, rules);
        }

        return rules.ValidatesCompressedRecords || !IsHeaderSufficient(header, rules)
            ? new BatchCheckResult(header, BatchWork.Decompress, -1)
            : new BatchCheckResult(header, BatchWork.None, Math.Max(header.MaxTimestamp, -1));
    }

    /// <summary>
    /// Estimates the time to decompress and validate a batch, in microseconds. <see cref="TryCheckCompressed"/> limits the output size.
    /// </summary>
    /// <remarks>The divisors are compressed bytes per microsecond. They are round figures, chosen when the codecs were benchmarked on a
    /// 2-vCPU Intel Xeon virtual machine (commit bdb12d4); the raw measurements were not kept. The gzip figure was 150 for a custom decoder
    /// that needed about three quarters of zlib's time, and is scaled accordingly. <c>CompressionBench</c> in <c>bench/Barnabas.Bench</c>
    /// measures this path.</remarks>
    public static int EstimateDecompressionUs(in RecordBatchHeader header) =>
        (int)(
            header.SizeBytes
            / (
                header.Compression switch
                {
                    CompressionType.Gzip => 110,
                    CompressionType.Zstd => 300,
                    _ => 1000,
                }
            )
        );

    /// <summary>
    /// Decompresses and validates a batch whose result was <see cref="BatchWork.Decompress"/>. This is slow, so call it on a background
    /// thread. It buffers a window as large as the largest record or block, and at least 64 KiB.
    /// </summary>
    public static BatchCheckResult CheckCompressed(ReadOnlySpan<byte> batch, in RecordBatchHeader header, in BatchRules rules) =>
        DecompressAndValidate(batch, header, rules, rules.MaxDecompressedBytes, allowsSeveralMembers: true);

    /// <summary>
    /// Like <see cref="CheckCompressed"/>, but returns false as soon as the work exceeds what <see cref="EstimateDecompressionUs"/>
    /// assumes: if the output exceeds <paramref name="maxDecompressedBytes"/>, or a gzip body has several members.
    /// </summary>
    public static bool TryCheckCompressed(
        ReadOnlySpan<byte> batch,
        in RecordBatchHeader header,
        in BatchRules rules,
        int maxDecompressedBytes,
        out BatchCheckResult result
    )
    {
        result = DecompressAndValidate(batch, header, rules, maxDecompressedBytes, allowsSeveralMembers: false);
        return result.Error != ErrorCode.MessageTooLarge;
    }

    private static unsafe BatchCheckResult DecompressAndValidate(
        ReadOnlySpan<byte> batch,
        in RecordBatchHeader header,
        in BatchRules rules,
        int maxDecompressedBytes,
        bool allowsSeveralMembers
    )
    {
        var validator = new RecordValidator(header, rules);
        try
        {
            fixed (byte* input = batch)
            {
                using var inflater = Decompressor.Open(
                    header.Compression,
                    input + RecordBatchHeader.HeaderBytes,
                    batch.Length - RecordBatchHeader.HeaderBytes
                );
                var error = ValidateDecompressed(inflater, ref validator, maxDecompressedBytes, allowsSeveralMembers);
                return error == ErrorCode.None ? CreateResult(validator, header) : new BatchCheckResult(error, header);
            }
        }
        catch (MalformedException)
        {
            // Kafka has no specific error code for a body that cannot be decompressed.
            return new BatchCheckResult(ErrorCode.UnknownServerError, header);
        }
    }

    /// <summary>Validates uncompressed or already decompressed records.</summary>
    internal static BatchCheckResult CheckRecords(ReadOnlySpan<byte> records, in RecordBatchHeader header, in BatchRules rules)
    {
        var validator = new RecordValidator(header, rules);
        var parseError = validator.Advance(records, out var consumed);
        if (parseError != RecordParseError.None || consumed != records.Length)
        {
            return new BatchCheckResult(ToErrorCode(parseError, header.Compression), header);
        }

        return validator.Errors is { } errors
            ? new BatchCheckResult(errors.Code, header, errors)
            : new BatchCheckResult(header, BatchWork.None, validator.MaxTimestamp);
    }

    /// <summary>Validates the header in Kafka's order, which determines the error code if a batch has several defects.</summary>
    private static ErrorCode CheckHeader(ReadOnlySpan<byte> batch, in BatchRules rules, out RecordBatchHeader header)
    {
        var isHeader = RecordBatchHeader.TryRead(batch, out header);
        if (batch.Length >= 8 && BinaryPrimitives.ReadInt64BigEndian(batch) != 0)
        {
            return ErrorCode.InvalidRecord;
        }

        if (batch.Length > rules.MaxBatchBytes)
        {
            return ErrorCode.MessageTooLarge;
        }

        if (!isHeader || header.SizeBytes != batch.Length || BatchStamp.ComputeCrc(batch) != header.Crc)
        {
            return ErrorCode.CorruptMessage;
        }

        if (header.Compression > CompressionType.Zstd)
        {
            return ErrorCode.UnknownServerError;
        }

        return
            header.IsControl
            || (header.HasProducerId && header.BaseSequence < 0)
            || header.RecordCount <= 0
            || header.LastOffsetDelta != header.RecordCount - 1
            ? ErrorCode.InvalidRecord
            : ErrorCode.None;
    }

    /// <summary>
    /// Returns whether the header alone is enough to accept the batch and to determine its largest timestamp, without decompressing the
    /// records.
    /// </summary>
    private static bool IsHeaderSufficient(in RecordBatchHeader header, in BatchRules rules)
    {
        if (
            rules.KeysRequired
            || rules.Policy is not null
            || rules.MaxDecompressedRecordBytes < BatchRules.DefaultMaxDecompressedRecordBytes
        )
        {
            return false;
        }

        if (rules.TimestampType == TimestampType.LogAppendTime)
        {
            return header.TimestampType == TimestampType.CreateTime;
        }

        return rules.Allows(header.MaxTimestamp)
            && (
                header.TimestampType == TimestampType.LogAppendTime
                || (rules.Allows(header.BaseTimestamp) && header.MaxTimestamp >= header.BaseTimestamp)
            );
    }

    private static BatchCheckResult CreateResult(in RecordValidator validator, in RecordBatchHeader header)
    {
        if (validator.Errors is { } errors)
        {
            return new BatchCheckResult(errors.Code, header, errors);
        }

        // Kafka has no specific error code for non-consecutive offsets in a compressed batch, and does not check them in an uncompressed
        // one.
        return validator.HasOffsetGaps
            ? new BatchCheckResult(ErrorCode.UnknownServerError, header)
            : new BatchCheckResult(header, BatchWork.None, validator.MaxTimestamp);
    }

    private static ErrorCode ValidateDecompressed(
        Decompressor inflater,
        ref RecordValidator validator,
        int maxDecompressedBytes,
        bool allowsSeveralMembers
    )
    {
        if (inflater.PeekChunkBytes() > maxDecompressedBytes)
        {
            return ErrorCode.MessageTooLarge;
        }

        using var window = new ByteWriter(WindowBytes);
        long decompressedBytes = 0;
        for (var before = 0; inflater.Read(window); before = window.Length)
        {
            decompressedBytes += window.Length - before;
            var parseError = validator.Advance(window.Written, out var consumed);
            if (
                parseError is RecordParseError.Malformed or RecordParseError.LengthOverlong
                || (validator.Done && consumed != window.Length)
            )
            {
                return ErrorCode.InvalidRecord;
            }

            window.RemoveFront(consumed);
            if (
                decompressedBytes + inflater.PeekChunkBytes() > maxDecompressedBytes
                || window.Length > MaxRecordBytes
                || (!allowsSeveralMembers && inflater is GzipDecompressor { HasSeveralMembers: true })
            )
            {
                return ErrorCode.MessageTooLarge;
            }
        }

        return validator.Done && window.Length == 0 ? ErrorCode.None : ErrorCode.InvalidRecord;
    }

    private static ErrorCode ToErrorCode(RecordParseError parseError, CompressionType compression) =>
        parseError == RecordParseError.LengthOverlong && compression == CompressionType.None
            ? ErrorCode.UnknownServerError
            : ErrorCode.InvalidRecord;
}

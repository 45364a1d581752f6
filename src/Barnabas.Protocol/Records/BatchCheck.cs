using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Protocol.Records;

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
    private const int RecordBytesMax = 256 * 1024 * 1024;

    /// <summary>
    /// Validates the header and checksum of the batch that <see cref="BatchFrame.Read"/> found, and its records if they are uncompressed.
    /// This is fast enough for an I/O loop. Slower work is returned as <see cref="BatchVerdict.Work"/>.
    /// </summary>
    public static BatchVerdict Check(ReadOnlySpan<byte> batch, in BatchRules rules)
    {
        var error = CheckHeader(batch, rules, out var header);
        if (error != ErrorCode.None)
        {
            return new BatchVerdict(error, header);
        }

        if (rules.StoredCompression is { } stored && stored != header.Compression)
        {
            return new BatchVerdict(header, BatchWork.Rewrite, -1);
        }

        if (header.Compression == CompressionType.None)
        {
            return CheckRecords(batch[RecordBatchHeader.HeaderBytes..], header, rules);
        }

        return rules.OpensCompressed || !HeaderSettlesAll(header, rules)
            ? new BatchVerdict(header, BatchWork.Open, -1)
            : new BatchVerdict(header, BatchWork.None, Math.Max(header.MaxTimestamp, -1));
    }

    /// <summary>
    /// Estimates the time to decompress and validate a batch, in microseconds. <see cref="TryOpen"/> limits the output size.
    /// </summary>
    /// <remarks>The divisors are compressed bytes per microsecond. They are round figures, chosen when <c>bench/codecs</c> was run on a
    /// 2-vCPU Intel Xeon virtual machine (commit bdb12d4); the raw measurements were not kept. The gzip figure was 150 for a custom decoder
    /// that needed about three quarters of zlib's time, and is scaled accordingly. <c>CompressionBench</c> in <c>bench/Barnabas.Bench</c>
    /// measures this path.</remarks>
    public static int OpeningUs(in RecordBatchHeader header) =>
        (int)(header.SizeBytes / (header.Compression switch
        {
            CompressionType.Gzip => 110,
            CompressionType.Zstd => 300,
            _ => 1000,
        }));

    /// <summary>
    /// Decompresses and validates a batch whose result was <see cref="BatchWork.Open"/>. This is slow, so call it on a background thread.
    /// It buffers a window as large as the largest record or block, and at least 64 KiB.
    /// </summary>
    public static BatchVerdict Open(ReadOnlySpan<byte> batch, in RecordBatchHeader header, in BatchRules rules) =>
        TryOpen(batch, header, rules, rules.OpenedBytesMax, out var verdict)
            ? verdict
            : new BatchVerdict(ErrorCode.MessageTooLarge, header);

    /// <summary>Like <see cref="Open"/>, but returns false as soon as the output exceeds <paramref name="openedBytesMax"/>.</summary>
    public static unsafe bool TryOpen(
        ReadOnlySpan<byte> batch, in RecordBatchHeader header, in BatchRules rules, int openedBytesMax, out BatchVerdict verdict)
    {
        var walk = new RecordWalk(header, rules);
        try
        {
            fixed (byte* input = batch)
            {
                using var inflater = Inflater.Open(
                    header.Compression, input + RecordBatchHeader.HeaderBytes, batch.Length - RecordBatchHeader.HeaderBytes);
                var error = WalkOpened(inflater, ref walk, openedBytesMax);
                verdict = error == ErrorCode.None ? Judge(walk, header) : new BatchVerdict(error, header);
                return error != ErrorCode.MessageTooLarge;
            }
        }
        catch (MalformedException)
        {
            // Kafka has no specific error code for a body that cannot be decompressed.
            verdict = new BatchVerdict(ErrorCode.UnknownServerError, header);
            return true;
        }
    }

    /// <summary>Validates uncompressed or already decompressed records.</summary>
    internal static BatchVerdict CheckRecords(ReadOnlySpan<byte> records, in RecordBatchHeader header, in BatchRules rules)
    {
        var walk = new RecordWalk(header, rules);
        var fault = walk.Advance(records, out var taken);
        if (fault != RecordFault.None || taken != records.Length)
        {
            return new BatchVerdict(CodeOf(fault, header.Compression), header);
        }

        return walk.Errors is { } errors
            ? new BatchVerdict(errors.Code, header, errors)
            : new BatchVerdict(header, BatchWork.None, walk.MaxTimestamp);
    }

    /// <summary>Validates the header in Kafka's order, which determines the error code if a batch has several defects.</summary>
    private static ErrorCode CheckHeader(ReadOnlySpan<byte> batch, in BatchRules rules, out RecordBatchHeader header)
    {
        var isHeader = RecordBatchHeader.TryRead(batch, out header);
        if (batch.Length >= 8 && BinaryPrimitives.ReadInt64BigEndian(batch) != 0)
        {
            return ErrorCode.InvalidRecord;
        }

        if (batch.Length > rules.BatchBytesMax)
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

        return header.IsControl
            || (header.HasProducerId && header.BaseSequence < 0)
            || header.RecordCount <= 0
            || header.LastOffsetDelta != header.RecordCount - 1
                ? ErrorCode.InvalidRecord
                : ErrorCode.None;
    }

    /// <summary>Returns whether the header alone shows that the topic accepts the batch, and what its largest timestamp is.</summary>
    private static bool HeaderSettlesAll(in RecordBatchHeader header, in BatchRules rules)
    {
        if (rules.KeysRequired || rules.OpenedRecordBytesMax < BatchRules.OpenedRecordBytesHighest)
        {
            return false;
        }

        if (rules.TimestampType == TimestampType.LogAppendTime)
        {
            return header.TimestampType == TimestampType.CreateTime;
        }

        return rules.Allows(header.MaxTimestamp)
            && (header.TimestampType == TimestampType.LogAppendTime
                || (rules.Allows(header.BaseTimestamp) && header.MaxTimestamp >= header.BaseTimestamp));
    }

    private static BatchVerdict Judge(in RecordWalk walk, in RecordBatchHeader header)
    {
        if (walk.Errors is { } errors)
        {
            return new BatchVerdict(errors.Code, header, errors);
        }

        // Kafka has no specific error code for non-consecutive offsets in a compressed batch, and does not check them in an uncompressed
        // one.
        return walk.OffsetsSparse
            ? new BatchVerdict(ErrorCode.UnknownServerError, header)
            : new BatchVerdict(header, BatchWork.None, walk.MaxTimestamp);
    }

    private static ErrorCode WalkOpened(Inflater inflater, ref RecordWalk walk, int openedBytesMax)
    {
        using var window = new ByteWriter(WindowBytes);
        long opened = 0;
        for (var before = 0; inflater.Read(window); before = window.Length)
        {
            opened += window.Length - before;
            var fault = walk.Advance(window.Written, out var taken);
            if (fault is RecordFault.Malformed or RecordFault.LengthOverlong || (walk.Done && taken != window.Length))
            {
                return ErrorCode.InvalidRecord;
            }

            window.RemoveFront(taken);
            if (opened > openedBytesMax || window.Length > RecordBytesMax)
            {
                return ErrorCode.MessageTooLarge;
            }
        }

        return walk.Done && window.Length == 0 ? ErrorCode.None : ErrorCode.InvalidRecord;
    }

    private static ErrorCode CodeOf(RecordFault fault, CompressionType cameAs) =>
        fault == RecordFault.LengthOverlong && cameAs == CompressionType.None ? ErrorCode.UnknownServerError : ErrorCode.InvalidRecord;
}

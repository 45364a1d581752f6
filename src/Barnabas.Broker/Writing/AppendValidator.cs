using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;
using Barnabas.Protocol.Records.Validation;

namespace Barnabas.Broker.Writing;

/// <summary>
/// Validates batches against their topic's configuration and record policy, for clients and for the <see cref="InternalProducer"/>. It
/// stores the error or the remaining work in each part. Immutable; any thread may use it.
/// </summary>
/// <param name="clock">The leader's clock.</param>
/// <param name="validatesCompressedRecords">Returns whether to decompress a batch even if no rule needs its records.</param>
internal sealed class AppendValidator(IClock clock, Func<bool> validatesCompressedRecords)
{
    /// <summary>The maximum estimated time to decompress one request's batches on an I/O loop, where it delays other connections.</summary>
    private const int MaxInlineUs = 1_000;

    /// <summary>
    /// The maximum decompressed size of a batch on an I/O loop. The fastest codec needs half a millisecond for this size.
    /// </summary>
    private const int MaxInlineDecompressedBytes = 4 << 20;

    /// <summary>Whether the limits on timestamps and on the decompressed size of a record do not apply.</summary>
    public bool SkipsClientLimits { get; init; }

    /// <summary>
    /// Validates the header, and the records if they are uncompressed, unless the policy is slow. This is fast enough for an I/O loop.
    /// </summary>
    public void Begin(PartitionAppend part, long nowMs)
    {
        var rules = CreateRules(part, nowMs);
        if (rules.Policy is { IsSlow: true })
        {
            part.Work = BatchWork.Check;
            return;
        }

        ApplyResult(part, BatchCheck.Check(part.Batch.Span, rules), rules);
    }

    /// <summary>
    /// Validates the compressed batches on the current loop. Returns false if any batch needs a
    /// <see cref="BackgroundValidation"/>.
    /// </summary>
    public bool TryFinishInline(List<PartitionAppend> parts)
    {
        var estimatedUs = 0;
        foreach (var part in parts)
        {
            estimatedUs += part.Work switch
            {
                BatchWork.None => 0,
                BatchWork.Decompress => BatchCheck.EstimateDecompressionUs(part.Header),
                _ => MaxInlineUs,
            };
            if (estimatedUs >= MaxInlineUs)
            {
                return false;
            }
        }

        foreach (var part in parts)
        {
            if (part.Work == BatchWork.Decompress && !TryDecompressAndValidate(part, clock.WallMs, MaxInlineDecompressedBytes))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Does all remaining work, unless the record policy must catch up first. Call it on the background pool.</summary>
    public void Finish(PartitionAppend part)
    {
        var nowMs = clock.WallMs;
        if (part.Work == BatchWork.Check)
        {
            var rules = CreateRules(part, nowMs);
            ApplyResult(part, BatchCheck.Check(part.Batch.Span, rules), rules);
        }

        if (part.Work is BatchWork.Decompress or BatchWork.Rewrite)
        {
            ValidateOrRewrite(part, nowMs);
        }
    }

    private BatchRules CreateRules(PartitionAppend part, long nowMs)
    {
        var replica = part.Replica!;
        var config = replica.State.Config;
        var rules = new BatchRules
        {
            Topic = replica.Partition.Topic,
            Partition = replica.Partition.Partition,
            NowMs = nowMs,
            TimestampType = config.TimestampType,
            TimestampBeforeMaxMs = SkipsClientLimits ? long.MaxValue : config.TimestampBeforeMaxMs,
            TimestampAfterMaxMs = SkipsClientLimits ? long.MaxValue : config.TimestampAfterMaxMs,
            KeysRequired = (config.Cleanup & CleanupPolicy.Compact) != 0,
            Policy = part.IsForwarded ? config.RecordPolicy?.ForBrokers : config.RecordPolicy,
            MaxBatchBytes = config.MaxMessageBytes,
            MaxDecompressedRecordBytes = SkipsClientLimits
                ? BatchRules.DefaultMaxDecompressedRecordBytes
                : config.MaxDecompressedMessageBytes,
            StoredCompression = config.StoredCompression,
            StoredCompressionLevel = config.StoredCompressionLevel,
            ValidatesCompressedRecords = validatesCompressedRecords(),
        };

        // The broker must be able to read what it accepts.
        return SkipsClientLimits ? rules : rules with { MaxDecompressedBytes = StoredRecords.GetAcceptedBytes(rules.KeysRequired) };
    }

    private static void ApplyResult(PartitionAppend part, in BatchCheckResult result, in BatchRules rules)
    {
        part.Work = BatchWork.None;
        if (result.RecordErrors is { IsProvisional: true } && !part.HasPolicyCaughtUp)
        {
            part.Work = BatchWork.CatchUp;
            return;
        }

        if (part.NeedsFinalRejection && result.Error.IsFinalRejection() && RecordBatchHeader.TryRead(part.Batch.Span, out var header))
        {
            part.Header = header;
            part.DeferredError = result.Error;
            return;
        }

        if (result.Error != ErrorCode.None)
        {
            part.Reject(result.Error);
            if (result.RecordErrors is { } errors)
            {
                part.Reject(errors);
            }

            if (result.Error is not (ErrorCode.CorruptMessage or ErrorCode.MessageTooLarge))
            {
                // Kafka returns the log start offset when it rejects records, but not when it rejects a batch without reading its records.
                part.LogStartOffset = part.Replica!.View.LogStartOffset;
            }

            return;
        }

        part.Header = result.Header;
        part.Work = result.Work;
        if (result.Work == BatchWork.None)
        {
            part.Header = result.Stamp(part.Batch.Span, rules);
        }
    }

    private bool TryDecompressAndValidate(PartitionAppend part, long nowMs, int maxDecompressedBytes)
    {
        var rules = CreateRules(part, nowMs);
        if (!BatchCheck.TryCheckCompressed(part.Batch.Span, part.Header, rules, maxDecompressedBytes, out var result))
        {
            return false;
        }

        ApplyResult(part, result, rules);
        return part.Work == BatchWork.None;
    }

    private void ValidateOrRewrite(PartitionAppend part, long nowMs)
    {
        var rules = CreateRules(part, nowMs);
        var needsValidationOnly = part.Work == BatchWork.Decompress;
        part.Work = BatchWork.None;
        if (needsValidationOnly)
        {
            ApplyResult(part, BatchCheck.CheckCompressed(part.Batch.Span, part.Header, rules), rules);
            return;
        }

        using var output = new ByteWriter(part.Batch.Length + 4096);
        var result = BatchRewriter.Rewrite(part.Batch.Span, part.Header, rules, output);
        if (result.Error != ErrorCode.None)
        {
            ApplyResult(part, result, rules);
            return;
        }

        part.ReplaceBatch(output.Written);
        part.Header = result.Header;
    }
}

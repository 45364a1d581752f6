using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Protocol.Records.Validation;

namespace Barnabas.Protocol.Records;

/// <summary>
/// The framing of one partition's data in a Produce request: where its batch ends, and any framing error. All partitions are framed before
/// anything is appended, because some errors fail the whole request. Immutable.
/// </summary>
public readonly struct BatchFrame
{
    private const int MinLength = 14,
        MinZstdVersion = 7;

    private BatchFrame(ErrorCode error, string? message, bool failsRequest, int sizeBytes, bool isTransactional)
    {
        Error = error;
        Message = message;
        FailsRequest = failsRequest;
        SizeBytes = sizeBytes;
        IsTransactional = isTransactional;
    }

    /// <summary>The error for the partition, or for the whole request if <see cref="FailsRequest"/> is set.</summary>
    public ErrorCode Error { get; }

    /// <summary>The message for an error that fails the whole request, or null.</summary>
    public string? Message { get; }

    /// <summary>Whether every partition of the request fails with <see cref="Error"/>, and nothing is appended.</summary>
    public bool FailsRequest { get; }

    /// <summary>
    /// The size of the batch to pass to <see cref="BatchCheck.Check"/>. A partial batch after it is dropped, as in Kafka.
    /// </summary>
    public int SizeBytes { get; }

    /// <summary>Whether the batch is transactional, even if it has an error.</summary>
    public bool IsTransactional { get; }

    /// <summary>Frames the records of one partition. Pass null records as an empty span.</summary>
    public static BatchFrame Read(ReadOnlySpan<byte> records, short produceVersion)
    {
        var state = Find(records, out var sizeBytes);
        if (state == FrameState.InvalidLength)
        {
            var length = BinaryPrimitives.ReadInt32BigEndian(records[RecordBatchHeader.BatchLengthAt..]);
            return Failed($"The batch length is {length}, but must be at least {MinLength}. Check the producer's encoding.");
        }

        if (state == FrameState.InvalidMagic)
        {
            return Failed($"The batch has the unknown magic {(sbyte)records[RecordBatchHeader.MagicAt]}. Use record format 2.");
        }

        if (state == FrameState.Incomplete)
        {
            return Rejected(ErrorCode.InvalidRecord, false);
        }

        if ((sbyte)records[RecordBatchHeader.MagicAt] != RecordBatchHeader.MagicV2)
        {
            return Rejected(ErrorCode.InvalidRecord, false);
        }

        var attributes = BinaryPrimitives.ReadInt16BigEndian(records[RecordBatchHeader.AttributesAt..]);
        var transactional = (attributes & RecordBatchHeader.TransactionalBit) != 0;
        if ((attributes & RecordBatchHeader.CompressionMask) == (int)CompressionType.Zstd && produceVersion < MinZstdVersion)
        {
            return Rejected(ErrorCode.UnsupportedCompressionType, transactional);
        }

        return Find(records[sizeBytes..], out _) switch
        {
            FrameState.Incomplete => new BatchFrame(ErrorCode.None, null, false, sizeBytes, transactional),
            FrameState.Complete => Rejected(ErrorCode.InvalidRecord, transactional),
            _ => Rejected(ErrorCode.CorruptMessage, transactional),
        };
    }

    private static BatchFrame Failed(string message) => new(ErrorCode.CorruptMessage, message, true, 0, false);

    private static BatchFrame Rejected(ErrorCode error, bool transactional) => new(error, null, false, 0, transactional);

    /// <summary>Determines whether a complete batch starts here. A truncated header or batch counts as no batch.</summary>
    private static FrameState Find(ReadOnlySpan<byte> bytes, out int sizeBytes)
    {
        sizeBytes = 0;
        if (bytes.Length < RecordBatchHeader.LengthPrefixBytes)
        {
            return FrameState.Incomplete;
        }

        var length = BinaryPrimitives.ReadInt32BigEndian(bytes[RecordBatchHeader.BatchLengthAt..]);
        if (length < MinLength)
        {
            return FrameState.InvalidLength;
        }

        if (bytes.Length <= RecordBatchHeader.MagicAt)
        {
            return FrameState.Incomplete;
        }

        if (bytes[RecordBatchHeader.MagicAt] > RecordBatchHeader.MagicV2)
        {
            return FrameState.InvalidMagic;
        }

        if (length > bytes.Length - RecordBatchHeader.LengthPrefixBytes)
        {
            return FrameState.Incomplete;
        }

        sizeBytes = RecordBatchHeader.LengthPrefixBytes + length;
        return FrameState.Complete;
    }

    private enum FrameState
    {
        Incomplete,
        Complete,
        InvalidLength,
        InvalidMagic,
    }
}

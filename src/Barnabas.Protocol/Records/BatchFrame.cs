using System.Buffers.Binary;
using Barnabas.Base;

namespace Barnabas.Protocol.Records;

/// <summary>
/// The framing of one partition's data in a Produce request: where its batch ends, and any framing error. All partitions are framed before
/// anything is appended, because some errors fail the whole request. Immutable.
/// </summary>
public readonly struct BatchFrame
{
    private const int LengthMin = 14, ZstdVersionMin = 7;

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

    /// <summary>Kafka's message for an error that fails the whole request, or null.</summary>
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
        var found = Find(records, out var sizeBytes);
        if (found == Found.Length)
        {
            var length = BinaryPrimitives.ReadInt32BigEndian(records[RecordBatchHeader.BatchLengthAt..]);
            return Failed($"Record size {length} is less than the minimum record overhead ({LengthMin})");
        }

        if (found == Found.Magic)
        {
            return Failed($"Invalid magic found in record: {(sbyte)records[RecordBatchHeader.MagicAt]}");
        }

        if (found == Found.Nothing)
        {
            return Refused(ErrorCode.InvalidRecord, false);
        }

        if ((sbyte)records[RecordBatchHeader.MagicAt] != RecordBatchHeader.MagicV2)
        {
            return Refused(ErrorCode.InvalidRecord, false);
        }

        var attributes = BinaryPrimitives.ReadInt16BigEndian(records[RecordBatchHeader.AttributesAt..]);
        var transactional = (attributes & RecordBatchHeader.TransactionalBit) != 0;
        if ((attributes & RecordBatchHeader.CompressionMask) == (int)CompressionType.Zstd && produceVersion < ZstdVersionMin)
        {
            return Refused(ErrorCode.UnsupportedCompressionType, transactional);
        }

        return Find(records[sizeBytes..], out _) switch
        {
            Found.Nothing => new BatchFrame(ErrorCode.None, null, false, sizeBytes, transactional),
            Found.Whole => Refused(ErrorCode.InvalidRecord, transactional),
            _ => Refused(ErrorCode.CorruptMessage, transactional),
        };
    }

    private static BatchFrame Failed(string message) => new(ErrorCode.CorruptMessage, message, true, 0, false);

    private static BatchFrame Refused(ErrorCode error, bool transactional) => new(error, null, false, 0, transactional);

    /// <summary>Determines whether a complete batch starts here. A truncated header or batch counts as no batch.</summary>
    private static Found Find(ReadOnlySpan<byte> bytes, out int sizeBytes)
    {
        sizeBytes = 0;
        if (bytes.Length < RecordBatchHeader.LengthPrefixBytes)
        {
            return Found.Nothing;
        }

        var length = BinaryPrimitives.ReadInt32BigEndian(bytes[RecordBatchHeader.BatchLengthAt..]);
        if (length < LengthMin)
        {
            return Found.Length;
        }

        if (bytes.Length <= RecordBatchHeader.MagicAt)
        {
            return Found.Nothing;
        }

        if (bytes[RecordBatchHeader.MagicAt] > RecordBatchHeader.MagicV2)
        {
            return Found.Magic;
        }

        if (length > bytes.Length - RecordBatchHeader.LengthPrefixBytes)
        {
            return Found.Nothing;
        }

        sizeBytes = RecordBatchHeader.LengthPrefixBytes + length;
        return Found.Whole;
    }

    private enum Found
    {
        Nothing,
        Whole,
        Length,
        Magic,
    }
}

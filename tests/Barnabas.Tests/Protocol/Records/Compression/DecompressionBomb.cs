using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Tests.Protocol.Records.Compression;

/// <summary>
/// A valid batch of under 100 KiB that decompresses to nearly 1 GiB: 1,023 records of 1 MiB of zeros, each in a separate zstd frame.
/// </summary>
internal static class DecompressionBomb
{
    public const int Records = 1023;

    public static byte[] Create(long timestampMs)
    {
        var value = new string('\0', 1 << 20);
        using var body = new ByteWriter();
        using var record = new ByteWriter();
        for (var i = 0; i < Records; i++)
        {
            record.Reset();
            new RawRecord { OffsetDelta = i, Value = value }.Write(record);
            RecordCompression.Compress(CompressionType.Zstd, 1, record.Written, body);
        }

        var batch = new RawBatch
        {
            Attributes = (int)CompressionType.Zstd,
            Body = body.Written.ToArray(),
            BaseTimestamp = timestampMs,
            Count = Records,
            LastOffsetDelta = Records - 1,
        }.ToArray();
        Assert.InRange(batch.Length, 10_000, 102_400);
        return batch;
    }
}

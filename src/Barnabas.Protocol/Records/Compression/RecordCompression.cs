using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>
/// Compresses and decompresses batch bodies. All codecs are built in. Thread-safe, because codec contexts are per thread. Codecs are slow,
/// so an I/O loop may use them only for small inputs.
/// </summary>
public static class RecordCompression
{
    /// <summary>Returns whether the value identifies a codec.</summary>
    public static bool IsKnown(CompressionType codec) => codec <= CompressionType.Zstd;

    /// <summary>Compresses <paramref name="uncompressed"/> with the framing that Kafka's clients use.</summary>
    /// <param name="codec">A known codec.</param>
    /// <param name="level">The codec-specific level, which is clamped to its range, or <see cref="CompressionLevels.Default"/>.</param>
    /// <param name="uncompressed">The records of a batch.</param>
    /// <param name="output">The writer to append to.</param>
    public static void Compress(CompressionType codec, int level, ReadOnlySpan<byte> uncompressed, ByteWriter output)
    {
        Check.That(IsKnown(codec));
        switch (codec)
        {
            case CompressionType.Gzip:
                Gzip.Compress(level, uncompressed, output);
                break;
            case CompressionType.Snappy:
                Snappy.Compress(uncompressed, output);
                break;
            case CompressionType.Lz4:
                Lz4.Compress(level, uncompressed, output);
                break;
            case CompressionType.Zstd:
                Zstd.Compress(level, uncompressed, output);
                break;
            default:
                output.WriteSpan(uncompressed);
                break;
        }
    }

    /// <summary>
    /// Decompresses a batch body. Memory grows with the actual output, never with a size that the body declares. Throws
    /// <see cref="MalformedException"/> if the body is invalid.
    /// </summary>
    /// <param name="codec">The codec in the batch's attributes.</param>
    /// <param name="body">The bytes after the batch header.</param>
    /// <param name="output">The writer to append to. It is unchanged if an error code is returned.</param>
    /// <param name="maxOutputBytes">The maximum number of bytes to write.</param>
    /// <returns><see cref="ErrorCode.UnsupportedCompressionType"/> for an unknown codec, or <see cref="ErrorCode.MessageTooLarge"/> if the
    /// output would exceed <paramref name="maxOutputBytes"/>.</returns>
    public static unsafe ErrorCode Decompress(CompressionType codec, ReadOnlySpan<byte> body, ByteWriter output, int maxOutputBytes)
    {
        if (!IsKnown(codec))
        {
            return ErrorCode.UnsupportedCompressionType;
        }

        fixed (byte* input = body)
        {
            using var decompressor = Decompressor.Open(codec, input, body.Length);
            var start = output.Length;
            do
            {
                if ((long)output.Length - start + decompressor.PeekChunkBytes() > maxOutputBytes)
                {
                    output.Truncate(start);
                    return ErrorCode.MessageTooLarge;
                }
            } while (decompressor.Read(output));

            return ErrorCode.None;
        }
    }
}

using System.IO.Compression;
using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>Compresses with gzip (RFC 1952), using the runtime's zlib.</summary>
internal static class Gzip
{
    private const int DefaultLevel = 6;

    private static ReadOnlySpan<byte> Empty => [0x1F, 0x8B, 8, 0, 0, 0, 0, 0, 0, 3, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0];

    public static void Compress(int level, ReadOnlySpan<byte> uncompressed, ByteWriter output)
    {
        if (uncompressed.IsEmpty)
        {
            // GZipStream writes no member at all for empty input.
            output.WriteSpan(Empty);
            return;
        }

        var options = new ZLibCompressionOptions
        {
            CompressionLevel =
                level == CompressionLevels.Default ? DefaultLevel : Math.Clamp(level, CompressionLevels.MinGzip, CompressionLevels.MaxGzip),
        };
        using var gzip = new GZipStream(new WriterStream(output), options);
        gzip.Write(uncompressed);
    }

    /// <summary>A write-only stream over a <see cref="ByteWriter"/>.</summary>
    private sealed class WriterStream(ByteWriter output) : Stream
    {
        public override bool CanRead => false;

        public override bool CanSeek => false;

        public override bool CanWrite => true;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override void Write(ReadOnlySpan<byte> buffer) => output.WriteSpan(buffer);

        public override void Write(byte[] buffer, int offset, int count) => output.WriteSpan(buffer.AsSpan(offset, count));

        public override void Flush() { }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();
    }
}

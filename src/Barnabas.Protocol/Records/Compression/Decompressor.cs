using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>
/// Decompresses one batch body chunk by chunk. Owned by the thread that created it. The body must stay pinned until disposal.
/// </summary>
internal abstract class Decompressor : IDisposable
{
    /// <summary>
    /// Appends the next chunk to <paramref name="output"/>, or returns false at the end of the body. Throws
    /// <see cref="Base.MalformedException"/> if the body is invalid or truncated.
    /// </summary>
    public abstract bool Read(ByteWriter output);

    /// <summary>Returns the size of the next chunk if the codec does not limit it, and otherwise 0.</summary>
    public virtual int PeekChunkBytes() => 0;

    public virtual void Dispose() { }

    /// <summary>Starts decompressing a body with a known codec.</summary>
    public static unsafe Decompressor Open(CompressionType codec, byte* input, int length) =>
        codec switch
        {
            CompressionType.Gzip => GzipDecompressor.Begin(input, length),
            CompressionType.Snappy => new SnappyDecompressor(input, length),
            CompressionType.Lz4 => new Lz4Decompressor(input, length),
            CompressionType.Zstd => ZstdDecompressor.Begin(input, length),
            _ => new PassThroughDecompressor(input, length),
        };

    private sealed unsafe class PassThroughDecompressor(byte* input, int length) : Decompressor
    {
        private bool _isRead;

        public override bool Read(ByteWriter output)
        {
            if (_isRead)
            {
                return false;
            }

            output.WriteSpan(new ReadOnlySpan<byte>(input, length));
            return _isRead = true;
        }
    }
}

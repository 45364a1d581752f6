using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>
/// Decompresses one batch body chunk by chunk. Owned by the thread that created it. The body must stay pinned until disposal.
/// </summary>
internal abstract class Inflater : IDisposable
{
    /// <summary>
    /// Appends the next chunk to <paramref name="output"/>, or returns false at the end of the body. Throws
    /// <see cref="Base.MalformedException"/> if the body is invalid or truncated.
    /// </summary>
    public abstract bool Read(ByteWriter output);

    public virtual void Dispose()
    {
    }

    /// <summary>Starts decompressing a body with a known codec.</summary>
    public static unsafe Inflater Open(CompressionType codec, byte* input, int length) => codec switch
    {
        CompressionType.Gzip => GzipInflater.Begin(input, length),
        CompressionType.Snappy => new SnappyInflater(input, length),
        CompressionType.Lz4 => new Lz4Inflater(input, length),
        CompressionType.Zstd => ZstdInflater.Begin(input, length),
        _ => new PlainInflater(input, length),
    };

    private sealed unsafe class PlainInflater(byte* input, int length) : Inflater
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

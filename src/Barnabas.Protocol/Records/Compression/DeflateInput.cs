using System.IO.Compression;
using Barnabas.Base;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>
/// Supplies pinned memory to a <see cref="DeflateStream"/>, which reads only when it cannot continue without more input. A read past the
/// end therefore means that the data is truncated, and throws <see cref="MalformedException"/>. Owned by its
/// <see cref="GzipDecompressor"/>.
/// </summary>
internal sealed unsafe class DeflateInput : Stream
{
    private byte* _end,
        _singleBytesFrom;

    /// <summary>The first byte that has not been read.</summary>
    public byte* Next { get; private set; }

    /// <summary>The first byte of the most recent read.</summary>
    public byte* LastReadStart { get; private set; }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Starts over with new input. From <paramref name="singleBytesFrom"/> on, each read returns one byte.</summary>
    public void Reset(byte* start, byte* end, byte* singleBytesFrom)
    {
        Next = LastReadStart = start;
        _end = end;
        _singleBytesFrom = singleBytesFrom;
    }

    public override int Read(Span<byte> buffer)
    {
        if (Next == _end)
        {
            throw new MalformedException("gzip: the compressed data is truncated");
        }

        var count = (int)Math.Min(buffer.Length, Math.Max(_singleBytesFrom - Next, 1));
        new ReadOnlySpan<byte>(Next, count).CopyTo(buffer);
        LastReadStart = Next;
        Next += count;
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override void Flush() { }

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();
}

using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Client.Connections;

/// <summary>Cuts the bytes of a connection into frames. Owned by the thread that reads it.</summary>
internal sealed class FrameReader(Stream stream, int frameBytesMax) : IDisposable
{
    private readonly byte[] _buffer = new byte[16 * 1024];
    private BufferLease? _block;
    private int _start, _end;

    /// <summary>The block that the last frame has for itself; null when it was small.</summary>
    public BufferLease? Block => _block;

    /// <summary>Takes frames of another size from the next one on.</summary>
    public void Allow(int bytesMax) => frameBytesMax = bytesMax;

    /// <summary>The next frame, valid until the next call. Blocks.</summary>
    /// <exception cref="EndOfStreamException">The other side closed the connection.</exception>
    /// <exception cref="MalformedException">The length is none that an answer has.</exception>
    public ReadOnlySpan<byte> Next()
    {
        Dispose();
        Fill(sizeof(int));
        var length = BinaryPrimitives.ReadInt32BigEndian(_buffer.AsSpan(_start));
        if (length < sizeof(int) || length > frameBytesMax)
        {
            throw new MalformedException($"a frame of {length} bytes, where {frameBytesMax} are the most that are taken: is this Kafka's port?");
        }

        _start += sizeof(int);
        if (length <= _buffer.Length)
        {
            Fill(length);
            _start += length;
            return _buffer.AsSpan(_start - length, length);
        }

        _block = FrameBlocks.Rent(length);
        var frame = _block.Span[..length];
        var there = _end - _start;
        _buffer.AsSpan(_start, there).CopyTo(frame);
        _start = _end = 0;
        stream.ReadExactly(frame[there..]);
        return frame;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _block?.Release();
        _block = null;
    }

    /// <summary>Reads until so many bytes are there from <see cref="_start"/> on.</summary>
    private void Fill(int bytes)
    {
        if (_start == _end)
        {
            _start = _end = 0;
        }
        else if (_start + bytes > _buffer.Length)
        {
            _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
            (_start, _end) = (0, _end - _start);
        }

        while (_end - _start < bytes)
        {
            var read = stream.Read(_buffer.AsSpan(_end));
            _end += read > 0 ? read : throw new EndOfStreamException("the broker closed the connection");
        }
    }
}

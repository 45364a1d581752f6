using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Client.Connections;

/// <summary>Splits the byte stream of a connection into frames. Owned by the reading thread.</summary>
internal sealed class FrameReader(Stream stream, int maxFrameBytes) : IDisposable
{
    private readonly byte[] _buffer = new byte[16 * 1024];
    private BufferLease? _block;
    private int _start,
        _end;

    /// <summary>The dedicated block of the last frame, or null if that frame fit the shared buffer.</summary>
    public BufferLease? Block => _block;

    /// <summary>Changes the size limit for subsequent frames.</summary>
    public void SetMaxFrameBytes(int maxBytes) => maxFrameBytes = maxBytes;

    /// <summary>Blocks for the next frame, which is valid until the next call.</summary>
    /// <exception cref="EndOfStreamException">The broker closed the connection.</exception>
    /// <exception cref="MalformedException">The size prefix is out of range.</exception>
    public ReadOnlySpan<byte> ReadFrame()
    {
        Dispose();
        Fill(sizeof(int));
        var length = BinaryPrimitives.ReadInt32BigEndian(_buffer.AsSpan(_start));
        if (length < sizeof(int) || length > maxFrameBytes)
        {
            throw new MalformedException(
                $"invalid frame size of {length} bytes (the maximum is {maxFrameBytes}): check that this is a Kafka port"
            );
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
        var buffered = _end - _start;
        _buffer.AsSpan(_start, buffered).CopyTo(frame);
        _start = _end = 0;
        stream.ReadExactly(frame[buffered..]);
        return frame;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _block?.Release();
        _block = null;
    }

    /// <summary>Reads until this many bytes are buffered after <see cref="_start"/>.</summary>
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

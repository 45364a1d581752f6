using System.Buffers.Binary;

namespace Barnabas.Connect.Capture.MySql.Wire;

/// <summary>
/// Splits a stream into the packets of the MySQL protocol, and joins the frames of a packet of 16 MiB or more. The buffer grows only when
/// received bytes have filled it, and shrinks after a large packet. Owned by the thread that uses the session.
/// </summary>
internal sealed class PacketChannel(Stream stream)
{
    private const int HeaderBytes = 4,
        MaxFrameBytes = 0xFF_FFFF,
        BufferBytes = 128 * 1024,
        MaxRetainedBytes = 4 * 1024 * 1024;

    private byte[] _buffer = new byte[BufferBytes];
    private int _start,
        _end;
    private byte _sequence;

    /// <summary>The transport, which changes when TLS starts.</summary>
    public Stream Stream { get; set; } = stream;

    /// <summary>The size of the largest packet that <see cref="Read"/> accepts.</summary>
    public int MaxPacketBytes { get; set; } = 64 * 1024;

    /// <summary>The received bytes that <see cref="Read"/> has not returned yet.</summary>
    public ReadOnlySpan<byte> Buffered => _buffer.AsSpan(_start, _end - _start);

    /// <summary>Whether <see cref="Read"/> would return without waiting for the network.</summary>
    public bool HasPacket => Buffered.Length >= HeaderBytes && Buffered.Length - HeaderBytes >= GetFrameLength(Buffered);

    /// <summary>Returns the payload of the next packet, which is valid until the next call.</summary>
    /// <exception cref="IOException">The connection failed or ended.</exception>
    /// <exception cref="InvalidDataException">A frame is out of sequence, or the packet exceeds <see cref="MaxPacketBytes"/>.</exception>
    public ReadOnlyMemory<byte> Read()
    {
        if (_buffer.Length > MaxRetainedBytes && _end - _start <= BufferBytes)
        {
            MoveTo(new byte[BufferBytes]);
        }

        Fill(HeaderBytes);
        var frame = ReadHeader(_start, 0);
        _start += HeaderBytes;
        var length = frame;
        while (frame == MaxFrameBytes)
        {
            Fill(length + HeaderBytes);
            var header = _start + length;
            frame = ReadHeader(header, length);
            _buffer.AsSpan((header + HeaderBytes).._end).CopyTo(_buffer.AsSpan(header));
            _end -= HeaderBytes;
            length += frame;
        }

        Fill(length);
        _start += length;
        return _buffer.AsMemory(_start - length, length);
    }

    /// <summary>Sends the first packet of a command.</summary>
    public void WriteCommand(ReadOnlySpan<byte> payload)
    {
        _sequence = 0;
        Write(payload);
    }

    /// <summary>Sends the next packet of the current exchange.</summary>
    public void Write(ReadOnlySpan<byte> payload)
    {
        int length;
        do
        {
            length = Math.Min(payload.Length, MaxFrameBytes);
            var frame = new byte[HeaderBytes + length];
            BinaryPrimitives.WriteInt32LittleEndian(frame, length | (_sequence++ << 24));
            payload[..length].CopyTo(frame.AsSpan(HeaderBytes));
            Stream.Write(frame);
            payload = payload[length..];
        } while (length == MaxFrameBytes);
    }

    private static int GetFrameLength(ReadOnlySpan<byte> header) => BinaryPrimitives.ReadInt32LittleEndian(header) & MaxFrameBytes;

    private int ReadHeader(int offset, int joinedBytes)
    {
        var length = GetFrameLength(_buffer.AsSpan(offset));
        var sequence = _buffer[offset + 3];
        if (length > MaxPacketBytes - joinedBytes)
        {
            throw new InvalidDataException($"a packet exceeds the limit of {MaxPacketBytes} bytes");
        }

        // A server that closes an idle or killed connection sends its error outside of any exchange, with an unrelated number.
        if (sequence != _sequence++ && !(joinedBytes == 0 && _end > offset + HeaderBytes && _buffer[offset + HeaderBytes] == 0xFF))
        {
            throw new InvalidDataException($"packet {sequence} arrived in place of packet {(byte)(_sequence - 1)}");
        }

        return length;
    }

    private void Fill(int count)
    {
        while (_end - _start < count)
        {
            if (_start == _end || (_start > 0 && count > _buffer.Length - _start))
            {
                MoveTo(_buffer);
            }
            else if (_end == _buffer.Length)
            {
                MoveTo(new byte[Math.Min(2L * _buffer.Length, (long)MaxPacketBytes + BufferBytes)]);
            }

            // Reading far ahead into a grown buffer would prevent it from shrinking.
            var read = Stream.Read(_buffer, _end, Math.Min(_buffer.Length - _end, Math.Max(count - (_end - _start), BufferBytes)));
            _end += read > 0 ? read : throw new EndOfStreamException("the server closed the connection");
        }
    }

    private void MoveTo(byte[] buffer)
    {
        Buffered.CopyTo(buffer);
        (_buffer, _start, _end) = (buffer, 0, _end - _start);
    }
}

using System.Buffers.Binary;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// Buffers the first TLS record until it is complete. An OpenSSL session needs much more memory, so none is created for a client that is
/// idle or has sent only part of its ClientHello. Owned by the socket's loop.
/// </summary>
internal sealed class ClientHelloBuffer
{
    private const int HeaderBytes = 5,
        ReadBytes = 2048;

    // This is the maximum size of a TLS record. A larger announced length is not buffered, and OpenSSL rejects it.
    private const int MaxRecordBytes = (16 * 1024) + 256;
    private const byte Handshake = 22;

    private byte[] _bytes = [];
    private int _taken;

    /// <summary>Whether any bytes have arrived.</summary>
    public bool HasBegun => _bytes.Length > 0;

    /// <summary>Whether enough has arrived for OpenSSL to process or reject the record.</summary>
    public bool IsComplete =>
        HasBegun
        && (
            _bytes[0] != Handshake
            || (
                _bytes.Length >= HeaderBytes
                && BinaryPrimitives.ReadUInt16BigEndian(_bytes.AsSpan(3)) is var announced
                && (announced > MaxRecordBytes || _bytes.Length - HeaderBytes >= announced)
            )
        );

    /// <summary>Reads the available bytes. Returns false if the peer has disconnected.</summary>
    public bool Receive(ITransportSocket socket)
    {
        Span<byte> buffer = stackalloc byte[ReadBytes];
        var count = socket.Receive(buffer);
        if (count > 0)
        {
            _bytes = [.. _bytes, .. buffer[..count]];
        }

        return count is > 0 or TransportResult.WouldBlock;
    }

    /// <summary>Copies the next buffered bytes, and returns their count; 0 when all have been consumed.</summary>
    public int Take(Span<byte> into)
    {
        var count = Math.Min(into.Length, _bytes.Length - _taken);
        _bytes.AsSpan(_taken, count).CopyTo(into);
        _taken += count;
        return count;
    }
}

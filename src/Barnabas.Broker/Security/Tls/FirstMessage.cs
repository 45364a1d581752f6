using System.Buffers.Binary;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// What a client says first. Until it is whole it costs its bytes and no more: OpenSSL, which takes many times as much for a connection, is not troubled by
/// those who say nothing or only begin. Owned by the socket's loop.
/// </summary>
internal sealed class FirstMessage
{
    private const int HeaderBytes = 5, LookBytes = 2048;

    // TLS puts no more into a record. Who announces more is OpenSSL's to refuse, and nothing is kept for him.
    private const int RecordBytesMax = (16 * 1024) + 256;
    private const byte Handshake = 22;

    private byte[] _bytes = [];
    private int _taken;

    /// <summary>True once anything has come.</summary>
    public bool HasBegun => _bytes.Length > 0;

    /// <summary>True when OpenSSL can go on with it, or say what is wrong with it.</summary>
    public bool IsWhole => HasBegun && (_bytes[0] != Handshake || (_bytes.Length >= HeaderBytes
        && BinaryPrimitives.ReadUInt16BigEndian(_bytes.AsSpan(3)) is var announced && (announced > RecordBytesMax || _bytes.Length - HeaderBytes >= announced)));

    /// <summary>Takes what has come; false when the peer has gone.</summary>
    public bool Receive(IWireSocket socket)
    {
        Span<byte> look = stackalloc byte[LookBytes];
        var count = socket.Receive(look);
        if (count > 0)
        {
            _bytes = [.. _bytes, .. look[..count]];
        }

        return count is > 0 or WireResult.WouldBlock;
    }

    /// <summary>Gives the bytes on, once; 0 when all were given.</summary>
    public int Take(Span<byte> into)
    {
        var count = Math.Min(into.Length, _bytes.Length - _taken);
        _bytes.AsSpan(_taken, count).CopyTo(into);
        _taken += count;
        return count;
    }
}

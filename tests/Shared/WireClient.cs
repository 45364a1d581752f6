using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Bytes;
using Barnabas.Messages;

namespace Barnabas.Shared;

/// <summary>A blocking connection to a broker on loopback that sends one request at a time. Not thread-safe.</summary>
public sealed class WireClient : IDisposable
{
    private const int TimeoutMs = 60_000;

    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
    {
        NoDelay = true, ReceiveTimeout = TimeoutMs, SendTimeout = TimeoutMs,
    };

    private int _correlationId;

    /// <summary>Connects to the broker at <paramref name="port"/>.</summary>
    public WireClient(int port) => _socket.Connect(IPAddress.Loopback, port);

    /// <summary>
    /// Sends a request and waits for its response. Throws EndOfStreamException if the broker closes the connection instead.
    /// </summary>
    public TResponse Call<TResponse>(IMessage request, short version)
        where TResponse : IMessage<TResponse>
    {
        using var writer = new ByteWriter();
        writer.WriteInt32(0);
        FrameCodec.WriteRequest(writer, request, version, ++_correlationId, "tests");
        BinaryPrimitives.WriteInt32BigEndian(writer.At(0, 4), writer.Length - 4);
        Send(writer.Written);
        return FrameCodec.DecodeResponse<TResponse>(Receive(BinaryPrimitives.ReadInt32BigEndian(Receive(4))), version, out _);
    }

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();

    private void Send(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            bytes = bytes[_socket.Send(bytes)..];
        }
    }

    private byte[] Receive(int count)
    {
        var bytes = new byte[count];
        for (var offset = 0; offset < count;)
        {
            var received = _socket.Receive(bytes.AsSpan(offset));
            offset += received > 0 ? received : throw new EndOfStreamException("the broker closed the connection");
        }

        return bytes;
    }
}

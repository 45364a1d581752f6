using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Barnabas.Shared;

/// <summary>A blocking connection for raw bytes, so that tests can send invalid requests. Not thread-safe.</summary>
internal sealed class RawConnection : IDisposable
{
    private readonly Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };

    public RawConnection(int port, int timeoutMs = 10_000, IPAddress? address = null)
    {
        socket.ReceiveTimeout = timeoutMs;
        socket.SendTimeout = timeoutMs;
        socket.Connect(address ?? IPAddress.Loopback, port);
    }

    /// <summary>Sends bytes without framing.</summary>
    public void Send(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            bytes = bytes[socket.Send(bytes)..];
        }
    }

    /// <summary>Sends a frame with its four-byte length prefix.</summary>
    public void SendFrame(ReadOnlySpan<byte> frame)
    {
        var bytes = new byte[4 + frame.Length];
        BinaryPrimitives.WriteInt32BigEndian(bytes, frame.Length);
        frame.CopyTo(bytes.AsSpan(4));
        Send(bytes);
    }

    /// <summary>
    /// Returns the next frame without its length prefix. Throws EndOfStreamException if the broker closed the connection.
    /// </summary>
    public byte[] ReceiveFrame()
    {
        var length = BinaryPrimitives.ReadInt32BigEndian(Receive(4));
        return Receive(length);
    }

    /// <summary>Whether the broker closes or resets the connection, instead of responding or staying silent until the timeout.</summary>
    public bool IsClosedByBroker()
    {
        try
        {
            return socket.Receive(new byte[1]) == 0;
        }
        catch (SocketException error)
        {
            return error.SocketErrorCode is SocketError.ConnectionReset or SocketError.Shutdown;
        }
    }

    /// <summary>
    /// Returns the version range of each API that the broker on <paramref name="port"/> advertises, using ApiVersions version 0.
    /// </summary>
    public static Dictionary<int, (int Lowest, int Newest)> ApiVersions(int port, int timeoutMs = 10_000, IPAddress? address = null)
    {
        using var connection = new RawConnection(port, timeoutMs, address);
        connection.SendFrame([0, 18, 0, 0, 0, 0, 0, 7, 0, 1, (byte)'c']);
        var response = connection.ReceiveFrame();
        var count = BinaryPrimitives.ReadInt32BigEndian(response.AsSpan(6));
        var apis = new Dictionary<int, (int, int)>(count);
        for (var at = 10; at < 10 + (count * 6); at += 6)
        {
            apis[Int16(response, at)] = (Int16(response, at + 2), Int16(response, at + 4));
        }

        return apis;
    }

    public void Dispose() => socket.Dispose();

    private static int Int16(byte[] bytes, int at) => BinaryPrimitives.ReadInt16BigEndian(bytes.AsSpan(at));

    private byte[] Receive(int count)
    {
        var bytes = new byte[count];
        for (var at = 0; at < count; )
        {
            var received = socket.Receive(bytes.AsSpan(at));
            at += received > 0 ? received : throw new EndOfStreamException("the broker closed the connection");
        }

        return bytes;
    }
}

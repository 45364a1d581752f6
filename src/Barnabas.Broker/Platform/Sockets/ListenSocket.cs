using System.Net;
using System.Net.Sockets;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>Opens and closes listening sockets for both transports. Stateless.</summary>
internal static class ListenSocket
{
    /// <summary>Returns a bound, listening, non-blocking socket.</summary>
    /// <exception cref="IOException">The address is in use, not local, or not permitted.</exception>
    public static Socket Open(IPEndPoint endPoint, int maxBacklog)
    {
        // As in Java, a wildcard address covers both IPv4 and IPv6 if the system supports both.
        var isWildcard = endPoint.Address.Equals(IPAddress.Any) || endPoint.Address.Equals(IPAddress.IPv6Any);
        var address =
            !isWildcard ? endPoint.Address
            : Socket.OSSupportsIPv6 ? IPAddress.IPv6Any
            : IPAddress.Any;
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            ReuseAddress(socket);
            if (address.Equals(IPAddress.IPv6Any))
            {
                socket.DualMode = true;
            }

            socket.Blocking = false;
            socket.Bind(new IPEndPoint(address, endPoint.Port));
            socket.Listen(maxBacklog);
            return socket;
        }
        catch (SocketException failure)
        {
            socket.Dispose();
            throw new IOException($"cannot listen on {endPoint}: {Explain(failure)}", failure);
        }
    }

    /// <summary>
    /// Closes a listening socket and frees its port immediately. Disposing is not enough: a child process that another thread is starting
    /// has a copy of the descriptor until it executes its program.
    /// </summary>
    public static void Close(Socket socket)
    {
        TryShutDown(socket);
        socket.Dispose();
    }

    /// <summary>Ends a socket's traffic without closing its descriptor. Only Linux can do that for a listening socket.</summary>
    public static void TryShutDown(Socket socket)
    {
        try
        {
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The socket is not connected, or its loop has closed it.
        }
    }

    /// <summary>
    /// Sets SO_REUSEADDR, so that a port with lingering connections can be bound again. It uses the raw option, because the .NET option
    /// would also let two brokers share the port.
    /// </summary>
    private static void ReuseAddress(Socket socket)
    {
        if (OperatingSystem.IsLinux())
        {
            socket.SetRawSocketOption(1, 2, [1, 0, 0, 0]);
        }
        else if (OperatingSystem.IsMacOS())
        {
            socket.SetRawSocketOption(0xFFFF, 4, [1, 0, 0, 0]);
        }
    }

    private static string Explain(SocketException failure) =>
        failure.SocketErrorCode switch
        {
            SocketError.AddressAlreadyInUse => "the port is in use",
            SocketError.AccessDenied => "permission denied",
            SocketError.AddressNotAvailable => "the address does not belong to this host",
            _ => failure.Message,
        };
}

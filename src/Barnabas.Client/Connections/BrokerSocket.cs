using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Barnabas.Client.Connections;

/// <summary>The step of opening a connection that is in progress.</summary>
internal enum TransportStage
{
    Connecting,
    Resolving,
    TlsHandshake,
    Open,
}

/// <summary>
/// Opens a socket to a broker: DNS lookup, TCP connect and TLS handshake. Owned by the connecting thread; any thread may dispose it.
/// </summary>
internal sealed class BrokerSocket : IDisposable
{
    private readonly object _lock = new();
    private Socket? _socket;
    private bool _isDisposed;
    private volatile TransportStage _stage;

    /// <summary>The progress of <see cref="Open"/>. Safe on any thread.</summary>
    public TransportStage Stage => _stage;

    /// <summary>
    /// Tries the host's addresses, starting at index <paramref name="addressIndex"/>. Blocks until it connects, fails or is disposed.
    /// </summary>
    public Stream Open(BrokerAddress broker, int addressIndex, Func<string, SslClientAuthenticationOptions>? tls)
    {
        _stage = TransportStage.Resolving;
        var addresses = IPAddress.TryParse(broker.Host, out var address) ? [address] : Dns.GetHostAddresses(broker.Host);
        _stage = TransportStage.Connecting;
        for (var i = 0; ; i++)
        {
            var socket = Adopt(new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true });
            try
            {
                socket.Connect(addresses[(addressIndex + i) % addresses.Length], broker.Port);
                socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
                Stream stream = new NetworkStream(socket, ownsSocket: true);
                if (tls is not null)
                {
                    _stage = TransportStage.TlsHandshake;
                    stream = StartTls(stream, tls(broker.Host));
                }

                _stage = TransportStage.Open;
                return stream;
            }
            catch (SocketException) when (i + 1 < addresses.Length && !Volatile.Read(ref _isDisposed))
            {
                socket.Dispose();
            }
        }
    }

    /// <summary>Unblocks all operations on the socket, from any thread. Bytes that were already written are still sent.</summary>
    public void Dispose()
    {
        Socket? socket;
        lock (_lock)
        {
            _isDisposed = true;
            socket = _socket;
        }

        try
        {
            socket?.Shutdown(SocketShutdown.Both);
        }
        catch (Exception error) when (error is SocketException or ObjectDisposedException)
        {
            // The socket was not connected.
        }

        socket?.Dispose();
    }

    private static SslStream StartTls(Stream stream, SslClientAuthenticationOptions options)
    {
        var secure = new SslStream(stream, leaveInnerStreamOpen: false);
        var diagnostics = new CertificateDiagnostics(options);
        try
        {
            secure.AuthenticateAsClient(options);
            return secure;
        }
        catch (AuthenticationException error)
        {
            throw diagnostics.Explain(error);
        }
    }

    private Socket Adopt(Socket socket)
    {
        lock (_lock)
        {
            _socket?.Dispose();
            _socket = socket;
            if (_isDisposed)
            {
                socket.Dispose();
            }
        }

        return socket;
    }
}

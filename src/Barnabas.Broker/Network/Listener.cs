using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Network;

/// <summary>A named listener: its address, security settings and handlers. Any thread may use it.</summary>
public sealed class Listener : ITransportAcceptor
{
    private readonly NetworkServer _server;
    private ITransportListener? _socket;
    private ListenerLimits _limits = new();
    private long _throttledUntilUs = RateLimiter.InitialState;
    private SaslListenerOptions? _sasl;
    private int _connections;

    internal Listener(NetworkServer server, string name, HandlerTable handlers, ListenerTls? tls)
    {
        _server = server;
        Name = name;
        Handlers = handlers;
        Tls = tls;
    }

    /// <summary>
    /// The listener name, such as PLAINTEXT. Metadata responses contain the addresses that are advertised under this name.
    /// </summary>
    public string Name { get; }

    public HandlerTable Handlers { get; }

    /// <summary>The TLS settings; null for plaintext.</summary>
    internal ListenerTls? Tls { get; }

    /// <summary>The SASL settings; null if the listener does not use SASL. A change applies only to new connections.</summary>
    internal SaslListenerOptions? Sasl
    {
        get => Volatile.Read(ref _sasl);
        set => Volatile.Write(ref _sasl, value);
    }

    /// <summary>The bound address, with the actual port.</summary>
    public IPEndPoint EndPoint => _socket!.EndPoint;

    /// <summary>The listener's limits, which apply in addition to the broker's.</summary>
    public ListenerLimits Limits
    {
        get => Volatile.Read(ref _limits);
        internal set => Volatile.Write(ref _limits, value);
    }

    /// <summary>The number of open connections.</summary>
    public int ConnectionCount => Volatile.Read(ref _connections);

    /// <summary>The time at which the listener is within its connection rate again; see <see cref="ConnectionRateLimiter"/>.</summary>
    internal long ThrottledUntilUs
    {
        get => Volatile.Read(ref _throttledUntilUs);
        set => Volatile.Write(ref _throttledUntilUs, value);
    }

    bool ITransportAcceptor.Admit(IPEndPoint remote) => _server.Admit(this, remote);

    ITransportEvents? ITransportAcceptor.OnAccepted(ITransportSocket socket, Loop loop) => _server.OnAccepted(this, socket, loop);

    void ITransportAcceptor.OnAcceptFailed(string reason) => _server.OnRejected(this, reason);

    internal void Open(ITransport transport, IPEndPoint endPoint, int backlog, IReadOnlyList<Loop> loops, bool paused) =>
        _socket = transport.Listen(endPoint, backlog, loops, this, paused);

    internal void Pause(bool paused)
    {
        if (_socket is not null && _socket.Paused != paused)
        {
            _socket.Paused = paused;
        }
    }

    internal void Close() => _socket?.Close();

    internal void AddConnections(int delta) => Interlocked.Add(ref _connections, delta);
}

using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Network;

/// <summary>A named listener: its address, security settings and handlers. Any thread may use it.</summary>
public sealed class Listener : IWireAcceptor
{
    private readonly NetworkServer _server;
    private IWireListener? _wire;
    private ListenerLimits _limits = new();
    private long _paidUntilUs = Pace.Fresh;
    private LoginRules? _login;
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
    internal LoginRules? Login
    {
        get => Volatile.Read(ref _login);
        set => Volatile.Write(ref _login, value);
    }

    /// <summary>The bound address, with the actual port.</summary>
    public IPEndPoint EndPoint => _wire!.EndPoint;

    /// <summary>The listener's limits, which apply in addition to the broker's.</summary>
    public ListenerLimits Limits
    {
        get => Volatile.Read(ref _limits);
        internal set => Volatile.Write(ref _limits, value);
    }

    /// <summary>The number of open connections.</summary>
    public int ConnectionCount => Volatile.Read(ref _connections);

    /// <summary>The time at which the listener is within its connection rate again; see <see cref="Arrivals"/>.</summary>
    internal long PaidUntilUs
    {
        get => Volatile.Read(ref _paidUntilUs);
        set => Volatile.Write(ref _paidUntilUs, value);
    }

    bool IWireAcceptor.Admit(IPEndPoint remote) => _server.Admit(this, remote);

    IWireEvents? IWireAcceptor.Accepted(IWireSocket socket, Loop loop) => _server.Arrive(this, socket, loop);

    void IWireAcceptor.Refused(string reason) => _server.OnRefused(this, reason);

    internal void Open(IWire wire, IPEndPoint endPoint, int backlogMax, IReadOnlyList<Loop> loops, bool paused) =>
        _wire = wire.Listen(endPoint, backlogMax, loops, this, paused);

    internal void Pause(bool paused)
    {
        if (_wire is not null && _wire.Paused != paused)
        {
            _wire.Paused = paused;
        }
    }

    internal void Close() => _wire?.Close();

    internal void CountConnections(int by) => Interlocked.Add(ref _connections, by);
}

using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Network;

/// <summary>A named listener of a broker: where it listens and what it serves. Safe from any thread.</summary>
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

    /// <summary>The name, such as PLAINTEXT: Metadata answers with the address that is advertised under it.</summary>
    public string Name { get; }

    /// <summary>What is served here.</summary>
    public HandlerTable Handlers { get; }

    /// <summary>How its connections are protected; null where they are plain text.</summary>
    internal ListenerTls? Tls { get; }

    /// <summary>How clients show here who they are; null where they need not. Holds for those that come from now on.</summary>
    internal LoginRules? Login
    {
        get => Volatile.Read(ref _login);
        set => Volatile.Write(ref _login, value);
    }

    /// <summary>The address with the real port.</summary>
    public IPEndPoint EndPoint => _wire!.EndPoint;

    /// <summary>Bounds of its own, beside those of the broker.</summary>
    public ListenerLimits Limits
    {
        get => Volatile.Read(ref _limits);
        internal set => Volatile.Write(ref _limits, value);
    }

    /// <summary>Connections that came here and are open.</summary>
    public int ConnectionCount => Volatile.Read(ref _connections);

    /// <summary>Until when the connections that came here are paid for; see <see cref="Arrivals"/>.</summary>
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

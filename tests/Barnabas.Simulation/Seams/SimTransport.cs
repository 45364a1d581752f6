using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Simulation.Seams;

/// <summary>Receives the events of the client end of a simulated connection.</summary>
internal interface ISimPeer
{
    /// <summary>Called when bytes arrive from the server.</summary>
    void OnBytes(ReadOnlySpan<byte> bytes);

    /// <summary>Called when the connection is closed.</summary>
    void OnClosed();
}

/// <summary>
/// An in-memory transport. Bytes arrive in order, in chunks and after delays that the seed picks, and connections may break at any time.
/// Owned by the simulator's thread. The server's sockets close when its process exits.
/// </summary>
internal sealed class SimTransport(SimClock clock, SimEvents events, Randomness network) : ITransport
{
    public const int DefaultMaxDelayUs = 2_000;
    private readonly List<SimSocket> _sockets = [];
    private readonly Dictionary<int, SimListener> _listeners = [];
    private int _lastPort = 40_000;
    private int _processes;

    /// <summary>The maximum delay of one chunk, in microseconds.</summary>
    public int MaxDelayUs { get; set; } = DefaultMaxDelayUs;

    /// <summary>The network that connects this host to others.</summary>
    public SimNetwork Peers { get; init; } = new();

    /// <summary>This host's address.</summary>
    public IPAddress Address { get; set; } = IPAddress.Loopback;

    /// <summary>Whether no data is in flight.</summary>
    public bool IsQuiet => _sockets.TrueForAll(socket => socket.PendingDeliveries == 0);

    internal SimClock Clock => clock;

    internal SimEvents Events => events;

    internal Randomness Network => network;

    /// <inheritdoc/>
    public ITransportListener Listen(
        IPEndPoint endPoint,
        int maxBacklog,
        IReadOnlyList<Loop> loops,
        ITransportAcceptor acceptor,
        bool paused
    ) => _listeners[endPoint.Port] = new SimListener(endPoint, loops, acceptor) { Paused = paused };

    /// <inheritdoc/>
    public ITransportSocket Connect(string host, IPEndPoint endPoint, Loop loop, ITransportEvents events) =>
        new SimClientSocket(Peers, this, endPoint, loop, events);

    /// <inheritdoc/>
    public void Resolve(string host, Loop loop, Action<IReadOnlyList<IPAddress>> done)
    {
        var process = _processes;
        events.After(DelayUs(), () =>
        {
            var address = Peers.Resolve(host);
            if (process == _processes)
            {
                loop.Post(new ActionTask(() => done(address is null ? [] : [address])));
            }
        });
    }

    /// <summary>Connects a client. Returns null if no listener accepts connections on the port.</summary>
    public SimSocket? Connect(ISimPeer peer, int port = 9092)
    {
        if (_listeners.GetValueOrDefault(port) is not { Paused: false, IsClosed: false } listener)
        {
            return null;
        }

        var remote = new IPEndPoint(IPAddress.Loopback, ++_lastPort);
        var loop = listener.NextLoop();
        var socket = new SimSocket(this, remote, loop, peer);
        _sockets.Add(socket);
        listener.AcceptLoop.Post(new ActionTask(() => Accept(listener, socket, loop)));
        return socket;
    }

    /// <summary>Breaks a random inbound connection, if there is one.</summary>
    public void BreakOne()
    {
        if (_sockets.Count > 0)
        {
            _sockets[network.Next(_sockets.Count)].Break();
        }
    }

    /// <summary>Closes all listeners and connections after the process has exited, and discards the data in flight.</summary>
    public void ResetAll()
    {
        _processes++;
        _listeners.Clear();
        Peers.CloseConnectionsFrom(this);
        foreach (var socket in _sockets.ToArray())
        {
            socket.Abort();
        }

        _sockets.Clear();
    }

    /// <summary>Returns a random delay for one chunk.</summary>
    internal int DelayUs() => network.Next(MaxDelayUs);

    /// <summary>Returns how many of the bytes the send window accepts.</summary>
    internal int PickAcceptedBytes(int bytes) => network.Chance(0.1) ? network.Next(bytes + 1) : bytes;

    internal void Forget(SimSocket socket) => _sockets.Remove(socket);

    private static void Accept(SimListener listener, SimSocket socket, Loop loop)
    {
        if (!listener.Acceptor.Admit(socket.RemoteEndPoint))
        {
            socket.Close();
            return;
        }

        loop.Post(new ActionTask(() => socket.Begin(listener.Acceptor.OnAccepted(socket, loop))));
    }

    private sealed class SimListener(IPEndPoint endPoint, IReadOnlyList<Loop> loops, ITransportAcceptor acceptor) : ITransportListener
    {
        private int _next;

        public IPEndPoint EndPoint => endPoint;

        public bool Paused { get; set; }

        public bool IsClosed { get; private set; }

        public ITransportAcceptor Acceptor => acceptor;

        public Loop AcceptLoop => loops[0];

        public Loop NextLoop() => loops[_next++ % loops.Count];

        public void Close() => IsClosed = true;
    }
}

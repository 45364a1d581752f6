using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Security.Tls;

namespace Barnabas.Broker.Network;

/// <summary>What the network tells about itself. Called on loops, so that nothing may block. Immutable.</summary>
/// <param name="Fault">A fault of ours: a handler failed.</param>
/// <param name="Notice">Something that an operator who looks closely wants to know: why a connection was closed or refused.</param>
/// <param name="Warning">Something that every operator has to know.</param>
public sealed record NetworkLog(Action<string, Exception>? Fault = null, Action<string>? Notice = null, Action<string>? Warning = null);

/// <summary>
/// The network of one broker: its listeners, its connections on their loops, and the bounds of all. Listening and stopping are for one
/// caller at a time; counts may be read by any thread.
/// </summary>
public sealed class NetworkServer
{
    private const long RefusalNoticeUs = 1_000_000, RefusalPauseUs = 600_000_000;

    private readonly IWire _wire;
    private readonly IReadOnlyList<Loop> _loops;
    private readonly NetworkLoop[] _networkLoops;
    private readonly ConnectionCounts _counts;
    private readonly Arrivals _arrivals;
    private readonly NetworkLog _log;
    private readonly UngreetedPeers _ungreeted;
    private Listener[] _listeners = [];
    private long _lastConnectionId;
    private long _refused, _greeted;
    private int _guests;
    private long _nextRefusalNoticeUs = long.MinValue, _nextRefusalWarningUs = long.MinValue;
    private NetworkLimits _limits;
    private bool _stopped, _isCut;
    private bool _resumed;

    /// <summary>Makes a network that does not listen yet.</summary>
    /// <param name="wire">Carries the bytes.</param>
    /// <param name="loops">Own the connections, and belong to this network alone.</param>
    /// <param name="limits">All bounds.</param>
    /// <param name="log">Told what happens.</param>
    public NetworkServer(IWire wire, IReadOnlyList<Loop> loops, NetworkLimits limits, NetworkLog? log = null)
    {
        _wire = wire;
        _loops = loops;
        _log = log ?? new NetworkLog();
        _ungreeted = new UngreetedPeers(_log);
        _counts = new ConnectionCounts(this);
        _arrivals = new Arrivals(this, loops[0]);
        _limits = limits;
        var bytesMax = limits.RequestBytesHeldMax < 0 ? NetworkLimits.RequestBytesHeldDefault : limits.RequestBytesHeldMax;
        Admission = new Admission(bytesMax, limits.RequestsQueuedMax);
        _networkLoops = loops.Select(loop => new NetworkLoop(this, loop)).ToArray();
        Admission.SetLoops(_networkLoops);
        Counters = _networkLoops.Select(networkLoop => networkLoop.Counters).ToArray();
    }

    /// <summary>The bounds in force.</summary>
    public NetworkLimits Limits => Volatile.Read(ref _limits);

    /// <summary>All listeners.</summary>
    public IReadOnlyList<Listener> Listeners => Volatile.Read(ref _listeners);

    /// <summary>Connections that are open.</summary>
    public int ConnectionCount => _counts.Count;

    /// <summary>Connections that were accepted so far.</summary>
    public long AcceptedCount => Volatile.Read(ref _lastConnectionId);

    /// <summary>Connections that were turned away so far.</summary>
    public long RefusedCount => Volatile.Read(ref _refused);

    /// <summary>Connections to listeners with TLS that ended before a handshake, with a word from the peer or without.</summary>
    public (long Failed, long Silent) UngreetedCounts => _ungreeted.Counts;

    /// <summary>TLS handshakes that led to a connection.</summary>
    public long GreetedCount => Volatile.Read(ref _greeted);

    /// <summary>Connections to listeners with TLS whose handshake is not over.</summary>
    public int GuestCount => Volatile.Read(ref _guests);

    /// <summary>Bytes of requests in memory now, over all connections, without those that are cut and handled within one turn.</summary>
    public long RequestBytesHeld => Admission.Bytes;

    /// <summary>What was answered, by loop.</summary>
    public IReadOnlyList<RequestCounters> Counters { get; }

    /// <summary>What clients are held to; null for nothing. Set before the first connection.</summary>
    internal ClientQuotas? Quotas { get; set; }

    internal Admission Admission { get; }

    /// <summary>Listens under a name; with <paramref name="paused"/> connections wait in the backlog until <see cref="Resume"/>.</summary>
    /// <exception cref="IOException">The address cannot be listened on.</exception>
    public Listener Listen(string name, IPEndPoint endPoint, HandlerTable handlers, bool paused = false) =>
        Listen(name, endPoint, handlers, paused, null);

    /// <summary>As <see cref="Listen(string, IPEndPoint, HandlerTable, bool)"/>, for connections that <paramref name="tls"/> protects.</summary>
    /// <inheritdoc cref="Listen(string, IPEndPoint, HandlerTable, bool)"/>
    internal Listener Listen(string name, IPEndPoint endPoint, HandlerTable handlers, bool paused, ListenerTls? tls)
    {
        var listener = new Listener(this, name, handlers, tls) { Limits = Limits.OfListener(name) };
        listener.Open(_wire, endPoint, Limits.BacklogMax, _loops, paused);
        Volatile.Write(ref _listeners, [.. _listeners, listener]);
        return listener;
    }

    /// <summary>Lets in the connections that wait at listeners that began paused.</summary>
    public void Resume()
    {
        Volatile.Write(ref _resumed, true);
        LetIn();
    }

    /// <summary>
    /// Goes by other limits of connections from now on; those that are open stay. The bounds of requests stay what they were at start.
    /// </summary>
    public void Use(NetworkLimits limits)
    {
        Volatile.Write(ref _limits, limits);
        foreach (var listener in Listeners)
        {
            listener.Limits = limits.OfListener(listener.Name);
        }

        if (Volatile.Read(ref _resumed))
        {
            LetIn();
        }
    }

    /// <summary>
    /// Stops: frees the ports, takes no further requests, has parked ones answered, sends the replies of those in flight, closes all
    /// connections; then <paramref name="stopped"/> runs on one of the loops. It waits for slow clients until <see cref="Cut"/>.
    /// </summary>
    public void Stop(Action stopped) => Steps.InTurn(
        [
            OnLoop(_loops[0], CloseListeners),

            // What a listener had accepted by now is on its way to its loop ahead of what follows.
            done => Steps.Together(_networkLoops.Select(Drain), done),

            // One more turn each, so that nothing of this network is left in the queues.
            done => Steps.Together(_loops.Select(loop => OnLoop(loop, () => { })), done),
        ],
        stopped);

    /// <summary>A stop waits no longer: all connections are closed, and requests that are still parked are cancelled. Any thread.</summary>
    public void Cut()
    {
        Volatile.Write(ref _isCut, true);
        foreach (var networkLoop in _networkLoops)
        {
            networkLoop.Loop.Post(new ActionTask(networkLoop.CloseAll));
        }
    }

    internal bool Admit(Listener listener, IPEndPoint remote)
    {
        if (!_counts.TryAdd(remote.Address))
        {
            Interlocked.Increment(ref _refused);
            _log.Notice?.Invoke($"{remote.Address} has too many connections");
            return false;
        }

        listener.CountConnections(1);
        _arrivals.Count(listener);
        if (IsFull(listener))
        {
            LetIn();
        }

        return true;
    }

    /// <summary>True for the listener of the brokers, while clients have another one: the bounds of all do not keep anybody out there.</summary>
    internal bool IsProtected(Listener listener) => listener.Name == Limits.BrokerListener && Listeners.Count > 1;

    /// <summary>Opens each listener that may take more connections, and has the others leave them in their backlogs. Any thread.</summary>
    internal void LetIn()
    {
        foreach (var listener in Listeners)
        {
            var pauses = Pauses(listener);
            listener.Pause(pauses);

            // One may have closed before its thread could see that the listener pauses.
            if (pauses && !Pauses(listener))
            {
                listener.Pause(false);
            }
        }
    }

    /// <summary>
    /// A connection has come to its loop. Its address's quota holds from here on, ahead of a handshake of TLS: that is what a new connection costs, also
    /// one that never gets further.
    /// </summary>
    internal IWireEvents? Arrive(Listener listener, IWireSocket socket, Loop loop)
    {
        var arrivals = Quotas?.ConnectionsOf(socket.RemoteEndPoint.Address, loop.NowUs);
        var isTooMany = arrivals?.WaitUs(loop.NowUs) >= ClientQuotas.ConnectionWaitUsMax;
        if (isTooMany || Volatile.Read(ref _stopped))
        {
            Forget(listener, socket.RemoteEndPoint);
            if (isTooMany)
            {
                Interlocked.Increment(ref _refused);
                _log.Notice?.Invoke($"{socket.RemoteEndPoint.Address} connects too often: as many wait as its quota lets in within 5 s");
            }

            return null;
        }

        // It is open, and nothing is answered before its turn has come.
        var waitUs = arrivals?.Take(1, loop.NowUs) ?? 0;
        if (waitUs > 0)
        {
            arrivals!.CountWait(waitUs);
        }

        return listener.Tls is null ? Accept(listener, socket, loop, waitUs) : Find(loop).Handshakes.Begin(listener, socket, waitUs);
    }

    internal Connection? Accept(Listener listener, IWireSocket socket, Loop loop, long waitUs = 0)
    {
        if (Volatile.Read(ref _stopped))
        {
            Forget(listener, socket.RemoteEndPoint);
            return null;
        }

        var networkLoop = Find(loop);
        var connection = new Connection(networkLoop, socket, listener, Interlocked.Increment(ref _lastConnectionId));
        networkLoop.Add(connection);
        if (waitUs > 0)
        {
            connection.Mute(waitUs);
        }

        return connection;
    }

    /// <summary>A connection that was admitted has gone.</summary>
    internal void Forget(Listener listener, IPEndPoint remote)
    {
        _counts.Remove(remote.Address);
        listener.CountConnections(-1);
        LetIn();
    }

    /// <summary>A handshake has failed; without a cause the peer has said nothing, as load balancers do who only look whether the port is open.</summary>
    internal void OnUngreeted(Listener listener, IPEndPoint remote, string? cause, long nowUs) =>
        _ungreeted.Add($"listener {listener.Name}", remote.Address, cause, nowUs);

    /// <summary>A TLS handshake has led to a connection.</summary>
    internal void CountGreeted() => Interlocked.Increment(ref _greeted);

    /// <summary>TLS handshakes begin or end.</summary>
    internal void CountGuests(int by) => Interlocked.Add(ref _guests, by);

    /// <summary>A client speaks another <c>security.protocol</c> than its listener.</summary>
    /// <param name="connection">Its connection.</param>
    /// <param name="does">What it does.</param>
    internal void OnMisfit(Connection connection, string does)
    {
        var (listener, address) = (connection.Listener, connection.RemoteEndPoint.Address);
        var wanted = (listener.Login is null ? "" : "SASL_") + (listener.Tls is not null ? "SSL" : "PLAINTEXT");
        _ungreeted.Tell(address, $"listener {listener.Name} closes the connection of {address}: {does}; set security.protocol={wanted} there", connection.Loop.NowUs);
    }

    internal void OnClosed(Connection connection, string? reason)
    {
        // Who sees the connection gone finds why.
        if (reason is not null)
        {
            _log.Notice?.Invoke($"closed {connection.RemoteEndPoint}: {reason}");
        }

        Forget(connection.Listener, connection.RemoteEndPoint);
    }

    internal void OnRefused(Listener listener, string reason)
    {
        // A storm of connections is one warning, as long as it lasts, and one notice a second.
        Interlocked.Increment(ref _refused);
        var nowUs = _loops[0].NowUs;
        if (nowUs >= _nextRefusalWarningUs)
        {
            _log.Warning?.Invoke($"connections are refused: {reason}");
        }

        _nextRefusalWarningUs = nowUs + RefusalPauseUs;
        if (nowUs >= _nextRefusalNoticeUs)
        {
            _nextRefusalNoticeUs = nowUs + RefusalNoticeUs;
            _log.Notice?.Invoke($"listener {listener.Name} refuses connections: {reason}");
        }
    }

    internal void OnFault(string what, Exception fault) => _log.Fault?.Invoke(what, fault);

    private NetworkLoop Find(Loop loop) => _networkLoops.First(candidate => candidate.Loop == loop);

    private void CloseListeners()
    {
        foreach (var listener in _listeners)
        {
            listener.Close();
        }

        Volatile.Write(ref _stopped, true);
    }

    private bool IsFull(Listener listener) =>
        listener.ConnectionCount >= listener.Limits.ConnectionsMax || (_counts.IsFull && !IsProtected(listener));

    private bool Pauses(Listener listener) => IsFull(listener) || _arrivals.Rests(listener);

    private Action<Action> Drain(NetworkLoop networkLoop) => done => networkLoop.Loop.Post(new ActionTask(() =>
    {
        networkLoop.Drain(done);
        if (Volatile.Read(ref _isCut))
        {
            networkLoop.CloseAll();
        }
    }));

    private static Action<Action> OnLoop(Loop loop, Action action) => done => loop.Post(new ActionTask(() =>
    {
        action();
        done();
    }));
}

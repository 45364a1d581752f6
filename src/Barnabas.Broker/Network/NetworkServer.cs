using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Security.Tls;

namespace Barnabas.Broker.Network;

/// <summary>The log callbacks of a network. They run on loops and must not block. Immutable.</summary>
/// <param name="Fault">Logs a handler's unexpected exception.</param>
/// <param name="Notice">Logs a detail, such as why a connection was closed or rejected.</param>
/// <param name="Warning">Logs a problem that needs the operator's attention.</param>
public sealed record NetworkLog(Action<string, Exception>? Fault = null, Action<string>? Notice = null, Action<string>? Warning = null);

/// <summary>
/// A set of listeners with their connections, loops and shared limits. One caller at a time starts and stops it; any thread may read the
/// counters.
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

    /// <summary>Creates a network without listeners.</summary>
    /// <param name="wire">The socket transport.</param>
    /// <param name="loops">The loops that own the connections. No other network may use them.</param>
    /// <param name="limits">The initial limits.</param>
    /// <param name="log">The log callbacks.</param>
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

    /// <summary>The current limits.</summary>
    public NetworkLimits Limits => Volatile.Read(ref _limits);

    public IReadOnlyList<Listener> Listeners => Volatile.Read(ref _listeners);

    /// <summary>The number of open connections.</summary>
    public int ConnectionCount => _counts.Count;

    /// <summary>The total number of accepted connections.</summary>
    public long AcceptedCount => Volatile.Read(ref _lastConnectionId);

    /// <summary>The total number of rejected connections.</summary>
    public long RefusedCount => Volatile.Read(ref _refused);

    /// <summary>The TLS connections that closed before completing the handshake, with and without having sent data.</summary>
    public (long Failed, long Silent) UngreetedCounts => _ungreeted.Counts;

    /// <summary>The total number of successful TLS handshakes.</summary>
    public long GreetedCount => Volatile.Read(ref _greeted);

    /// <summary>The number of TLS handshakes in progress.</summary>
    public int GuestCount => Volatile.Read(ref _guests);

    /// <summary>The request bytes that all connections hold in memory, excluding requests that are handled within one turn.</summary>
    public long RequestBytesHeld => Admission.Bytes;

    /// <summary>The request counters, one per loop.</summary>
    public IReadOnlyList<RequestCounters> Counters { get; }

    /// <summary>The client quotas; null if none apply. Set before the first connection.</summary>
    internal ClientQuotas? Quotas { get; set; }

    internal Admission Admission { get; }

    /// <summary>Binds a listener. If <paramref name="paused"/>, connections wait in the backlog until <see cref="Resume"/>.</summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public Listener Listen(string name, IPEndPoint endPoint, HandlerTable handlers, bool paused = false) =>
        Listen(name, endPoint, handlers, paused, null);

    /// <summary>Binds a listener whose connections use <paramref name="tls"/>, unless it is null.</summary>
    /// <inheritdoc cref="Listen(string, IPEndPoint, HandlerTable, bool)"/>
    internal Listener Listen(string name, IPEndPoint endPoint, HandlerTable handlers, bool paused, ListenerTls? tls)
    {
        var listener = new Listener(this, name, handlers, tls) { Limits = Limits.OfListener(name) };
        listener.Open(_wire, endPoint, Limits.BacklogMax, _loops, paused);
        Volatile.Write(ref _listeners, [.. _listeners, listener]);
        return listener;
    }

    /// <summary>Starts accepting on the listeners that were bound as paused.</summary>
    public void Resume()
    {
        Volatile.Write(ref _resumed, true);
        LetIn();
    }

    /// <summary>
    /// Applies new connection limits without closing open connections. The shared request limits keep their values from startup.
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
    /// Frees the ports, stops starting requests, completes parked requests, sends the remaining responses and closes all connections.
    /// <paramref name="stopped"/> then runs on one of the loops. Slow clients delay the stop until <see cref="Cut"/> is called.
    /// </summary>
    public void Stop(Action stopped) => Steps.InTurn(
        [
            OnLoop(_loops[0], CloseListeners),

            // Connections that were accepted before the listeners closed are already queued on their loops, ahead of this step.
            done => Steps.Together(_networkLoops.Select(Drain), done),

            // One more turn on each loop ensures that no task of this network remains queued.
            done => Steps.Together(_loops.Select(loop => OnLoop(loop, () => { })), done),
        ],
        stopped);

    /// <summary>
    /// Stops waiting for clients during a shutdown: closes all connections and cancels the parked requests. Any thread may call it.
    /// </summary>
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
            _log.Notice?.Invoke($"rejected a connection from {remote.Address}: too many connections from this address (max.connections.per.ip)");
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

    /// <summary>
    /// Returns whether this is the inter-broker listener and clients have another one. The broker-wide connection limits do not apply to
    /// it.
    /// </summary>
    internal bool IsProtected(Listener listener) => listener.Name == Limits.BrokerListener && Listeners.Count > 1;

    /// <summary>Resumes each listener that may accept more connections and pauses the others. Any thread may call it.</summary>
    internal void LetIn()
    {
        foreach (var listener in Listeners)
        {
            var pauses = Pauses(listener);
            listener.Pause(pauses);

            // A connection may have closed on a thread that did not see the pause yet.
            if (pauses && !Pauses(listener))
            {
                listener.Pause(false);
            }
        }
    }

    /// <summary>
    /// Takes over an accepted socket on its loop. The address's connection quota is charged before the TLS handshake, because the handshake
    /// is the main cost of a connection even if it fails.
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
                _log.Notice?.Invoke($"rejected a connection from {socket.RemoteEndPoint.Address}: its connection rate quota would delay it by more than 5 s");
            }

            return null;
        }

        // The connection stays open, but is not served until the throttle time has passed.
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

    /// <summary>Releases the connection slot that <see cref="Admit"/> took.</summary>
    internal void Forget(Listener listener, IPEndPoint remote)
    {
        _counts.Remove(remote.Address);
        listener.CountConnections(-1);
        LetIn();
    }

    /// <summary>
    /// Records a failed TLS handshake. The cause is null if the peer sent nothing, like a load balancer that only checks the port.
    /// </summary>
    internal void OnUngreeted(Listener listener, IPEndPoint remote, string? cause, long nowUs) =>
        _ungreeted.Add($"listener {listener.Name}", remote.Address, cause, nowUs);

    internal void CountGreeted() => Interlocked.Increment(ref _greeted);

    /// <summary>Adjusts the number of TLS handshakes in progress.</summary>
    internal void CountGuests(int by) => Interlocked.Add(ref _guests, by);

    /// <summary>Warns that a client uses a different <c>security.protocol</c> than the listener.</summary>
    /// <param name="connection">The client's connection.</param>
    /// <param name="does">What the client did, as a clause.</param>
    internal void OnMisfit(Connection connection, string does)
    {
        var (listener, address) = (connection.Listener, connection.RemoteEndPoint.Address);
        var wanted = (listener.Login is null ? "" : "SASL_") + (listener.Tls is not null ? "SSL" : "PLAINTEXT");
        _ungreeted.Tell(address, $"listener {listener.Name} closed the connection from {address}: {does}; set security.protocol={wanted} on the client", connection.Loop.NowUs);
    }

    internal void OnClosed(Connection connection, string? reason)
    {
        // Log first, so that the reason is available by the time the connection count drops.
        if (reason is not null)
        {
            _log.Notice?.Invoke($"closed {connection.RemoteEndPoint}: {reason}");
        }

        Forget(connection.Listener, connection.RemoteEndPoint);
    }

    internal void OnRefused(Listener listener, string reason)
    {
        // A burst of rejected connections logs one warning for as long as it lasts, and one debug message per second.
        Interlocked.Increment(ref _refused);
        var nowUs = _loops[0].NowUs;
        if (nowUs >= _nextRefusalWarningUs)
        {
            _log.Warning?.Invoke($"rejecting new connections: {reason}");
        }

        _nextRefusalWarningUs = nowUs + RefusalPauseUs;
        if (nowUs >= _nextRefusalNoticeUs)
        {
            _nextRefusalNoticeUs = nowUs + RefusalNoticeUs;
            _log.Notice?.Invoke($"listener {listener.Name} is rejecting new connections: {reason}");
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

using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Framing;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Security.Tls;

namespace Barnabas.Broker.Network;

/// <summary>The log callbacks of a network. They run on loops and must not block. Immutable.</summary>
/// <param name="Error">Reports a handler's unexpected exception, with the request's API and version.</param>
/// <param name="Debug">Logs a detail, such as why a connection was closed or rejected.</param>
/// <param name="Warning">Logs a problem that needs the operator's attention.</param>
public sealed record NetworkLog(Action<string, Exception>? Error = null, Action<string>? Debug = null, Action<string>? Warning = null);

/// <summary>
/// A set of listeners with their connections, loops and shared limits. One caller at a time starts and stops it; any thread may read the
/// counters.
/// </summary>
public sealed class NetworkServer
{
    private const long RejectionDebugIntervalUs = 1_000_000,
        RejectionQuietUs = 600_000_000;

    private readonly ITransport _transport;
    private readonly IReadOnlyList<Loop> _loops;
    private readonly NetworkLoop[] _networkLoops;
    private readonly ConnectionCounts _counts;
    private readonly ConnectionRateLimiter _rateLimiter;
    private readonly NetworkLog _log;
    private readonly HandshakeFailureLog _handshakeFailures;
    private Listener[] _listeners = [];
    private long _lastConnectionId;
    private long _rejected,
        _completedHandshakes;
    private int _pendingHandshakes;
    private long _nextRejectionDebugUs = long.MinValue,
        _nextRejectionWarningUs = long.MinValue;
    private NetworkLimits _limits;
    private bool _stopped,
        _isAborted;
    private bool _resumed;

    /// <summary>Creates a network without listeners.</summary>
    /// <param name="transport">The socket transport.</param>
    /// <param name="loops">The loops that own the connections. No other network may use them.</param>
    /// <param name="limits">The initial limits.</param>
    /// <param name="log">The log callbacks.</param>
    public NetworkServer(ITransport transport, IReadOnlyList<Loop> loops, NetworkLimits limits, NetworkLog? log = null)
    {
        _transport = transport;
        _loops = loops;
        _log = log ?? new NetworkLog();
        _handshakeFailures = new HandshakeFailureLog(_log);
        Rejections = new RejectedConnectionLog(_log);
        _counts = new ConnectionCounts(this);
        _rateLimiter = new ConnectionRateLimiter(this, loops[0]);
        _limits = limits;
        var maxBytes = limits.MaxQueuedRequestBytes < 0 ? NetworkLimits.DefaultMaxQueuedRequestBytes : limits.MaxQueuedRequestBytes;
        Admission = new RequestAdmission(maxBytes, limits.MaxQueuedRequests);
        _networkLoops = loops.Select(loop => new NetworkLoop(this, loop)).ToArray();
        Admission.Released = () => Array.ForEach(_networkLoops, loop => loop.WakeStalled());
        Counters = _networkLoops.Select(networkLoop => networkLoop.Counters).ToArray();
    }

    internal RejectedConnectionLog Rejections { get; }

    /// <summary>The current limits.</summary>
    public NetworkLimits Limits => Volatile.Read(ref _limits);

    public IReadOnlyList<Listener> Listeners => Volatile.Read(ref _listeners);

    /// <summary>The number of open connections.</summary>
    public int ConnectionCount => _counts.Count;

    /// <summary>The total number of accepted connections.</summary>
    public long AcceptedCount => Volatile.Read(ref _lastConnectionId);

    /// <summary>Receives the reason when the system cannot accept a connection. Set it before the listeners open.</summary>
    internal Action<string>? AcceptFailed { get; set; }

    /// <summary>The total number of rejected connections.</summary>
    public long RejectedCount => Volatile.Read(ref _rejected);

    /// <summary>The TLS connections that closed before completing the handshake, with and without having sent data.</summary>
    public (long Failed, long Silent) FailedHandshakeCounts => _handshakeFailures.Counts;

    /// <summary>The total number of successful TLS handshakes.</summary>
    public long CompletedHandshakeCount => Volatile.Read(ref _completedHandshakes);

    /// <summary>The number of TLS handshakes in progress.</summary>
    public int PendingHandshakeCount => Volatile.Read(ref _pendingHandshakes);

    /// <summary>The request bytes that all connections hold in memory, excluding requests that are handled within one turn.</summary>
    public long RequestBytesHeld => Admission.Bytes;

    /// <summary>The request counters, one per loop.</summary>
    public IReadOnlyList<RequestCounters> Counters { get; }

    /// <summary>The client quotas; null if none apply. Set before the first connection.</summary>
    internal ClientQuotas? Quotas { get; set; }

    internal RequestAdmission Admission { get; }

    /// <summary>Binds a listener. If <paramref name="paused"/>, connections wait in the backlog until <see cref="Resume"/>.</summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public Listener Listen(string name, IPEndPoint endPoint, HandlerTable handlers, bool paused = false) =>
        Listen(name, endPoint, handlers, paused, null);

    /// <summary>Binds a listener whose connections use <paramref name="tls"/>, unless it is null.</summary>
    /// <inheritdoc cref="Listen(string, IPEndPoint, HandlerTable, bool)"/>
    internal Listener Listen(string name, IPEndPoint endPoint, HandlerTable handlers, bool paused, ListenerTls? tls)
    {
        var listener = new Listener(this, name, handlers, tls) { Limits = Limits.GetListenerLimits(name) };
        listener.Open(_transport, endPoint, Limits.Backlog, _loops, paused);
        Volatile.Write(ref _listeners, [.. _listeners, listener]);
        return listener;
    }

    /// <summary>Starts accepting on the listeners that were bound as paused.</summary>
    public void Resume()
    {
        Volatile.Write(ref _resumed, true);
        UpdateAccepting();
    }

    /// <summary>
    /// Applies new connection limits without closing open connections. The shared request limits keep their values from startup.
    /// </summary>
    public void UpdateLimits(NetworkLimits limits)
    {
        Volatile.Write(ref _limits, limits);
        foreach (var listener in Listeners)
        {
            listener.Limits = limits.GetListenerLimits(listener.Name);
        }

        if (Volatile.Read(ref _resumed))
        {
            UpdateAccepting();
        }
    }

    /// <summary>
    /// Frees the ports, stops starting requests, completes parked requests, sends the remaining responses and closes all connections.
    /// <paramref name="stopped"/> then runs on one of the loops. Slow clients delay the stop until <see cref="AbortConnections"/> is
    /// called.
    /// </summary>
    public void Stop(Action stopped) =>
        AsyncSteps.RunInSequence(
            [
                OnLoop(_loops[0], CloseListeners),
                // Connections that were accepted before the listeners closed are already queued on their loops, ahead of this step.
                done => AsyncSteps.RunConcurrently(_networkLoops.Select(Drain), done),
                // One more turn on each loop ensures that no task of this network remains queued.
                done => AsyncSteps.RunConcurrently(_loops.Select(loop => OnLoop(loop, () => { })), done),
            ],
            stopped
        );

    /// <summary>
    /// Stops waiting for clients during a shutdown: closes all connections and cancels the parked requests. Any thread may call it.
    /// </summary>
    public void AbortConnections()
    {
        Volatile.Write(ref _isAborted, true);
        CloseConnections();
    }

    /// <summary>Closes all connections and cancels the parked requests. Clients can connect again. Any thread may call it.</summary>
    internal void CloseConnections()
    {
        foreach (var networkLoop in _networkLoops)
        {
            networkLoop.Loop.Post(new ActionTask(networkLoop.CloseAll));
        }
    }

    /// <summary>Visits each connection on its loop, one loop after the other, and then calls <paramref name="done"/>.</summary>
    internal void VisitConnections(Action<Connection> visit, Action done) =>
        AsyncSteps.RunInSequence(
            [
                .. _networkLoops.Select(network => new Action<Action>(next =>
                    network.Loop.Post(
                        new ActionTask(() =>
                        {
                            network.VisitConnections(visit);
                            next();
                        })
                    )
                )),
            ],
            done
        );

    internal bool Admit(Listener listener, IPEndPoint remote)
    {
        if (!_counts.TryAdd(remote.Address))
        {
            Interlocked.Increment(ref _rejected);
            _log.Debug?.Invoke(
                $"rejected a connection from {remote.Address}: too many connections from this address (max.connections.per.ip)"
            );
            Rejections.Add(listener, remote.Address, "the address has reached max.connections.per.ip", _loops[0].NowUs);
            return false;
        }

        listener.AddConnections(1);
        _rateLimiter.RecordConnection(listener);
        if (IsFull(listener))
        {
            UpdateAccepting();
        }

        return true;
    }

    /// <summary>
    /// Returns whether this is the inter-broker listener and clients have another listener. The broker-wide connection limits then do not
    /// apply to it.
    /// </summary>
    internal bool IsProtected(Listener listener) => listener.Name == Limits.InterBrokerListener && Listeners.Count > 1;

    /// <summary>Resumes each listener that may accept more connections and pauses the others. Any thread may call it.</summary>
    internal void UpdateAccepting()
    {
        foreach (var listener in Listeners)
        {
            var shouldPause = ShouldPause(listener);
            listener.Pause(shouldPause);

            // Check again: another thread may have closed a connection before it could see the pause, and so did not resume the listener.
            if (shouldPause && !ShouldPause(listener))
            {
                listener.Pause(false);
            }
        }
    }

    /// <summary>
    /// Takes over an accepted socket on its loop. The address's connection quota is charged before the TLS handshake, because the handshake
    /// is the main cost of a connection even if it fails.
    /// </summary>
    internal ITransportEvents? OnAccepted(Listener listener, ITransportSocket socket, Loop loop)
    {
        var rateQuota = Quotas?.GetConnectionAccount(socket.RemoteEndPoint.Address, loop.NowUs);
        var isOverQuota = rateQuota?.GetWaitUs(loop.NowUs) >= ClientQuotas.MaxConnectionDelayUs;
        if (isOverQuota || Volatile.Read(ref _stopped))
        {
            ReleaseSlot(listener, socket.RemoteEndPoint);
            if (isOverQuota)
            {
                Interlocked.Increment(ref _rejected);
                _log.Debug?.Invoke(
                    $"rejected a connection from {socket.RemoteEndPoint.Address}: "
                        + $"its connection rate quota would delay it by more than 5 s"
                );
            }

            return null;
        }

        // The connection stays open, but is not served until the throttle time has passed.
        var waitUs = rateQuota?.Charge(1, loop.NowUs) ?? 0;
        if (waitUs > 0)
        {
            rateQuota!.RecordWait(waitUs);
        }

        return listener.Tls is null ? Accept(listener, socket, loop, waitUs) : Find(loop).Handshakes.Begin(listener, socket, waitUs);
    }

    internal Connection? Accept(Listener listener, ITransportSocket socket, Loop loop, long waitUs = 0)
    {
        if (Volatile.Read(ref _stopped))
        {
            ReleaseSlot(listener, socket.RemoteEndPoint);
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
    internal void ReleaseSlot(Listener listener, IPEndPoint remote)
    {
        _counts.Remove(remote.Address);
        listener.AddConnections(-1);
        UpdateAccepting();
    }

    /// <summary>
    /// Records a failed TLS handshake. The cause is null if the peer sent nothing, like a load balancer that only checks the port.
    /// </summary>
    internal void OnHandshakeFailed(Listener listener, IPEndPoint remote, string? cause, long nowUs) =>
        _handshakeFailures.Add($"listener {listener.Name}", remote.Address, cause, nowUs);

    internal void OnHandshakeCompleted() => Interlocked.Increment(ref _completedHandshakes);

    /// <summary>Adjusts the number of TLS handshakes in progress.</summary>
    internal void AddPendingHandshakes(int delta) => Interlocked.Add(ref _pendingHandshakes, delta);

    /// <summary>Warns that a client uses a different <c>security.protocol</c> than the listener.</summary>
    /// <param name="connection">The client's connection.</param>
    /// <param name="mismatch">What the client did, as a clause.</param>
    internal void OnProtocolMismatch(Connection connection, string mismatch)
    {
        var listener = connection.Listener;
        var address = connection.RemoteEndPoint.Address;
        var protocol = (listener.Sasl is null ? "" : "SASL_") + (listener.Tls is not null ? "SSL" : "PLAINTEXT");
        _handshakeFailures.Warn(
            address,
            $"listener {listener.Name} closed the connection from {address}: {mismatch}; "
                + $"set security.protocol={protocol} on the client",
            connection.Loop.NowUs
        );
    }

    internal void OnClosed(Connection connection, string? reason)
    {
        // Log first, so that the reason is available by the time the connection count drops.
        if (reason is not null)
        {
            _log.Debug?.Invoke($"closed {connection.RemoteEndPoint}: {reason}");
        }

        ReleaseSlot(connection.Listener, connection.RemoteEndPoint);
    }

    internal void OnRejected(Listener listener, string reason)
    {
        AcceptFailed?.Invoke(reason);

        // A burst of rejected connections logs one warning for as long as it lasts, and one debug message per second.
        Interlocked.Increment(ref _rejected);
        var nowUs = _loops[0].NowUs;
        if (nowUs >= _nextRejectionWarningUs)
        {
            _log.Warning?.Invoke($"rejecting new connections: {reason}");
        }

        _nextRejectionWarningUs = nowUs + RejectionQuietUs;
        if (nowUs >= _nextRejectionDebugUs)
        {
            _nextRejectionDebugUs = nowUs + RejectionDebugIntervalUs;
            _log.Debug?.Invoke($"listener {listener.Name} is rejecting new connections: {reason}");
        }
    }

    internal void OnError(string message, Exception exception) => _log.Error?.Invoke(message, exception);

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
        listener.ConnectionCount >= listener.Limits.MaxConnections || (_counts.IsFull && !IsProtected(listener));

    private bool ShouldPause(Listener listener) => IsFull(listener) || _rateLimiter.IsThrottled(listener);

    private Action<Action> Drain(NetworkLoop networkLoop) =>
        done =>
            networkLoop.Loop.Post(
                new ActionTask(() =>
                {
                    networkLoop.Drain(done);
                    if (Volatile.Read(ref _isAborted))
                    {
                        networkLoop.CloseAll();
                    }
                })
            );

    private static Action<Action> OnLoop(Loop loop, Action action) =>
        done =>
            loop.Post(
                new ActionTask(() =>
                {
                    action();
                    done();
                })
            );
}

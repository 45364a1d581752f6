using System.Formats.Asn1;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Network;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// The connections of one loop whose TLS handshake is incomplete. Owned by that loop. Responding to a ClientHello is expensive, so only one
/// is processed between two socket polls, which bounds the delay for established connections.
/// </summary>
internal sealed class TlsHandshakes
{
    /// <summary>The handshake timeout, which also applies to a connection that sends nothing.</summary>
    public const long TimeoutMs = 10_000;

    private readonly NetworkServer _server;
    private readonly Loop _loop;
    private readonly LinkedList<PendingHandshake> _pending = new(),
        _queued = new(),
        _inProgress = new();
    private readonly LoopTimer _next,
        _deadline;

    public TlsHandshakes(NetworkServer server, Loop loop)
    {
        _server = server;
        _loop = loop;
        _next = new LoopTimer(loop, ProcessNext);
        _deadline = new LoopTimer(loop, CloseExpired);
    }

    /// <summary>
    /// Registers a new connection on a TLS listener. Its handshake is delayed by <paramref name="waitUs"/> to enforce the IP quota.
    /// </summary>
    public ITransportEvents Begin(Listener listener, ITransportSocket socket, long waitUs)
    {
        EvictOldestIfFull(_pending, _server.Limits.MaxPendingHandshakes);
        var handshake = new PendingHandshake(this, listener, socket, _loop.NowUs + waitUs);
        _pending.AddLast(handshake.PendingNode);
        if (_pending.Count == 1)
        {
            _deadline.Set(TimeoutMs);
        }

        return handshake.Socket;
    }

    /// <summary>Closes all pending connections.</summary>
    public void CloseAll()
    {
        while (_pending.First is { } first)
        {
            first.Value.Abort(null);
        }
    }

    private void ProcessNext()
    {
        if (_queued.First?.Value is { } handshake)
        {
            _queued.RemoveFirst();
            EvictOldestIfFull(_inProgress, _server.Limits.MaxActiveHandshakes);
            _inProgress.AddLast(handshake.QueueNode);
            handshake.Socket.ContinueHandshake();
        }

        if (_queued.Count > 0)
        {
            _next.Set(0);
        }
    }

    private void CloseExpired()
    {
        while (_pending.First is { } first && first.Value.DueUs <= _loop.NowUs)
        {
            first.Value.Abort($"the peer did not complete the handshake within {TimeoutMs / 1000} s");
        }

        if (_pending.First is { } next)
        {
            _loop.Timers.Set(_deadline, next.Value.DueUs);
        }
    }

    private static void EvictOldestIfFull(LinkedList<PendingHandshake> handshakes, int maxCount)
    {
        if (handshakes.Count >= maxCount)
        {
            handshakes.First!.Value.Abort("too many handshakes were pending, and this one was the oldest");
        }
    }

    /// <summary>A connection with a pending handshake. Owned by the loop.</summary>
    private sealed class PendingHandshake : ITlsHandshakeEvents
    {
        private readonly TlsHandshakes _owner;
        private readonly Listener _listener;
        private readonly long _startUs;
        private LoopTimer? _startTimer;
        private bool _hasFailed;

        public PendingHandshake(TlsHandshakes owner, Listener listener, ITransportSocket socket, long startUs)
        {
            _owner = owner;
            _listener = listener;
            _startUs = startUs;
            Socket = new TlsSocket(owner._loop, this, () => listener.Tls!.Context, host: null) { Inner = socket };
            DueUs = owner._loop.DueIn(TimeoutMs);
            PendingNode = new LinkedListNode<PendingHandshake>(this);
            QueueNode = new LinkedListNode<PendingHandshake>(this);
            owner._server.AddPendingHandshakes(1);
        }

        public TlsSocket Socket { get; }

        public long DueUs { get; }

        /// <summary>The node in the list of all pending connections.</summary>
        public LinkedListNode<PendingHandshake> PendingNode { get; }

        /// <summary>
        /// The node in the queue of received ClientHellos, and later in the list of handshakes that hold an OpenSSL session.
        /// </summary>
        public LinkedListNode<PendingHandshake> QueueNode { get; }

        /// <summary>Closes the connection. <paramref name="cause"/> is reported only if the peer has sent anything.</summary>
        public void Abort(string? cause)
        {
            if (!_hasFailed)
            {
                Report(Socket.HasReceived ? cause : null);
            }

            Socket.Close();
            OnClosed(Socket);
        }

        public void OnClientHello(TlsSocket socket)
        {
            if (_startUs > _owner._loop.NowUs)
            {
                _owner._loop.Timers.Set(_startTimer = new LoopTimer(_owner._loop, Enqueue), _startUs);
            }
            else
            {
                Enqueue();
            }
        }

        public ITransportEvents? OnCompleted(TlsSocket socket)
        {
            Unregister();
            try
            {
                var tls = _listener.Tls!;
                var subject = socket.PeerSubject();
                var principal = tls.GetPrincipal(subject);
                socket.TrackPeerCa(tls.CaUsage, subject);
                var connection = _owner._server.Accept(_listener, socket, _owner._loop);
                if (connection is not null)
                {
                    connection.Principal = principal;
                    _owner._server.OnHandshakeCompleted();
                }

                return connection;
            }
            catch (Exception exception) when (exception is AsnContentException or PrincipalMappingException)
            {
                Report(exception.Message);
                _owner._server.ReleaseSlot(_listener, socket.RemoteEndPoint);
                return null;
            }
        }

        public void OnFailed(TlsSocket socket, string? cause)
        {
            _hasFailed = true;
            Report(cause ?? (socket.HasReceived ? HandshakeFailureLog.Disconnected : null));
        }

        public void OnClosed(TlsSocket socket)
        {
            Unregister();
            _owner._server.ReleaseSlot(_listener, socket.RemoteEndPoint);
        }

        private void Enqueue()
        {
            _owner._queued.AddLast(QueueNode);
            if (!_owner._next.IsSet)
            {
                _owner._next.Set(0);
            }
        }

        private void Report(string? cause) => _owner._server.OnHandshakeFailed(_listener, Socket.RemoteEndPoint, cause, _owner._loop.NowUs);

        private void Unregister()
        {
            _owner._server.AddPendingHandshakes(-1);
            _owner._pending.Remove(PendingNode);
            QueueNode.List?.Remove(QueueNode);
            _startTimer?.Cancel();
            if (_owner._pending.Count == 0)
            {
                _owner._deadline.Cancel();
            }
        }
    }
}

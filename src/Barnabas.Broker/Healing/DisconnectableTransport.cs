using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Healing;

/// <summary>
/// A node's transport, which can make the node look dead without the help of its loops: it ends all connections, refuses new ones and opens
/// none. Peers and clients then fail over as they do after a crash. Thread-safe.
/// </summary>
internal sealed class DisconnectableTransport(ITransport transport) : ITransport
{
    private readonly Lock _lock = new();
    private readonly HashSet<TrackedSocket> _sockets = [];
    private readonly List<TrackedListener> _listeners = [];
    private bool _isDisconnected;

    /// <summary>Whether traffic is blocked. Only the thread that disconnects may read it.</summary>
    public bool IsDisconnected => _isDisconnected;

    /// <inheritdoc/>
    public ITransportListener Listen(
        IPEndPoint endPoint,
        int maxBacklog,
        IReadOnlyList<Loop> loops,
        ITransportAcceptor acceptor,
        bool paused
    )
    {
        lock (_lock)
        {
            _listeners.Add(new TrackedListener(this, endPoint, maxBacklog, loops, acceptor, paused));
            return _listeners[^1];
        }
    }

    /// <inheritdoc/>
    public ITransportSocket Connect(string host, IPEndPoint endPoint, Loop loop, ITransportEvents events) =>
        Track(transport.Connect(host, endPoint, loop, events));

    /// <inheritdoc/>
    public void Resolve(string host, Loop loop, Action<IReadOnlyList<IPAddress>> done) => transport.Resolve(host, loop, done);

    /// <summary>Ends all traffic until <see cref="Reconnect"/>.</summary>
    public void Disconnect()
    {
        lock (_lock)
        {
            // A peer that sees a connection end tests the listener, which must refuse it by then.
            _isDisconnected = true;
            _listeners.ForEach(listener => listener.Suspend());
            foreach (var socket in _sockets)
            {
                socket.Shutdown();
            }
        }
    }

    /// <summary>Allows connections again, and binds the listeners.</summary>
    /// <exception cref="IOException">An address is in use. A later call tries it again.</exception>
    public void Reconnect()
    {
        lock (_lock)
        {
            _listeners.ForEach(listener => listener.Resume());
            _isDisconnected = false;
        }
    }

    private TrackedSocket Track(ITransportSocket socket)
    {
        var tracked = new TrackedSocket(this, socket);
        lock (_lock)
        {
            _sockets.Add(tracked);
            if (_isDisconnected)
            {
                tracked.Shutdown();
            }
        }

        return tracked;
    }

    private void Forget(TrackedSocket socket)
    {
        lock (_lock)
        {
            _sockets.Remove(socket);
        }
    }

    private ITransportListener Bind(
        IPEndPoint endPoint,
        int backlog,
        IReadOnlyList<Loop> loops,
        ITransportAcceptor acceptor,
        bool paused
    ) => transport.Listen(endPoint, backlog, loops, acceptor, paused);

    /// <summary>A listener that can release its port for a time. The transport's lock guards it.</summary>
    private sealed class TrackedListener : ITransportListener, ITransportAcceptor
    {
        private readonly DisconnectableTransport _owner;
        private readonly ITransportAcceptor _acceptor;
        private readonly Func<ITransportListener> _bindAgain;
        private ITransportListener? _bound;
        private volatile bool _isPaused;

        public TrackedListener(
            DisconnectableTransport owner,
            IPEndPoint endPoint,
            int maxBacklog,
            IReadOnlyList<Loop> loops,
            ITransportAcceptor acceptor,
            bool paused
        )
        {
            (_owner, _acceptor, _isPaused) = (owner, acceptor, paused);
            _bound = owner.Bind(endPoint, maxBacklog, loops, this, paused);
            EndPoint = _bound.EndPoint;
            _bindAgain = () => owner.Bind(new IPEndPoint(endPoint.Address, EndPoint.Port), maxBacklog, loops, this, _isPaused);
        }

        public IPEndPoint EndPoint { get; }

        public bool Paused
        {
            get => _isPaused;
            set
            {
                lock (_owner._lock)
                {
                    _isPaused = value;
                    _bound?.Paused = value;
                }
            }
        }

        public void Suspend()
        {
            _bound?.Close();
            _bound = null;
        }

        public void Resume() => _bound ??= _bindAgain();

        public void Close()
        {
            lock (_owner._lock)
            {
                _owner._listeners.Remove(this);
                Suspend();
            }
        }

        public bool Admit(IPEndPoint remote) => _acceptor.Admit(remote);

        public ITransportEvents? OnAccepted(ITransportSocket socket, Loop loop)
        {
            var tracked = _owner.Track(socket);
            var events = _acceptor.OnAccepted(tracked, loop);
            if (events is null)
            {
                _owner.Forget(tracked);
            }

            return events;
        }

        public void OnAcceptFailed(string reason) => _acceptor.OnAcceptFailed(reason);
    }

    /// <summary>A connection that the transport knows until it is closed. Owned by its loop.</summary>
    private sealed class TrackedSocket(DisconnectableTransport owner, ITransportSocket socket) : ITransportSocket
    {
        // The system may complete a connection attempt despite a shutdown, and delivers the requests that had arrived before it.
        private volatile bool _isShutDown;

        public IPEndPoint RemoteEndPoint => socket.RemoteEndPoint;

        public bool WasRefused => socket.WasRefused;

        public bool Reading
        {
            get => socket.Reading;
            set => socket.Reading = value;
        }

        public int Receive(Span<byte> buffer) => _isShutDown ? TransportResult.Broken : socket.Receive(buffer);

        public int Send(ReadOnlySpan<byte> bytes, bool more) => _isShutDown ? TransportResult.Broken : socket.Send(bytes, more);

        public int SendFile(IByteSource file, long position, int length, bool more) => socket.SendFile(file, position, length, more);

        public void Shutdown()
        {
            _isShutDown = true;
            socket.Shutdown();
        }

        public void Close()
        {
            owner.Forget(this);
            socket.Close();
        }
    }
}

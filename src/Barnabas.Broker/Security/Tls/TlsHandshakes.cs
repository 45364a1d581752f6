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
    public const long DurationMsMax = 10_000;

    private readonly NetworkServer _server;
    private readonly Loop _loop;
    private readonly LinkedList<Guest> _guests = new(), _heard = new(), _answered = new();
    private readonly LoopTimer _next, _deadline;

    public TlsHandshakes(NetworkServer server, Loop loop)
    {
        (_server, _loop) = (server, loop);
        _next = new LoopTimer(loop, GreetNext);
        _deadline = new LoopTimer(loop, EndSlow);
    }

    /// <summary>
    /// Registers a new connection on a TLS listener. Its handshake is delayed by <paramref name="waitUs"/> to enforce the IP quota.
    /// </summary>
    public IWireEvents Begin(Listener listener, IWireSocket socket, long waitUs)
    {
        MakeRoom(_guests, _server.Limits.UngreetedMax);
        var guest = new Guest(this, listener, socket, _loop.NowUs + waitUs);
        _guests.AddLast(guest.Place);
        if (_guests.Count == 1)
        {
            _deadline.Set(DurationMsMax);
        }

        return guest.Socket;
    }

    /// <summary>Closes all pending connections.</summary>
    public void CloseAll()
    {
        while (_guests.First is { } first)
        {
            first.Value.GiveUp(null);
        }
    }

    private void GreetNext()
    {
        if (_heard.First?.Value is { } guest)
        {
            _heard.RemoveFirst();
            MakeRoom(_answered, _server.Limits.HandshakesMax);
            _answered.AddLast(guest.PlaceOfHeard);
            guest.Socket.GoOn();
        }

        if (_heard.Count > 0)
        {
            _next.Set(0);
        }
    }

    private void EndSlow()
    {
        while (_guests.First is { } first && first.Value.DueUs <= _loop.NowUs)
        {
            first.Value.GiveUp($"the peer did not complete the handshake within {DurationMsMax / 1000} s");
        }

        if (_guests.First is { } next)
        {
            _loop.Timers.Set(_deadline, next.Value.DueUs);
        }
    }

    private static void MakeRoom(LinkedList<Guest> guests, int countMax)
    {
        if (guests.Count >= countMax)
        {
            guests.First!.Value.GiveUp("too many handshakes were pending, and this one was the oldest");
        }
    }

    /// <summary>A connection with a pending handshake. Owned by the loop.</summary>
    private sealed class Guest : ITlsGreeter
    {
        private readonly TlsHandshakes _all;
        private readonly Listener _listener;
        private readonly long _turnUs;
        private LoopTimer? _turn;
        private bool _hasFailed;

        public Guest(TlsHandshakes all, Listener listener, IWireSocket socket, long turnUs)
        {
            (_all, _listener, _turnUs) = (all, listener, turnUs);
            Socket = new TlsSocket(all._loop, this, () => listener.Tls!.Context, host: null) { Below = socket };
            DueUs = all._loop.DueIn(DurationMsMax);
            (Place, PlaceOfHeard) = (new LinkedListNode<Guest>(this), new LinkedListNode<Guest>(this));
            all._server.CountGuests(1);
        }

        public TlsSocket Socket { get; }

        public long DueUs { get; }

        /// <summary>The node in the list of all pending connections.</summary>
        public LinkedListNode<Guest> Place { get; }

        /// <summary>
        /// The node in the queue of received ClientHellos, and later in the list of handshakes that hold an OpenSSL session.
        /// </summary>
        public LinkedListNode<Guest> PlaceOfHeard { get; }

        /// <summary>Closes the connection. <paramref name="cause"/> is reported only if the peer has sent anything.</summary>
        public void GiveUp(string? cause)
        {
            if (!_hasFailed)
            {
                Report(Socket.HasHeard ? cause : null);
            }

            Socket.Close();
            Gone(Socket);
        }

        public void Heard(TlsSocket socket)
        {
            if (_turnUs > _all._loop.NowUs)
            {
                _all._loop.Timers.Set(_turn = new LoopTimer(_all._loop, LineUp), _turnUs);
            }
            else
            {
                LineUp();
            }
        }

        public IWireEvents? Greeted(TlsSocket socket)
        {
            Leave();
            try
            {
                var (tls, subject) = (_listener.Tls!, socket.PeerSubject());
                var principal = tls.PrincipalOf(subject);
                socket.CountPeer(tls.Uses, subject);
                var connection = _all._server.Accept(_listener, socket, _all._loop);
                if (connection is not null)
                {
                    connection.Principal = principal;
                    _all._server.CountGreeted();
                }

                return connection;
            }
            catch (Exception fault) when (fault is AsnContentException or UnnamedException)
            {
                Report(fault.Message);
                _all._server.Forget(_listener, socket.RemoteEndPoint);
                return null;
            }
        }

        public void Failed(TlsSocket socket, string? cause)
        {
            _hasFailed = true;
            Report(cause ?? (socket.HasHeard ? "the peer disconnected during the handshake" : null));
        }

        public void Gone(TlsSocket socket)
        {
            Leave();
            _all._server.Forget(_listener, socket.RemoteEndPoint);
        }

        private void LineUp()
        {
            _all._heard.AddLast(PlaceOfHeard);
            if (!_all._next.IsSet)
            {
                _all._next.Set(0);
            }
        }

        private void Report(string? cause) => _all._server.OnUngreeted(_listener, Socket.RemoteEndPoint, cause, _all._loop.NowUs);

        private void Leave()
        {
            _all._server.CountGuests(-1);
            _all._guests.Remove(Place);
            PlaceOfHeard.List?.Remove(PlaceOfHeard);
            _turn?.Cancel();
            if (_all._guests.Count == 0)
            {
                _all._deadline.Cancel();
            }
        }
    }
}

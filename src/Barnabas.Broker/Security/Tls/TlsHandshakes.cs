using System.Formats.Asn1;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Network;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// The connections of one loop that are not greeted yet. Owned by that loop. The costly part of a handshake, the answer to the first message, is done
/// for one of them between two looks at the sockets, so that those who are in wait for no more than that.
/// </summary>
internal sealed class TlsHandshakes
{
    /// <summary>A handshake that takes longer is ended; so is a connection on which nothing is said.</summary>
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

    /// <summary>A connection has come to a listener with TLS. It is not answered before <paramref name="waitUs"/> are over, which its address's quota asks for.</summary>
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

    /// <summary>Ends all of them.</summary>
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
            first.Value.GiveUp($"it did not end the handshake within {DurationMsMax / 1000} s");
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
            guests.First!.Value.GiveUp("it was slower than many others");
        }
    }

    /// <summary>One of the connections. Owned by the loop.</summary>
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

        /// <summary>Among all.</summary>
        public LinkedListNode<Guest> Place { get; }

        /// <summary>Among those whose first message waits for its answer, and then among those that have it: each of these costs memory of OpenSSL.</summary>
        public LinkedListNode<Guest> PlaceOfHeard { get; }

        /// <summary>Closes the connection; <paramref name="cause"/> is reported where the peer has said anything.</summary>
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
            Report(cause ?? (socket.HasHeard ? "it went away during the handshake" : null));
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

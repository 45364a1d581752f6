using System.Formats.Asn1;
using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// A transport that adds TLS to outgoing connections. The owner sees a connection as established once its handshake is complete. Stateless;
/// any thread may call it.
/// </summary>
/// <param name="wire">The underlying transport.</param>
/// <param name="context">Returns the context for new connections.</param>
/// <param name="uses">Tracks the CAs of other nodes' certificates.</param>
/// <param name="failed">Called on the connection's loop when a handshake fails, with the peer, the reason and the monotonic time in
/// microseconds.</param>
internal sealed class TlsWire(IWire wire, Func<TlsContext> context, AuthorityUses uses, Action<string, IPEndPoint, string, long> failed) : IWire
{
    /// <inheritdoc/>
    public IWireListener Listen(IPEndPoint endPoint, int backlogMax, IReadOnlyList<Loop> loops, IWireAcceptor acceptor, bool paused) =>
        wire.Listen(endPoint, backlogMax, loops, acceptor, paused);

    /// <inheritdoc/>
    public IWireSocket Connect(string host, IPEndPoint endPoint, Loop loop, IWireEvents events)
    {
        var socket = new TlsSocket(loop, new Greeter(host, events, uses, failed, loop), context, host);
        socket.Below = wire.Connect(host, endPoint, loop, socket);
        return socket;
    }

    /// <inheritdoc/>
    public void Resolve(string host, Loop loop, Action<IReadOnlyList<IPAddress>> done) => wire.Resolve(host, loop, done);

    /// <summary>Forwards handshake events to the owner of one connection. Immutable.</summary>
    private sealed class Greeter(string host, IWireEvents owner, AuthorityUses uses, Action<string, IPEndPoint, string, long> failed, Loop loop) : ITlsGreeter
    {
        public void Heard(TlsSocket socket)
        {
            // A client never receives a ClientHello.
        }

        public IWireEvents Greeted(TlsSocket socket)
        {
            try
            {
                socket.CountPeer(uses, socket.PeerSubject());
            }
            catch (AsnContentException)
            {
                // The certificate was verified by its alternative names, so a malformed subject is harmless.
            }

            return owner;
        }

        public void Failed(TlsSocket socket, string? cause)
        {
            if (cause is not null)
            {
                failed(host, socket.RemoteEndPoint, cause, loop.NowUs);
            }

            owner.OnBroken();
        }

        public void Gone(TlsSocket socket)
        {
            // The owner was already notified of the failure.
        }
    }
}

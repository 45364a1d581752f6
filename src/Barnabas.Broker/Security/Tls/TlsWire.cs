using System.Formats.Asn1;
using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// The wire of links to nodes that want TLS: a connection is there for its owner when the handshake is over. Stateless; any thread.
/// </summary>
/// <param name="wire">Carries the bytes.</param>
/// <param name="context">What new connections go by.</param>
/// <param name="uses">Told of the certificates of other nodes.</param>
/// <param name="failed">Told, on the connection's loop, which peer refused or was refused, why, and the monotonic time in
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

    /// <summary>Tells the owner of one connection. Immutable.</summary>
    private sealed class Greeter(string host, IWireEvents owner, AuthorityUses uses, Action<string, IPEndPoint, string, long> failed, Loop loop) : ITlsGreeter
    {
        public void Heard(TlsSocket socket)
        {
            // This side speaks first.
        }

        public IWireEvents Greeted(TlsSocket socket)
        {
            try
            {
                socket.CountPeer(uses, socket.PeerSubject());
            }
            catch (AsnContentException)
            {
                // It is good nevertheless, and names its host otherwise.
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
            // The owner knows already.
        }
    }
}

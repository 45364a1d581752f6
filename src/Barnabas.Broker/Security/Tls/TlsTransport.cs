using System.Formats.Asn1;
using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Security.Tls;

/// <summary>
/// A transport that adds TLS to outgoing connections. The owner sees a connection as established once its handshake is complete. Stateless;
/// any thread may call it.
/// </summary>
/// <param name="transport">The underlying transport.</param>
/// <param name="context">Returns the context for new connections.</param>
/// <param name="caUsage">Tracks the CAs of other nodes' certificates.</param>
/// <param name="onFailure">Called on the connection's loop when a handshake fails, with the peer, the reason and the monotonic time in
/// microseconds.</param>
internal sealed class TlsTransport(
    ITransport transport,
    Func<TlsContext> context,
    CaUsageTracker caUsage,
    Action<string, IPEndPoint, string, long> onFailure
) : ITransport
{
    /// <inheritdoc/>
    public ITransportListener Listen(
        IPEndPoint endPoint,
        int maxBacklog,
        IReadOnlyList<Loop> loops,
        ITransportAcceptor acceptor,
        bool paused
    ) => transport.Listen(endPoint, maxBacklog, loops, acceptor, paused);

    /// <inheritdoc/>
    public ITransportSocket Connect(string host, IPEndPoint endPoint, Loop loop, ITransportEvents events)
    {
        var socket = new TlsSocket(loop, new HandshakeEvents(host, events, caUsage, onFailure, loop), context, host);
        socket.Inner = transport.Connect(host, endPoint, loop, socket);
        return socket;
    }

    /// <inheritdoc/>
    public void Resolve(string host, Loop loop, Action<IReadOnlyList<IPAddress>> done) => transport.Resolve(host, loop, done);

    /// <summary>Forwards handshake events to the owner of one connection. Immutable.</summary>
    private sealed class HandshakeEvents(
        string host,
        ITransportEvents owner,
        CaUsageTracker caUsage,
        Action<string, IPEndPoint, string, long> onFailure,
        Loop loop
    ) : ITlsHandshakeEvents
    {
        public void OnClientHello(TlsSocket socket)
        {
            // A client never receives a ClientHello.
        }

        public ITransportEvents OnCompleted(TlsSocket socket)
        {
            try
            {
                socket.TrackPeerCa(caUsage, socket.PeerSubject());
            }
            catch (AsnContentException)
            {
                // The certificate was verified by its alternative names, so a malformed subject is harmless.
            }

            return owner;
        }

        public void OnFailed(TlsSocket socket, string? cause)
        {
            if (cause is not null)
            {
                onFailure(host, socket.RemoteEndPoint, cause, loop.NowUs);
            }

            owner.OnBroken();
        }

        public void OnClosed(TlsSocket socket)
        {
            // The owner was already notified of the failure.
        }
    }
}

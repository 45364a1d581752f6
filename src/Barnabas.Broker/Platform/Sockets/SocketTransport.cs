using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>
/// The transport on asynchronous .NET sockets, for every platform. Completions arrive on the thread pool, and are posted to the socket's
/// loop. Stateless.
/// </summary>
public sealed class SocketTransport : ITransport
{
    /// <summary>Resolves a host name, or throws SocketException. Tests replace it.</summary>
    internal Func<string, IPAddress[]> Resolver { get; init; } = Dns.GetHostAddresses;

    /// <inheritdoc/>
    public ITransportListener Listen(
        IPEndPoint endPoint,
        int maxBacklog,
        IReadOnlyList<Loop> loops,
        ITransportAcceptor acceptor,
        bool paused
    )
    {
        var listener = new AsyncListener(ListenSocket.Open(endPoint, maxBacklog), loops, acceptor, paused);
        loops[0].Post(new ActionTask(listener.Begin));
        return listener;
    }

    /// <inheritdoc/>
    public ITransportSocket Connect(string host, IPEndPoint endPoint, Loop loop, ITransportEvents events)
    {
        var socket = new AsyncSocket(new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp), endPoint, loop);
        socket.Connect(events);
        return socket;
    }

    /// <inheritdoc/>
    public void Resolve(string host, Loop loop, Action<IReadOnlyList<IPAddress>> done) => HostLookup.Resolve(Resolver, host, loop, done);
}

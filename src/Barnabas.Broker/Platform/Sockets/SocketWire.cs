using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>
/// The transport on asynchronous .NET sockets, for every platform. Completions arrive on the thread pool, and are posted to the socket's
/// loop. Stateless.
/// </summary>
public sealed class SocketWire : IWire
{
    /// <inheritdoc/>
    public IWireListener Listen(IPEndPoint endPoint, int backlogMax, IReadOnlyList<Loop> loops, IWireAcceptor acceptor, bool paused)
    {
        var listener = new AsyncListener(ListenSocket.Open(endPoint, backlogMax), loops, acceptor, paused);
        loops[0].Post(new ActionTask(listener.Begin));
        return listener;
    }

    /// <inheritdoc/>
    public IWireSocket Connect(string host, IPEndPoint endPoint, Loop loop, IWireEvents events)
    {
        var socket = new AsyncSocket(new Socket(endPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp), endPoint, loop);
        socket.Connect(events);
        return socket;
    }

    /// <inheritdoc/>
    public void Resolve(string host, Loop loop, Action<IReadOnlyList<IPAddress>> done) => HostLookup.Resolve(host, loop, done);
}

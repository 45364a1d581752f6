using System.Net;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>The epoll transport, for Linux. Its loops must be hosted by an <see cref="EpollIoLoop"/>. Stateless.</summary>
public sealed class EpollTransport : ITransport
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
        var listener = new EpollListener(ListenSocket.Open(endPoint, maxBacklog), loops, acceptor, paused);
        loops[0].Post(new ActionTask(listener.Begin));
        return listener;
    }

    /// <inheritdoc/>
    public ITransportSocket Connect(string host, IPEndPoint endPoint, Loop loop, ITransportEvents events) =>
        EpollSocket.Connect(endPoint, loop, events);

    /// <inheritdoc/>
    public void Resolve(string host, Loop loop, Action<IReadOnlyList<IPAddress>> done) => HostLookup.Resolve(Resolver, host, loop, done);

    /// <summary>Returns the epoll thread that hosts a loop.</summary>
    internal static EpollIoLoop GetThread(Loop loop)
    {
        var thread = (loop.Host as LoopHost)?.Thread as EpollIoLoop;
        Check.That(thread is not null);
        return thread;
    }
}

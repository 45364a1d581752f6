using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Embedding;

/// <summary>A transport whose connections fail on their next use after the node is killed or isolated. Stateless.</summary>
internal sealed class KillableTransport(ITransport transport, NodeLifetime lifetime) : ITransport
{
    public ITransportListener Listen(
        IPEndPoint endPoint,
        int maxBacklog,
        IReadOnlyList<Loop> loops,
        ITransportAcceptor acceptor,
        bool paused
    ) => transport.Listen(endPoint, maxBacklog, loops, new Acceptor(acceptor, lifetime), paused);

    public ITransportSocket Connect(string host, IPEndPoint endPoint, Loop loop, ITransportEvents events) =>
        new KillableSocket(transport.Connect(host, endPoint, loop, events), () => lifetime.CanReach(endPoint.Port));

    public void Resolve(string host, Loop loop, Action<IReadOnlyList<IPAddress>> done) => transport.Resolve(host, loop, done);

    private sealed class Acceptor(ITransportAcceptor acceptor, NodeLifetime lifetime) : ITransportAcceptor
    {
        public bool Admit(IPEndPoint remote) => !lifetime.IsKilled && acceptor.Admit(remote);

        public ITransportEvents? OnAccepted(ITransportSocket socket, Loop loop) =>
            acceptor.OnAccepted(new KillableSocket(socket, () => !lifetime.IsKilled), loop);

        public void OnAcceptFailed(string reason) => acceptor.OnAcceptFailed(reason);
    }

    /// <summary>A connection that is broken while <paramref name="isAlive"/> returns false. Owned by its loop.</summary>
    private sealed class KillableSocket(ITransportSocket socket, Func<bool> isAlive) : ITransportSocket
    {
        public IPEndPoint RemoteEndPoint => socket.RemoteEndPoint;

        public bool WasRefused => socket.WasRefused;

        public bool Reading
        {
            get => socket.Reading;
            set => socket.Reading = value;
        }

        public int Receive(Span<byte> buffer) => isAlive() ? socket.Receive(buffer) : TransportResult.Broken;

        public int Send(ReadOnlySpan<byte> bytes, bool more) => isAlive() ? socket.Send(bytes, more) : TransportResult.Broken;

        public int SendFile(IByteSource file, long position, int length, bool more) =>
            isAlive() ? socket.SendFile(file, position, length, more) : TransportResult.Broken;

        public void Shutdown() => socket.Shutdown();

        public void Close() => socket.Close();
    }
}

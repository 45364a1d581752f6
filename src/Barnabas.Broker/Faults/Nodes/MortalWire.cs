using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Faults.Nodes;

/// <summary>A transport whose connections fail on their next use after the node is killed or isolated. Stateless.</summary>
internal sealed class MortalWire(IWire wire, NodeLife life) : IWire
{
    public IWireListener Listen(IPEndPoint endPoint, int backlogMax, IReadOnlyList<Loop> loops, IWireAcceptor acceptor, bool paused) =>
        wire.Listen(endPoint, backlogMax, loops, new Acceptor(acceptor, life), paused);

    public IWireSocket Connect(string host, IPEndPoint endPoint, Loop loop, IWireEvents events) =>
        new MortalSocket(wire.Connect(host, endPoint, loop, events), () => life.Reaches(endPoint.Port));

    public void Resolve(string host, Loop loop, Action<IReadOnlyList<IPAddress>> done) => wire.Resolve(host, loop, done);

    private sealed class Acceptor(IWireAcceptor acceptor, NodeLife life) : IWireAcceptor
    {
        public bool Admit(IPEndPoint remote) => !life.IsOver && acceptor.Admit(remote);

        public IWireEvents? Accepted(IWireSocket socket, Loop loop) => acceptor.Accepted(new MortalSocket(socket, () => !life.IsOver), loop);

        public void Refused(string reason) => acceptor.Refused(reason);
    }

    /// <summary>A connection that is broken while <paramref name="isAlive"/> returns false. Owned by its loop.</summary>
    private sealed class MortalSocket(IWireSocket socket, Func<bool> isAlive) : IWireSocket
    {
        public IPEndPoint RemoteEndPoint => socket.RemoteEndPoint;

        public bool WasRefused => socket.WasRefused;

        public bool Reading
        {
            get => socket.Reading;
            set => socket.Reading = value;
        }

        public int Receive(Span<byte> buffer) => isAlive() ? socket.Receive(buffer) : WireResult.Broken;

        public int Send(ReadOnlySpan<byte> bytes, bool more) => isAlive() ? socket.Send(bytes, more) : WireResult.Broken;

        public int SendFile(IByteSource file, long position, int length) =>
            isAlive() ? socket.SendFile(file, position, length) : WireResult.Broken;

        public void Close() => socket.Close();
    }
}

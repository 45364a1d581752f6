using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Healing;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Healing;

/// <summary>Tests on real sockets that a node looks dead while its loop hangs.</summary>
public sealed class DisconnectableTransportTests
{
    [Theory, InlineData(TransportKind.Epoll), InlineData(TransportKind.Sockets)]
    public void Peers_are_disconnected_and_refused_without_the_loop(TransportKind kind)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux can shut down a listening socket.");

        // The test blocks this thread, so it must not be one of the shared ones.
        using IoLoop thread = kind == TransportKind.Epoll ? new EpollIoLoop("hanging") : new PortableIoLoop("hanging");
        thread.Start();
        using var host = new LoopHost(thread, SystemClock.Instance);
        var loop = new Loop("hanging", host, SystemClock.Instance);
        var transport = new DisconnectableTransport(kind == TransportKind.Epoll ? new EpollTransport() : new SocketTransport());
        var acceptor = new Acceptor();
        var listener = transport.Listen(new IPEndPoint(IPAddress.Loopback, 0), 16, [loop], acceptor, paused: false);
        using var first = Connect(listener);
        Polling.Until(() => acceptor.Count == 1);
        using (var thaw = new Barrier(2))
        {
            loop.Post(new ActionTask(() => Array.ForEach([1, 2], _ => thaw.SignalAndWait())));
            thaw.SignalAndWait(TestContext.Current.CancellationToken);
            transport.Disconnect();
            var (count, refusal) = (first.Receive(new byte[1]), Record.Exception(() => Connect(listener)));
            thaw.SignalAndWait(TestContext.Current.CancellationToken);
            Assert.Equal((0, SocketError.ConnectionRefused), (count, Assert.IsType<SocketException>(refusal).SocketErrorCode));
            Polling.Until(() => acceptor.Count == 0);
        }

        transport.Reconnect();
        using var second = Connect(listener);
        Polling.Until(() => acceptor.Count == 1);
        transport.Disconnect();
        Polling.Until(() => acceptor.Count == 0);
        listener.Close();
    }

    private static Socket Connect(ITransportListener listener)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = 60_000 };
        socket.Connect(listener.EndPoint);
        return socket;
    }

    /// <summary>Holds one connection at a time, and closes it when it ends.</summary>
    private sealed class Acceptor : ITransportAcceptor, ITransportEvents
    {
        private volatile ITransportSocket? _socket;

        public int Count => _socket is null ? 0 : 1;

        public bool Admit(IPEndPoint remote) => true;

        public ITransportEvents OnAccepted(ITransportSocket socket, Loop loop)
        {
            _socket = socket;
            return this;
        }

        public void OnAcceptFailed(string reason) { }

        public void OnReadable()
        {
            if (_socket!.Receive(new byte[1]) != TransportResult.WouldBlock)
            {
                OnBroken();
            }
        }

        public void OnWritable() { }

        public void OnBroken()
        {
            _socket!.Close();
            _socket = null;
        }
    }
}

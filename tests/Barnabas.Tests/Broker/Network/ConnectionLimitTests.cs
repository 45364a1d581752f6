using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Tests connection limits, idle timeouts and listeners.</summary>
public sealed class ConnectionLimitTests
{
    public static TheoryData<TransportKind> Kinds => Transports.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Connections_above_max_connections_wait_for_a_free_slot(TransportKind kind)
    {
        var limits = new NetworkLimits { MaxConnections = 3 };
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), limits);
        var clients = Enumerable.Range(0, 3).Select(_ => server.Connect()).ToList();
        clients.ForEach(client => AssertServed(client));
        Assert.Equal(3, server.Server.ConnectionCount);
        using var waiting = server.Connect();
        waiting.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, [1]));
        clients.ForEach(client => AssertServed(client));
        Assert.Equal(3, server.Server.ConnectionCount);
        Assert.Equal(0, waiting.Socket.Available);
        clients[0].Dispose();
        Assert.NotNull(waiting.Receive());
        clients.ForEach(client => client.Dispose());
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Connection_above_the_per_IP_limit_is_rejected(TransportKind kind)
    {
        var limits = new NetworkLimits
        {
            MaxConnectionsPerIp = 1,
            MaxConnectionsPerIpOverrides = new Dictionary<IPAddress, int> { [IPAddress.Loopback] = 2 },
        };
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)), limits);
        using var first = server.Connect();
        var second = server.Connect();
        AssertServed(first);
        AssertServed(second);
        using var third = server.Connect();
        Assert.Null(third.Receive());
        second.Dispose();
        await TestServer.Until(() => server.Server.ConnectionCount == 1);
        using var fourth = server.Connect();
        AssertServed(fourth);
        Assert.Equal(1, server.Server.RejectedCount);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Idle_connections_are_closed_by_the_broker_clock(TransportKind kind)
    {
        var time = new ManualTime();
        Request? parked = null;
        var parking = new DelegateHandler(ApiKey.Metadata, request =>
        {
            request.MarkApplied();
            Volatile.Write(ref parked, request);
        });
        var limits = new NetworkLimits { MaxIdleMs = 1_000 };
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat), parking), limits, time);
        using var quiet = server.Connect();
        using var active = server.Connect();
        using var awaitingResponse = server.Connect();
        AssertServed(quiet);
        AssertServed(active);
        awaitingResponse.Send(TestClient.Frame(ApiKey.Metadata, 0, 1, []));
        await TestServer.Until(() => Volatile.Read(ref parked) is not null);
        time.Advance(TimeSpan.FromMilliseconds(600));
        await server.WaitForLoopClocks();
        AssertServed(active);
        time.Advance(TimeSpan.FromMilliseconds(500));
        Assert.Null(quiet.Receive());
        AssertServed(active);
        await TestServer.Until(() => server.Server.ConnectionCount == 2);
        parked!.Complete();
        Assert.NotNull(awaitingResponse.Receive());
    }

    /// <summary>
    /// A client that connects during startup must not be served by an incomplete handler table. The listener must therefore be paused from
    /// the start, which this test checks at the transport level.
    /// </summary>
    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Paused_listener_accepts_nothing_until_it_is_resumed(TransportKind kind)
    {
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)));
        ITransport transport = kind == TransportKind.Epoll ? new EpollTransport() : new SocketTransport();
        var admitted = new TaskCompletionSource<IPEndPoint>(TaskCreationOptions.RunContinuationsAsynchronously);
        var listener = transport.Listen(
            new IPEndPoint(IPAddress.Loopback, 0),
            10,
            server.Loops,
            new RejectingAcceptor(admitted),
            paused: true
        );
        using var client = new TcpClient(AddressFamily.InterNetwork);
        await client.ConnectAsync(listener.EndPoint);
        for (var turn = 0; turn < 10; turn++)
        {
            // Each task runs after the loop's pending events.
            var ran = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            server.Loops[0].Post(new ActionTask(ran.SetResult));
            await ran.Task;
        }

        Assert.False(admitted.Task.IsCompleted);
        listener.Paused = false;
        Assert.Equal((IPEndPoint)client.Client.LocalEndPoint!, await admitted.Task.WaitAsync(TimeSpan.FromSeconds(30)));
        listener.Close();
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Port_in_use_is_named_in_the_error(TransportKind kind)
    {
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)));
        var failure = Assert.Throws<IOException>(() => server.Server.Listen("SECOND", server.Listener.EndPoint, server.Listener.Handlers));
        Assert.Contains(server.Listener.EndPoint.ToString(), failure.Message);
        Assert.Contains("in use", failure.Message);
    }

    [PeerTheory(Need.PrivateNetwork)]
    [MemberData(nameof(Kinds))]
    public async Task Listeners_have_separate_names_handlers_and_addresses(TransportKind kind)
    {
        await using var server = new TestServer(kind, TestServer.Table(CreateNamingHandler()));
        var controller = new HandlerTable(ApiListeners.Controller).Add(CreateNamingHandler());
        var other = server.Server.Listen("CONTROLLER", new IPEndPoint(IPAddress.IPv6Any, 0), controller);
        using var first = server.Connect();
        using var second = new TestClient(new IPEndPoint(IPAddress.Loopback, other.EndPoint.Port));
        foreach (var (client, name) in new[] { (first, "PLAINTEXT"), (second, "CONTROLLER") })
        {
            client.Send(TestClient.Frame(ApiKey.DescribeCluster, 0, 1, []));
            Assert.EndsWith($"{name} 127.0.0.1", System.Text.Encoding.UTF8.GetString(client.Receive()!));
        }
    }

    private static DelegateHandler CreateNamingHandler() => new(ApiKey.DescribeCluster, request =>
        {
            request.Reply.WriteUtf8($"{request.Connection.Listener.Name} {request.Connection.RemoteEndPoint.Address}");
            request.Complete();
        });

    private static void AssertServed(TestClient client)
    {
        try
        {
            client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, [1]));
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            Assert.Fail(exception.Message);
        }

        Assert.NotNull(client.Receive());
    }

    private sealed class RejectingAcceptor(TaskCompletionSource<IPEndPoint> admitted) : ITransportAcceptor
    {
        public bool Admit(IPEndPoint remote)
        {
            admitted.TrySetResult(remote);
            return false;
        }

        public ITransportEvents? OnAccepted(ITransportSocket socket, Loop loop) => null;

        public void OnAcceptFailed(string reason) { }
    }
}

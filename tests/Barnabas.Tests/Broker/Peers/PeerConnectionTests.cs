using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Network;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Peers;

/// <summary>Tests calls between nodes over real sockets.</summary>
public sealed class PeerConnectionTests
{
    public static TheoryData<TransportKind> Kinds => Transports.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Responses_arrive_in_order_over_one_connection(TransportKind kind)
    {
        await using var server = Server(kind, CreateCountingHandler());
        using var local = new LocalNode(kind);
        var connection = local.CreateConnection(server.Listener.EndPoint.Port);
        var results = Enumerable.Range(0, 500).Select(_ => local.Send(connection)).ToArray();
        Assert.Equal(
            Enumerable.Range(1, 500).Select(i => (i, PeerFailure.None)),
            (await Task.WhenAll(results)).Select(result => (result.Reply!.ThrottleTimeMs, result.Fault))
        );
        Assert.Equal(1, server.Server.AcceptedCount);
        await local.RunOnLoop(connection.Close);
        Assert.Equal(PeerFailure.Closed, (await local.Send(connection)).Fault);
        await TestServer.Until(() => server.Server.ConnectionCount == 0);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Refused_connection_fails_the_call_and_is_retried(TransportKind kind)
    {
        using var local = new LocalNode(kind);
        var port = FreePort();
        var connection = local.CreateConnection(port);
        Assert.Equal((null, PeerFailure.Refused), await local.Send(connection));
        Assert.Equal((null, PeerFailure.Refused), await local.Send(connection));
        await using var server = new TestServer(kind, Table(CreateCountingHandler()), at: new IPEndPoint(IPAddress.Loopback, port));
        Assert.Equal(PeerFailure.None, (await local.Send(connection)).Fault);
        Assert.Equal((PeerFailure.None, true), (connection.LastFailure, connection.IsOpen));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Peer_with_an_IPv6_address_is_reachable(TransportKind kind)
    {
        var addresses = NetworkInterface.GetAllNetworkInterfaces().SelectMany(each => each.GetIPProperties().UnicastAddresses);
        Assert.SkipUnless(addresses.Any(each => each.Address.Equals(IPAddress.IPv6Loopback)), "needs IPv6 on loopback");
        await using var server = new TestServer(kind, Table(CreateCountingHandler()), at: new IPEndPoint(IPAddress.IPv6Loopback, 0));
        using var local = new LocalNode(kind);
        Assert.Equal(PeerFailure.None, (await local.Send(local.CreateConnection(server.Listener.EndPoint.Port, "::1"))).Fault);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Unknown_host_is_unreachable(TransportKind kind)
    {
        using var local = new LocalNode(kind);
        Assert.Equal((null, PeerFailure.Unreachable), await local.Send(local.CreateConnection(9092, "nobody.invalid")));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Silent_peer_times_out_and_the_next_call_reconnects(TransportKind kind)
    {
        var requestCount = 0;
        var handler = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            if (Interlocked.Increment(ref requestCount) == 1)
            {
                request.MarkApplied();
                return; // The request never gets a response.
            }

            request.Complete(new HeartbeatResponse());
        });
        await using var server = Server(kind, handler);
        using var local = new LocalNode(kind);
        var connection = local.CreateConnection(server.Listener.EndPoint.Port);
        do
        {
            // On a slow host, the timeout can expire before the request is sent.
            Assert.Equal((null, PeerFailure.TimedOut), await local.Send(connection, timeoutMs: 100));
        } while (Volatile.Read(ref requestCount) == 0);
        Assert.Equal(PeerFailure.None, (await local.Send(connection)).Fault);
        Assert.True(server.Server.AcceptedCount > 1);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Unsupported_API_fails_without_being_sent(TransportKind kind)
    {
        await using var server = Server(kind, CreateCountingHandler());
        using var local = new LocalNode(kind);
        var connection = local.CreateConnection(server.Listener.EndPoint.Port);
        var result = new TaskCompletionSource<PeerFailure>();
        await local.RunOnLoop(() =>
            connection.Send(new PeerCall<VoteResponse>(new VoteRequest(), (_, fault) => result.SetResult(fault)), 10_000)
        );
        Assert.Equal(PeerFailure.Unsupported, await result.Task);
        Assert.Equal(PeerFailure.None, (await local.Send(connection)).Fault);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Peer_with_another_protocol_fails_as_malformed(TransportKind kind)
    {
        using var httpServer = new TcpListener(IPAddress.Loopback, 0);
        httpServer.Start();
        using var local = new LocalNode(kind);
        var result = local.Send(local.CreateConnection(((IPEndPoint)httpServer.LocalEndpoint).Port));
        using (var accepted = await httpServer.AcceptTcpClientAsync())
        {
            await accepted.GetStream().WriteAsync("HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray());
            Assert.Equal((null, PeerFailure.Malformed), await result);
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Connection_closed_in_a_failure_callback_stays_closed(TransportKind kind)
    {
        await using var server = Server(kind, new DelegateHandler(ApiKey.Heartbeat, request =>
            {
                request.Reply.WriteUInt8(0);
                request.Complete();
            }));
        using var local = new LocalNode(kind);
        var connection = local.CreateConnection(server.Listener.EndPoint.Port);
        var result = new TaskCompletionSource<PeerFailure>(TaskCreationOptions.RunContinuationsAsynchronously);
        await local.RunOnLoop(() => connection.Send(new PeerCall<HeartbeatResponse>(new HeartbeatRequest(), (_, fault) =>
                {
                    connection.Close();
                    result.SetResult(fault);
                }), 30_000));
        Assert.Equal(PeerFailure.Malformed, await result.Task.WaitAsync(TimeSpan.FromSeconds(60)));
        Assert.Equal((null, PeerFailure.Closed), await local.Send(connection));
    }

    private static DelegateHandler CreateCountingHandler()
    {
        var count = 0;
        return new DelegateHandler(ApiKey.Heartbeat, request =>
            request.Complete(new HeartbeatResponse { ThrottleTimeMs = Interlocked.Increment(ref count) })
        );
    }

    private static HandlerTable Table(IRequestHandler handler) =>
        TestServer.Table(new ApiVersionsHandler(() => FeatureView.Empty), handler);

    private static TestServer Server(TransportKind kind, IRequestHandler handler) => new(kind, Table(handler));

    private static int FreePort() => Ports.Take();

    /// <summary>The node that sends the requests. Owned by its test.</summary>
    private sealed class LocalNode : IDisposable
    {
        private readonly IoLoopGroup _group;
        private readonly Loop _loop;
        private readonly PeerConnectionPool _shared;

        public LocalNode(TransportKind kind)
        {
            _group = IoLoopGroup.Acquire(kind, SystemClock.Instance, ioThreads: 2);
            _loop = new Loop("links", _group.Io[0], SystemClock.Instance);
            ITransport transport =
                kind == TransportKind.Epoll
                    ? new EpollTransport { Resolver = LoopbackResolver.Resolve }
                    : new SocketTransport { Resolver = LoopbackResolver.Resolve };
            _shared = new PeerConnectionPool(transport, _loop, new Randomness(1), "test");
        }

        public PeerConnection CreateConnection(int port, string host = "localhost") => new(_shared, new HostAndPort(host, port));

        public async Task<(HeartbeatResponse? Reply, PeerFailure Fault)> Send(PeerConnection connection, long timeoutMs = 30_000)
        {
            var result = new TaskCompletionSource<(HeartbeatResponse?, PeerFailure)>(TaskCreationOptions.RunContinuationsAsynchronously);
            var call = new PeerCall<HeartbeatResponse>(new HeartbeatRequest(), (reply, fault) => result.SetResult((reply, fault)));
            _loop.Post(new ActionTask(() => connection.Send(call, timeoutMs)));
            return await result.Task.WaitAsync(TimeSpan.FromSeconds(60));
        }

        public async Task RunOnLoop(Action action)
        {
            var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _loop.Post(
                new ActionTask(() =>
                {
                    action();
                    done.SetResult();
                })
            );
            await done.Task;
        }

        public void Dispose() => _group.Dispose();
    }
}

using System.Net;
using System.Net.Sockets;
using Barnabas.Base;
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
public sealed class LinkTests
{
    public static TheoryData<WireKind> Kinds => Wires.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Responses_arrive_in_order_over_one_connection(WireKind kind)
    {
        await using var server = Server(kind, Counting());
        using var here = new Here(kind);
        var link = here.LinkTo(server.Listener.EndPoint.Port);
        var answers = Enumerable.Range(0, 500).Select(_ => here.Ask(link)).ToArray();
        Assert.Equal(
            Enumerable.Range(1, 500).Select(i => (i, LinkFault.None)),
            (await Task.WhenAll(answers)).Select(answer => (answer.Reply!.ThrottleTimeMs, answer.Fault)));
        Assert.Equal(1, server.Server.AcceptedCount);
        await here.Do(link.Close);
        Assert.Equal(LinkFault.Closed, (await here.Ask(link)).Fault);
        await TestServer.Until(() => server.Server.ConnectionCount == 0);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Refused_connection_fails_the_call_and_is_retried(WireKind kind)
    {
        using var here = new Here(kind);
        var port = FreePort();
        var link = here.LinkTo(port);
        Assert.Equal((null, LinkFault.Refused), await here.Ask(link));
        Assert.Equal((null, LinkFault.Refused), await here.Ask(link));
        await using var server = new TestServer(
            kind, Table(Counting()), at: new IPEndPoint(IPAddress.Loopback, port));
        Assert.Equal(LinkFault.None, (await here.Ask(link)).Fault);
        Assert.Equal((LinkFault.None, true), (link.Fault, link.IsOpen));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Unknown_host_is_unreachable(WireKind kind)
    {
        using var here = new Here(kind);
        Assert.Equal((null, LinkFault.Unreachable), await here.Ask(here.LinkTo(9092, "nobody.invalid")));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Silent_peer_times_out_and_the_next_call_reconnects(WireKind kind)
    {
        var asked = 0;
        var handler = new HandlerOf(ApiKey.Heartbeat, request =>
        {
            if (Interlocked.Increment(ref asked) == 1)
            {
                request.Applied();
                return; // The request never gets a response.
            }

            request.Complete(new HeartbeatResponse());
        });
        await using var server = Server(kind, handler);
        using var here = new Here(kind);
        var link = here.LinkTo(server.Listener.EndPoint.Port);
        do
        {
            // On a slow host, the timeout can expire before the request is sent.
            Assert.Equal((null, LinkFault.TimedOut), await here.Ask(link, timeoutMs: 100));
        }
        while (Volatile.Read(ref asked) == 0);
        Assert.Equal(LinkFault.None, (await here.Ask(link)).Fault);
        Assert.True(server.Server.AcceptedCount > 1);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Unsupported_API_fails_without_being_sent(WireKind kind)
    {
        await using var server = Server(kind, Counting());
        using var here = new Here(kind);
        var link = here.LinkTo(server.Listener.EndPoint.Port);
        var answer = new TaskCompletionSource<LinkFault>();
        await here.Do(() => link.Ask(new LinkCall<VoteResponse>(new VoteRequest(), (_, fault) => answer.SetResult(fault)), 10_000));
        Assert.Equal(LinkFault.Unsupported, await answer.Task);
        Assert.Equal(LinkFault.None, (await here.Ask(link)).Fault);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Peer_with_another_protocol_fails_as_malformed(WireKind kind)
    {
        using var stranger = new TcpListener(IPAddress.Loopback, 0);
        stranger.Start();
        using var here = new Here(kind);
        var answer = here.Ask(here.LinkTo(((IPEndPoint)stranger.LocalEndpoint).Port));
        using (var accepted = await stranger.AcceptTcpClientAsync())
        {
            await accepted.GetStream().WriteAsync("HTTP/1.1 400 Bad Request\r\n\r\n"u8.ToArray());
            Assert.Equal((null, LinkFault.Malformed), await answer);
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Connection_closed_in_a_failure_callback_stays_closed(WireKind kind)
    {
        await using var server = Server(kind, new HandlerOf(ApiKey.Heartbeat, request =>
        {
            request.Reply.WriteUInt8(0);
            request.Complete();
        }));
        using var here = new Here(kind);
        var link = here.LinkTo(server.Listener.EndPoint.Port);
        var answer = new TaskCompletionSource<LinkFault>(TaskCreationOptions.RunContinuationsAsynchronously);
        await here.Do(() => link.Ask(
            new LinkCall<HeartbeatResponse>(new HeartbeatRequest(), (_, fault) =>
            {
                link.Close();
                answer.SetResult(fault);
            }),
            30_000));
        Assert.Equal(LinkFault.Malformed, await answer.Task.WaitAsync(TimeSpan.FromSeconds(60)));
        Assert.Equal((null, LinkFault.Closed), await here.Ask(link));
    }

    private static HandlerOf Counting()
    {
        var count = 0;
        return new HandlerOf(
            ApiKey.Heartbeat, request => request.Complete(new HeartbeatResponse { ThrottleTimeMs = Interlocked.Increment(ref count) }));
    }

    private static HandlerTable Table(IRequestHandler handler) =>
        TestServer.Table(new ApiVersionsHandler(() => FeatureView.Empty), handler);

    private static TestServer Server(WireKind kind, IRequestHandler handler) => new(kind, Table(handler));

    private static int FreePort() => Ports.Take();

    /// <summary>The node that sends the requests. Owned by its test.</summary>
    private sealed class Here : IDisposable
    {
        private readonly IoLoopGroup _group;
        private readonly Loop _loop;
        private readonly LinkLoop _shared;

        public Here(WireKind kind)
        {
            _group = IoLoopGroup.Acquire(kind, SystemClock.Instance, ioThreads: 2);
            _loop = new Loop("links", _group.Io[0], SystemClock.Instance);
            IWire wire = kind == WireKind.Epoll ? new EpollWire() : new SocketWire();
            _shared = new LinkLoop(wire, _loop, new Randomness(1), "test");
        }

        public Link LinkTo(int port, string host = "localhost") => new(_shared, new HostAndPort(host, port));

        public async Task<(HeartbeatResponse? Reply, LinkFault Fault)> Ask(Link link, long timeoutMs = 30_000)
        {
            var answer = new TaskCompletionSource<(HeartbeatResponse?, LinkFault)>(TaskCreationOptions.RunContinuationsAsynchronously);
            var call = new LinkCall<HeartbeatResponse>(new HeartbeatRequest(), (reply, fault) => answer.SetResult((reply, fault)));
            _loop.Post(new ActionTask(() => link.Ask(call, timeoutMs)));
            return await answer.Task.WaitAsync(TimeSpan.FromSeconds(60));
        }

        public async Task Do(Action action)
        {
            var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _loop.Post(new ActionTask(() =>
            {
                action();
                done.SetResult();
            }));
            await done.Task;
        }

        public void Dispose() => _group.Dispose();
    }
}

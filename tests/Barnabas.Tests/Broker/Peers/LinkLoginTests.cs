using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Messages;
using Barnabas.Protocol.Sasl;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Peers;

/// <summary>Tests peer connections that require SASL authentication.</summary>
public sealed class LinkLoginTests : IAsyncLifetime
{
    private readonly List<string> _reports = [], _askers = [];
    private readonly ManualTime _time = new();
    private readonly TestServer _server;
    private readonly Loop _loop;

    public LinkLoginTests()
    {
        var heartbeat = new HandlerOf(ApiKey.Heartbeat, request =>
        {
            lock (_askers)
            {
                _askers.Add(request.Connection.Principal.Name);
            }

            request.Complete(new HeartbeatResponse());
        });
        _server = new TestServer(IoLoopGroup.DefaultKind, TestServer.Table(
            new SaslHandshakeHandler(), new ApiVersionsHandler(() => FeatureView.Empty), new SaslAuthenticateHandler(), heartbeat), time: _time);
        _loop = new Loop("links", _server.Group.Io[0], new SystemClock(_time));
        var passwords = new Dictionary<string, string> { ["node"] = "pw" };
        _server.Listener.Login = new LoginRules([new LoginMechanism("PLAIN", SessionMsMax: 1000, () => new PlainServer(passwords))], (_, _, _, _) => { });
    }

    /// <summary>Sessions last one second, so the connection re-authenticates between calls.</summary>
    [Fact]
    public async Task Calls_wait_for_authentication_and_survive_reauthentication()
    {
        var link = LinkWith("pw");
        const int Calls = 60;
        for (var i = 0; i < Calls; i++)
        {
            Assert.Equal(LinkFault.None, await Ask(link));
            _time.Advance(TimeSpan.FromMilliseconds(50));
        }

        Assert.Equal(Enumerable.Repeat("node", Calls), _askers);
        Assert.Equal(1, _server.Server.AcceptedCount);
        Assert.Empty(_reports);
    }

    [Fact]
    public async Task Authentication_failure_is_reported_once()
    {
        var link = LinkWith("wrong");
        for (var i = 0; i < 2; i++)
        {
            // The peer delays its failure response. The test clock must not outrun real time, or the call would time out on a busy host.
            var answer = Ask(link);
            await Patiently.Until(() => answer.IsCompleted, between: async () =>
            {
                _time.Advance(TimeSpan.FromMilliseconds(1));
                await Task.Delay(1);
            });
            Assert.Equal(LinkFault.NotLoggedIn, await answer);
        }

        Assert.Contains("this node cannot authenticate to", Assert.Single(_reports));
        Assert.DoesNotContain("wrong", _reports[0]);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _server.DisposeAsync().AsTask();

    private Link LinkWith(string password)
    {
        IWire wire = OperatingSystem.IsLinux() ? new EpollWire() : new SocketWire();
        var slow = new Loop("slow", _server.Group.Io[1], SystemClock.Instance);
        return new Link(new LinkLoop(wire, _loop, new Randomness(1), "test")
        {
            Login = new LinkLogin("node", new PlainMechanism("node", password), slow, _reports.Add),
        }, new HostAndPort("127.0.0.1", _server.Listener.EndPoint.Port));
    }

    private Task<LinkFault> Ask(Link link)
    {
        var answer = new TaskCompletionSource<LinkFault>(TaskCreationOptions.RunContinuationsAsynchronously);
        var call = new LinkCall<HeartbeatResponse>(new HeartbeatRequest(), (_, fault) => answer.SetResult(fault));
        _loop.Post(new ActionTask(() => link.Ask(call, 30_000)));
        return answer.Task.WaitAsync(TimeSpan.FromSeconds(60));
    }
}

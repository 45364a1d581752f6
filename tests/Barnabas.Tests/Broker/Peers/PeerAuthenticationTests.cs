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
public sealed class PeerAuthenticationTests : IAsyncLifetime
{
    private readonly List<string> _reports = [],
        _principals = [];
    private readonly ManualTime _time = new();
    private readonly TestServer _server;
    private readonly Loop _loop;

    public PeerAuthenticationTests()
    {
        var heartbeat = new DelegateHandler(ApiKey.Heartbeat, request =>
        {
            lock (_principals)
            {
                _principals.Add(request.Connection.Principal.Name);
            }

            request.Complete(new HeartbeatResponse());
        });
        _server = new TestServer(
            IoLoopGroup.DefaultKind,
            TestServer.Table(
                new SaslHandshakeHandler(),
                new ApiVersionsHandler(() => FeatureView.Empty),
                new SaslAuthenticateHandler(),
                heartbeat
            ),
            time: _time
        );
        _loop = new Loop("links", _server.Group.Io[0], new SystemClock(_time));
        var passwords = new Dictionary<string, string> { ["node"] = "pw" };
        _server.Listener.Sasl = new SaslListenerOptions(
            [new ListenerMechanism("PLAIN", MaxSessionMs: 1000, () => new PlainServer(passwords))],
            (_, _, _, _) => { }
        );
    }

    /// <summary>Sessions last one second, so the connection re-authenticates between calls.</summary>
    [Fact]
    public async Task Calls_wait_for_authentication_and_survive_reauthentication()
    {
        var connection = CreateConnection("pw");
        const int Calls = 60;
        for (var i = 0; i < Calls; i++)
        {
            Assert.Equal(PeerFailure.None, await Send(connection));
            _time.Advance(TimeSpan.FromMilliseconds(50));
        }

        Assert.Equal(Enumerable.Repeat("node", Calls), _principals);
        Assert.Equal(1, _server.Server.AcceptedCount);
        Assert.Empty(_reports);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Authentication_failure_is_reported_once()
    {
        var connection = CreateConnection("wrong");
        for (var i = 0; i < 2; i++)
        {
            // The peer delays its failure response. The test clock must not outrun real time, or the call would time out on a busy host.
            var result = Send(connection);
            await Polling.Until(
                () => result.IsCompleted,
                between: async () =>
                {
                    _time.Advance(TimeSpan.FromMilliseconds(1));
                    await Task.Delay(1);
                }
            );
            Assert.Equal(PeerFailure.NotLoggedIn, await result);
        }

        Assert.Contains("this node cannot authenticate to", Assert.Single(_reports));
        Assert.DoesNotContain("wrong", _reports[0]);
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private PeerConnection CreateConnection(string password)
    {
        ITransport transport = OperatingSystem.IsLinux() ? new EpollTransport() : new SocketTransport();
        var slow = new Loop("slow", _server.Group.Io[1], SystemClock.Instance);
        return new PeerConnection(
            new PeerConnectionPool(transport, _loop, new Randomness(1), "test")
            {
                Authentication = new PeerAuthentication("node", new PlainMechanism("node", password), slow, _reports.Add),
            },
            new HostAndPort("127.0.0.1", _server.Listener.EndPoint.Port)
        );
    }

    private Task<PeerFailure> Send(PeerConnection connection)
    {
        var result = new TaskCompletionSource<PeerFailure>(TaskCreationOptions.RunContinuationsAsynchronously);
        var call = new PeerCall<HeartbeatResponse>(new HeartbeatRequest(), (_, fault) => result.SetResult(fault));
        _loop.Post(new ActionTask(() => connection.Send(call, 30_000)));
        return result.Task.WaitAsync(TimeSpan.FromSeconds(60));
    }
}

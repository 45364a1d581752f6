using Barnabas.Broker.Config;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Quotas;
using Barnabas.Messages;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Quotas;

namespace Barnabas.Tests.Broker.Network;

/// <summary>
/// Checks that a client over its quota gets an immediate response with the throttle time, and is then muted. The test controls the clock.
/// </summary>
public sealed class ThrottleTests
{
    private const int ProducedBytes = 20_000;

    public static TheoryData<TransportKind> Kinds => Transports.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Throttled_producer_gets_an_immediate_response_and_is_muted_for_the_throttle_time(TransportKind kind)
    {
        var time = new ManualTime();
        await using var server = Start(kind, time);
        using var client = server.Connect();
        Assert.Equal(0, Produce(client, 10_000));
        Assert.Equal(10_000, Produce(client, 10_000));

        client.SendMessage(new HeartbeatRequest(), 4);
        time.Advance(TimeSpan.FromMilliseconds(9_900));
        await server.WaitForLoopClocks();
        Assert.Equal(0, client.Socket.Available);
        time.Advance(TimeSpan.FromMilliseconds(200));
        Assert.Equal(0, client.ReceiveMessage<HeartbeatResponse>(4).ThrottleTimeMs);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Other_clients_are_served_during_throttling(TransportKind kind)
    {
        await using var server = Start(kind, new ManualTime());
        using var greedy = server.Connect();
        using var other = server.Connect();
        Assert.Equal(10_000, Produce(greedy, ProducedBytes));
        Assert.Equal(0, Produce(other, 10_000, "other"));
        other.SendMessage(new HeartbeatRequest(), 4);
        Assert.Equal(0, other.ReceiveMessage<HeartbeatResponse>(4).ThrottleTimeMs);

        // The quota applies to the client ID, not to the connection.
        using var again = server.Connect();
        Assert.Equal(11_000, Produce(again, 1_000));
    }

    /// <summary>A client that ignores the throttle time must not be muted for longer than its group's session timeout.</summary>
    [Theory]
    [InlineData(0, 30_000)]
    [InlineData(45_000, 22_500)]
    [InlineData(6_000, 3_000)]
    public async Task Throttle_time_is_capped_by_the_session_timeout(int sessionMs, int waitMs)
    {
        var time = new ManualTime();
        await using var server = Start(TransportKind.Sockets, time);
        using var client = server.Connect();
        if (sessionMs > 0)
        {
            client.SendMessage(new JoinGroupRequest { SessionTimeoutMs = sessionMs }, 5);
            client.ReceiveMessage<JoinGroupResponse>(5);
        }

        Assert.Equal(waitMs, Produce(client, 1_000_000));
        client.SendMessage(new HeartbeatRequest(), 4);
        time.Advance(TimeSpan.FromMilliseconds(waitMs + 1));
        client.ReceiveMessage<HeartbeatResponse>(4);
    }

    [Fact]
    public async Task Muted_connection_is_not_idle_and_can_disconnect()
    {
        var time = new ManualTime();
        await using var server = Start(TransportKind.Sockets, time, new NetworkLimits { MaxIdleMs = 3_000 });
        using var client = server.Connect();
        Assert.Equal(10_000, Produce(client, ProducedBytes));
        for (var i = 0; i < 9; i++)
        {
            time.Advance(TimeSpan.FromSeconds(1));
            await server.WaitForLoopClocks();
        }

        Assert.Equal(1, server.Server.ConnectionCount);
        client.Dispose();
        time.Advance(TimeSpan.FromSeconds(2));
        await TestServer.Until(() => server.Server.ConnectionCount == 0);
    }

    [Fact]
    public async Task Client_is_muted_even_without_a_response()
    {
        var time = new ManualTime();
        await using var server = Start(TransportKind.Sockets, time);
        using var client = server.Connect();
        client.Send(TestClient.Frame(ApiKey.Produce, 3, 1, new byte[ProducedBytes]));
        await TestServer.Until(() => server.Server.Counters.Sum(loop => loop.Requests((int)ApiKey.Produce)) == 1);

        // The request is counted before its throttle time is computed.
        await server.WaitForLoopClocks();
        client.SendMessage(new HeartbeatRequest(), 4);
        time.Advance(TimeSpan.FromSeconds(9));
        await server.WaitForLoopClocks();
        Assert.Equal(0, client.Socket.Available);
        time.Advance(TimeSpan.FromSeconds(2));
        client.ReceiveMessage<HeartbeatResponse>(4);
    }

    // The Produce handler responds with an empty topic list, except that version 3 gets no response.
    private static TestServer Start(TransportKind kind, ManualTime time, NetworkLimits? limits = null)
    {
        var produce = new DelegateHandler(ApiKey.Produce, request =>
        {
            if (request.ApiVersion == 3)
            {
                request.CompleteWithoutReply();
                return;
            }

            var response = new Barnabas.Messages.Views.ProduceResponseWriter(request.Reply, request.ApiVersion, topicCount: 0);
            request.ThrottleTimeOffset = response.End(throttleMs: 0);
            request.Complete();
        });
        var heartbeat = new DelegateHandler(ApiKey.Heartbeat, request => request.Complete(new HeartbeatResponse()));
        var join = new DelegateHandler(ApiKey.JoinGroup, request =>
        {
            request.Connection.LimitThrottleToSession(
                MessageCodec.Decode<JoinGroupRequest>(request.Body, request.ApiVersion).SessionTimeoutMs
            );
            request.Complete(new JoinGroupResponse());
        });
        var server = new TestServer(kind, TestServer.Table(produce, heartbeat, join), limits, time);
        var quotas = new ClientQuotas(new QuotaWindow(11, 1), new QuotaWindow(11, 1));
        quotas.OnMetadata(QuotaRecords.Change(("producer_byte_rate", 1000, [("client-id", null)])));
        server.Server.Quotas = quotas;
        return server;
    }

    /// <summary>Sends a request of this size, including its header, and returns the throttle time.</summary>
    private static int Produce(TestClient client, int bytes, string clientId = "test")
    {
        const int HeaderBytes = 11;
        client.Send(TestClient.Frame(ApiKey.Produce, 9, 1, new byte[bytes - HeaderBytes - clientId.Length], clientId));
        return client.ReceiveMessage<ProduceResponse>(9).ThrottleTimeMs;
    }
}

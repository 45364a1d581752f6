using System.Net;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Embedded;

/// <summary>
/// Tests that stopping a broker completes all pending requests, and that a custom clock does not make requests wait forever.
/// </summary>
public sealed class EmbeddedStopTests
{
    private const int LongerThanTheTest = 600_000;

    [Theory, InlineData("epoll"), InlineData("sockets")]
    public async Task Stop_completes_all_pending_requests(string transport)
    {
        var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string>
                {
                    ["barnabas.network.transport"] = transport,
                    ["group.initial.rebalance.delay.ms"] = "0",
                },
            }
        );
        TestClient Connect() => new(new IPEndPoint(IPAddress.Loopback, broker.Port));
        using var polling = Connect();
        using var joining = Connect();
        using var delayed = Connect();
        var topic = EmbeddedBrokerTests.CreateTopic(polling, "t", partitions: 3);

        // The pending requests are two long polls on one connection, a member that waits for another, and an injected delay.
        var fetch = PartitionServer.Fetch(LongerThanTheTest, (0, 0), (1, 0), (2, 0));
        fetch.Topics[0].TopicId = topic;
        var leader = JoinTwo(joining, delayed);

        // Injected faults without effect signal that their requests have started.
        broker.Faults.Add(ApiKey.Fetch, new RequestFault(), times: 2);
        broker.Faults.Add(ApiKey.JoinGroup, new RequestFault());
        broker.Faults.Add(ApiKey.ListGroups, new RequestFault { Delay = TimeSpan.FromHours(1) });
        polling.SendMessage(fetch, 13, correlationId: 1);
        polling.SendMessage(fetch, 13, correlationId: 2);
        joining.SendMessage(Join(leader, "changed"), 5);
        delayed.SendMessage(new ListGroupsRequest(), 5);
        await TestServer.Until(() => broker.Faults.Pending == 0);

        var stop = broker.DisposeAsync();
        Assert.Equal(1, TestClient.GetCorrelationId(polling.Receive()));
        Assert.Equal(2, TestClient.GetCorrelationId(polling.Receive()));
        Assert.Null(polling.Receive());
        Assert.Equal(ErrorCode.NotCoordinator, joining.ReceiveMessage<JoinGroupResponse>(5).ErrorCode);
        Assert.NotNull(delayed.Receive());
        await stop;
    }

    [Fact]
    public async Task Long_polls_complete_with_a_custom_time_provider()
    {
        await using var broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { TimeProvider = new CustomTimeProvider() });
        using var client = new TestClient(new IPEndPoint(IPAddress.Loopback, broker.Port));
        var topic = EmbeddedBrokerTests.CreateTopic(client, "t", partitions: 1);
        for (var waitMs = 1; waitMs < 40; waitMs++)
        {
            var fetch = PartitionServer.Fetch(waitMs, (0, 0));
            fetch.Topics[0].TopicId = topic;
            Assert.Equal(ErrorCode.None, client.Call<FetchResponse>(fetch, 13).ErrorCode);
        }
    }

    // Forms a group of two and returns the leader's member ID. The leader's next join waits for the other member, which never rejoins.
    private static string JoinTwo(TestClient leader, TestClient other)
    {
        leader.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { CoordinatorKeys = ["g"] }, 6);
        var first = leader.Call<JoinGroupResponse>(Join(""), 3);
        other.SendMessage(Join(""), 3);

        // Once the other member has joined, the leader's heartbeat signals a rebalance.
        var heartbeat = new HeartbeatRequest
        {
            GroupId = "g",
            GenerationId = first.GenerationId,
            MemberId = first.MemberId,
        };
        Polling.Retry(() => leader.Call<HeartbeatResponse>(heartbeat, 3).ErrorCode, error => error != ErrorCode.RebalanceInProgress);
        Assert.Equal(first.MemberId, leader.Call<JoinGroupResponse>(Join(first.MemberId), 3).Leader);
        other.ReceiveMessage<JoinGroupResponse>(3);
        return first.MemberId;
    }

    private static JoinGroupRequest Join(string member, string metadata = "") =>
        new()
        {
            GroupId = "g",
            ProtocolType = "consumer",
            SessionTimeoutMs = 60_000,
            RebalanceTimeoutMs = LongerThanTheTest,
            MemberId = member,
            Protocols = [new() { Name = "range", Metadata = System.Text.Encoding.UTF8.GetBytes(metadata) }],
        };

    /// <summary>A custom provider that uses the system time.</summary>
    private sealed class CustomTimeProvider : TimeProvider;
}

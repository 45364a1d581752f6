using System.Net;
using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Checks that the controller listener is served regardless of client load, and before there is a leader.</summary>
public sealed class ControllerListenerTests
{
    public static TheoryData<TransportKind> Kinds => Transports.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Full_client_request_queue_does_not_block_the_controller(TransportKind kind)
    {
        var port = Ports.Take();
        await using var node = Node(kind, port);
        node.Settings.Add("queued.max.requests=1");
        node.Faults = new RequestFaults();
        await node.Start();
        node.Faults.Add(ApiKey.ListGroups, new RequestFault { Delay = TimeSpan.FromHours(1) });
        using var held = node.Connect();
        held.SendMessage(new ListGroupsRequest(), 4);
        await TestServer.Until(() => node.Faults.Pending == 0);
        using var waiting = node.Connect();
        waiting.SendMessage(new ListGroupsRequest(), 4);

        using var controller = new TestClient(new IPEndPoint(IPAddress.Loopback, port));
        for (var i = 0; i < 100; i++)
        {
            var cluster = controller.Call<DescribeClusterResponse>(new DescribeClusterRequest { EndpointType = 2 }, 1);
            Assert.Equal(ErrorCode.None, cluster.ErrorCode);
        }

        Assert.Equal(0, waiting.Socket.Available);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Controller_without_a_leader_serves_ApiVersions_and_rejects_writes(TransportKind kind)
    {
        var port = Ports.Take();
        await using var node = Node(kind, port);
        await node.Start();
        await node.Stop();

        // The node cannot win the election until it has stored its vote.
        var mayVote = new ManualResetEventSlim(); // Not disposed, because other threads can still wait after the test.
        node.Disk = new FaultyDisk(new FileDisk())
        {
            Before = (call, path) =>
                Assert.True(call == "open" || !path.Contains("quorum-state", StringComparison.Ordinal) || mayVote.Wait(Polling.Limit)),
        };
        var start = node.Start();
        using var client = new TestClient(new IPEndPoint(IPAddress.Loopback, port));
        var versions = client.Call<ApiVersionsResponse>(
            new ApiVersionsRequest { ClientSoftwareName = "a", ClientSoftwareVersion = "1" },
            4
        );
        Assert.Equal(ErrorCode.None, versions.ErrorCode);
        Assert.Contains(versions.ApiKeys, api => api.ApiKey == (short)ApiKey.CreateTopics);
        Assert.Equal(ErrorCode.NotController, CreateTopic(client));
        Assert.Equal(ErrorCode.NotLeaderOrFollower, client.Quorum().ErrorCode);
        Assert.False(start.IsCompleted);

        mayVote.Set();
        await start;
        Assert.Equal(ErrorCode.None, CreateTopic(client));
        Assert.Equal(ErrorCode.None, client.Quorum().ErrorCode);
    }

    private static TestNode Node(TransportKind kind, int controllerPort)
    {
        var node = TestNode.With(
            ["data"],
            $"barnabas.network.transport={(kind == TransportKind.Epoll ? "epoll" : "sockets")}",
            $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{controllerPort}"
        );
        node.OpensController = true;
        return node;
    }

    private static ErrorCode CreateTopic(TestClient client) =>
        client
            .Call<CreateTopicsResponse>(
                new CreateTopicsRequest
                {
                    TimeoutMs = 30_000,
                    Topics =
                    [
                        new()
                        {
                            Name = "t",
                            NumPartitions = 1,
                            ReplicationFactor = 1,
                        },
                    ],
                },
                7
            )
            .Topics[0]
            .ErrorCode;
}

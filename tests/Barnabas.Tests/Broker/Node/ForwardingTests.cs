using System.Net;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests when a broker repeats a request that it has forwarded to the controller.</summary>
[Trait("Category", "Slow")]
public sealed class ForwardingTests
{
    // This is below the timeout of one attempt, after which the broker repeats any request.
    private const int TimeoutMs = 29_000;

    [Fact]
    public async Task Request_is_executed_once_although_heartbeats_time_out()
    {
        var address = $"127.0.0.1:{Ports.Take()}";
        await using var controller = TestNode.With(["data"], "process.roles=controller", "node.id=11", $"listeners=CONTROLLER://{address}");
        await using var broker = TestNode.With(
            ["data"],
            "process.roles=broker",
            "listeners=PLAINTEXT://127.0.0.1:0",
            "broker.heartbeat.interval.ms=100",
            $"controller.quorum.bootstrap.servers={address}"
        );
        controller.OpensController = broker.OpensController = true;
        var disk = new FaultyDisk(controller.Disk);
        controller.Disk = disk;
        await controller.Start();
        await broker.Start();
        broker.CreateTopic("orders");
        disk.Before = (call, _) =>
        {
            if (call == "sync")
            {
                disk.Before = null;
                Thread.Sleep(4_000);
            }
        };

        using var client = broker.Connect();
        Assert.Equal(ErrorCode.None, Delete(client));
        Assert.Null(disk.Before);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, Delete(client));
    }

    [Fact]
    public async Task Requests_move_from_an_isolated_controller_to_its_successor()
    {
        await using var cluster = await EmbeddedCluster.StartAsync();
        TestClient Connect(int node) => new(new IPEndPoint(IPAddress.Loopback, cluster.GetPort(node)));
        using var observer = Connect(1);
        var leader = observer.Quorum().LeaderId;
        using var first = Connect(1 + (leader % 3));
        using var second = Connect(1 + ((leader + 1) % 3));
        TestClient[] clients = [first, second];
        Assert.All(clients, client => Assert.Equal(ErrorCode.UnknownTopicOrPartition, Delete(client)));

        cluster.Isolate(leader);
        var errors = await Task.WhenAll(clients.Select(client => Task.Run(() => Delete(client))));
        cluster.Heal();

        Assert.All(errors, error => Assert.Equal(ErrorCode.UnknownTopicOrPartition, error));
    }

    private static ErrorCode Delete(TestClient client) =>
        client
            .Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TimeoutMs = TimeoutMs, TopicNames = ["orders"] }, 5)
            .Responses[0]
            .ErrorCode;
}

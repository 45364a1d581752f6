using System.Net;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests dedicated controllers and brokers without the controller role.</summary>
[Trait("Category", "Slow")]
public sealed class DedicatedControllersTests : IAsyncLifetime
{
    private const string Cluster = "1P25tydhShOuY3Xde4NhoQ";
    private readonly List<TestNode> _nodes = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));

    [Fact]
    [ConfigKey("process.roles")]
    public async Task Topics_can_be_created_while_any_of_three_controllers_is_stopped()
    {
        int[] ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        var voters = string.Join(',', ports.Select((port, index) => $"{index + 11}@127.0.0.1:{port}"));
        var controllers = ports
            .Select(
                (port, index) =>
                    Add(
                        "process.roles=controller",
                        $"node.id={index + 11}",
                        $"listeners=CONTROLLER://127.0.0.1:{port}",
                        $"controller.quorum.voters={voters}"
                    )
            )
            .ToList();
        var broker = Add("process.roles=broker", "node.id=1", "listeners=PLAINTEXT://127.0.0.1:0", $"controller.quorum.voters={voters}");
        await Task.WhenAll(_nodes.Select(node => node.Start()));
        foreach (var controller in controllers)
        {
            await controller.Stop();
            broker.CreateTopic($"without{controllers.IndexOf(controller)}");
            await controller.Start();
        }

        Assert.Empty(Directory.GetFiles(controllers[0].At("data"), "*-checkpoint"));
        Assert.Equal(3, CountTopics(broker));
    }

    [PeerFact(Need.Kafka)]
    public async Task Kafka_broker_works_with_a_Barnabas_controller()
    {
        var (port, brokerPort) = (Ports.Take(), Ports.Take());
        var http = Ports.Take();
        var controller = Add(
            "process.roles=controller",
            "node.id=11",
            $"listeners=CONTROLLER://127.0.0.1:{port}",
            $"barnabas.http.listen={http}",
            "inter.broker.listener.name=PLAINTEXT"
        );
        controller.ClusterId = Cluster;
        await controller.Start();
        var properties = controller.At("kafka.properties");
        File.WriteAllText(
            properties,
            $"""
            process.roles=broker
            node.id=1
            listeners=PLAINTEXT://127.0.0.1:{brokerPort}
            controller.listener.names=CONTROLLER
            controller.quorum.bootstrap.servers=127.0.0.1:{port}
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
            log.dirs={controller.At("kafka")}
            """
        );
        KafkaServerProcess.Run("storage", "format", "--no-initial-controllers", "--cluster-id", Cluster, "--config", properties);
        using var kafka = KafkaServerProcess.Start(properties, brokerPort);
        using var client = new TestClient(new IPEndPoint(IPAddress.Loopback, brokerPort));
        var request = new CreateTopicsRequest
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
        };
        Assert.Equal(ErrorCode.None, client.Call<CreateTopicsResponse>(request, 7).Topics[0].ErrorCode);
        using var httpClient = new HttpClient();
        Assert.Contains(
            "\nkafka_brokers 1\n",
            await httpClient.GetStringAsync($"http://127.0.0.1:{http}/metrics"),
            StringComparison.Ordinal
        );
        Assert.Equal("ready\n", await httpClient.GetStringAsync($"http://127.0.0.1:{http}/health/ready"));
        kafka.Stop();
    }

    private static int CountTopics(TestNode node)
    {
        using var client = node.Connect();
        return client.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12).Topics.Count;
    }

    private TestNode Add(params string[] settings)
    {
        var node = TestNode.With(["data"], [.. settings, "broker.session.timeout.ms=2000", "broker.heartbeat.interval.ms=200"]);
        node.OpensController = true;
        _nodes.Add(node);
        return node;
    }
}

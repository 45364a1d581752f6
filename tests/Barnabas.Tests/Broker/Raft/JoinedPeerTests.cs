using System.Net;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>Uses <c>kafka-metadata-quorum.sh</c> to hand a quorum from a Barnabas controller to a Kafka controller and back.</summary>
[Trait("Category", "Slow")]
public sealed class JoinedPeerTests(ITestOutputHelper output)
{
    private const string Cluster = "1P25tydhShOuY3Xde4NhoQ";

    [PeerFact(Need.Kafka)]
    public async Task Kafka_and_Barnabas_join_each_others_quorum()
    {
        var (port, peerPort) = (Ports.Take(), Ports.Take());
        var listeners = $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}";
        await using var node = TestNode.With(["data"], listeners);
        (node.OpensController, node.ClusterId) = (true, Cluster);
        await node.Start();
        node.CreateTopic("first");

        var (barnabasProperties, kafkaProperties) = (Properties(node, 1, port, port, "data"), Properties(node, 2, peerPort, port, "kafka"));
        KafkaServerProcess.Run("storage", "format", "--no-initial-controllers", "--cluster-id", Cluster, "--config", kafkaProperties);
        using var peer = KafkaServerProcess.Start(kafkaProperties, peerPort, "Kafka Server started");
        var controllerAddress = $"127.0.0.1:{port}";
        Polling.Until(() => Describe(controllerAddress).Contains("\"id\": 2", StringComparison.Ordinal));
        KafkaServerProcess.Run(
            "metadata-quorum",
            "--command-config",
            kafkaProperties,
            "--bootstrap-controller",
            controllerAddress,
            "add-controller"
        );
        Assert.Matches("CurrentVoters:.*\"id\": 1,.*\"id\": 2", Describe(controllerAddress));
        node.CreateTopic("second");

        // This request goes through the broker, which forwards it to the controller.
        KafkaServerProcess.Run(
            "metadata-quorum",
            "--bootstrap-server",
            $"127.0.0.1:{node.Port}",
            "remove-controller",
            "--controller-id",
            "1",
            "--controller-directory-id",
            ReadDirectoryId(node.At("data"))
        );
        controllerAddress = AwaitLeader(2, peerPort);
        Polling.Until(() =>
            Describe(controllerAddress) is var status
            && status.Contains("LeaderId:               2", StringComparison.Ordinal)
            && status.Contains("CurrentObservers:       [{\"id\": 1,", StringComparison.Ordinal)
        );
        Assert.DoesNotMatch("CurrentVoters:.*\"id\": 1,", Describe(controllerAddress));
        node.CreateTopic("third");

        KafkaServerProcess.Run(
            "metadata-quorum",
            "--command-config",
            barnabasProperties,
            "--bootstrap-controller",
            controllerAddress,
            "add-controller"
        );
        KafkaServerProcess.Run(
            "metadata-quorum",
            "--bootstrap-controller",
            controllerAddress,
            "remove-controller",
            "--controller-id",
            "2",
            "--controller-directory-id",
            ReadDirectoryId(node.At("kafka"))
        );
        controllerAddress = AwaitLeader(1, port);
        Assert.Contains("LeaderId:               1", Describe(controllerAddress), StringComparison.Ordinal);
        peer.Stop();
        node.CreateTopic("fourth");
        using var client = node.Connect();
        Assert.Equal(
            ["first", "fourth", "second", "third"],
            client
                .Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12)
                .Topics.Select(topic => topic.Name)
                .Order(StringComparer.Ordinal)
        );
    }

    /// <summary>
    /// Waits until a controller is the leader and returns its address. Kafka's tool hangs for a minute if it is called during an election.
    /// </summary>
    private static string AwaitLeader(int id, int port)
    {
        using var controller = new TestClient(new IPEndPoint(IPAddress.Loopback, port));
        Polling.Until(() => controller.Quorum() is { ErrorCode: ErrorCode.None } quorum && quorum.LeaderId == id);
        return $"127.0.0.1:{port}";
    }

    private string Describe(string controller)
    {
        var status = KafkaServerProcess.Run("metadata-quorum", "--bootstrap-controller", controller, "describe", "--status");
        output.WriteLine(status);
        return status;
    }

    private static string ReadDirectoryId(string data) =>
        File.ReadAllLines(Path.Join(data, "meta.properties")).Single(line => line.StartsWith("directory.id=")).Split('=')[1];

    private static string Properties(TestNode node, int id, int port, int server, string data)
    {
        var path = node.At($"{id}.properties");
        File.WriteAllText(
            path,
            $"""
            process.roles=controller
            node.id={id}
            listeners=CONTROLLER://127.0.0.1:{port}
            controller.listener.names=CONTROLLER
            controller.quorum.bootstrap.servers=127.0.0.1:{server}
            listener.security.protocol.map=CONTROLLER:PLAINTEXT
            log.dirs={node.At(data)}
            """
        );
        return path;
    }
}

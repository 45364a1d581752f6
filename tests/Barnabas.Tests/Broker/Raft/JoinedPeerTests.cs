using System.Net;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Cluster.Controller;
using Xunit.Abstractions;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>Uses <c>kafka-metadata-quorum.sh</c> to hand a quorum from a Barnabas controller to a Kafka controller and back.</summary>
[Trait("Category", "Slow")]
public sealed class JoinedPeerTests(ITestOutputHelper output)
{
    private const string Cluster = "1P25tydhShOuY3Xde4NhoQ";

    [PeerFact(Need.Peer)]
    public async Task Kafka_and_Barnabas_join_each_others_quorum()
    {
        var (port, peerPort) = (Peer.FreePort(), Peer.FreePort());
        var listeners = $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}";
        await using var node = TestNode.With(["data"], listeners);
        (node.OpensController, node.ClusterId) = (true, Cluster);
        await node.Start();
        node.CreateTopic("first");

        var (ours, theirs) = (Properties(node, 1, port, port, "data"), Properties(node, 2, peerPort, port, "kafka"));
        Peer.Run("storage", "format", "--no-initial-controllers", "--cluster-id", Cluster, "--config", theirs);
        using var peer = Peer.Start(theirs, peerPort, "Kafka Server started");
        var tools = $"127.0.0.1:{port}";
        Patiently.Until(() => Describe(tools).Contains("\"id\": 2", StringComparison.Ordinal));
        Peer.Run("metadata-quorum", "--command-config", theirs, "--bootstrap-controller", tools, "add-controller");
        Assert.Matches("CurrentVoters:.*\"id\": 1,.*\"id\": 2", Describe(tools));
        node.CreateTopic("second");

        // This request goes through the broker, which forwards it to the controller.
        Peer.Run("metadata-quorum", "--bootstrap-server", $"127.0.0.1:{node.Port}", "remove-controller", "--controller-id", "1",
            "--controller-directory-id", DirectoryOf(node.At("data")));
        tools = WhenLeads(2, peerPort);
        Patiently.Until(() => Describe(tools) is var status && status.Contains("LeaderId:               2", StringComparison.Ordinal)
            && status.Contains("CurrentObservers:       [{\"id\": 1,", StringComparison.Ordinal));
        Assert.DoesNotMatch("CurrentVoters:.*\"id\": 1,", Describe(tools));
        node.CreateTopic("third");

        Peer.Run("metadata-quorum", "--command-config", ours, "--bootstrap-controller", tools, "add-controller");
        Peer.Run("metadata-quorum", "--bootstrap-controller", tools, "remove-controller", "--controller-id", "2",
            "--controller-directory-id", DirectoryOf(node.At("kafka")));
        tools = WhenLeads(1, port);
        Assert.Contains("LeaderId:               1", Describe(tools), StringComparison.Ordinal);
        peer.Stop();
        node.CreateTopic("fourth");
        using var client = node.Connect();
        Assert.Equal(
            ["first", "fourth", "second", "third"],
            client.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12).Topics.Select(topic => topic.Name).Order(StringComparer.Ordinal));
    }

    /// <summary>
    /// Waits until a controller is the leader and returns its address. Kafka's tool hangs for a minute if it is called during an election.
    /// </summary>
    private static string WhenLeads(int id, int port)
    {
        using var controller = new TestClient(new IPEndPoint(IPAddress.Loopback, port));
        Patiently.Until(() => controller.Quorum() is { ErrorCode: ErrorCode.None } quorum && quorum.LeaderId == id);
        return $"127.0.0.1:{port}";
    }

    private string Describe(string controller)
    {
        var status = Peer.Run("metadata-quorum", "--bootstrap-controller", controller, "describe", "--status");
        output.WriteLine(status);
        return status;
    }

    private static string DirectoryOf(string data) =>
        File.ReadAllLines(Path.Join(data, "meta.properties")).Single(line => line.StartsWith("directory.id=")).Split('=')[1];

    private static string Properties(TestNode node, int id, int port, int server, string data)
    {
        var path = node.At($"{id}.properties");
        File.WriteAllText(path, $"""
            process.roles=controller
            node.id={id}
            listeners=CONTROLLER://127.0.0.1:{port}
            controller.listener.names=CONTROLLER
            controller.quorum.bootstrap.servers=127.0.0.1:{server}
            listener.security.protocol.map=CONTROLLER:PLAINTEXT
            log.dirs={node.At(data)}
            """);
        return path;
    }
}

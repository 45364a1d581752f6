using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests a static quorum of empty Barnabas voters with CLUSTER_ID and a formatted Kafka controller.</summary>
[Trait("Category", "Slow")]
public sealed class StaticQuorumWithKafkaTests
{
    private const string Cluster = "1P25tydhShOuY3Xde4NhoQ";

    private readonly int[] _ports = [Ports.Take(), Ports.Take(), Ports.Take()];

    private string Voters => string.Join(',', _ports.Select((port, index) => $"{index + 1}@127.0.0.1:{port}"));

    [PeerFact(Need.Kafka)]
    public async Task First_start_completes_although_the_Kafka_controller_has_no_majority()
    {
        await using var second = CreateNode(2);
        await using var third = CreateNode(3);
        var properties = WriteKafkaProperties(1, second.At("kafka"));
        KafkaServerProcess.Run("storage", "format", "--cluster-id", Cluster, "--config", properties);
        var starts = Task.WhenAll(second.Start(), third.Start());
        using var kafka = KafkaServerProcess.Start(properties, _ports[0]);
        await starts.WaitAsync(Polling.Limit);
        second.CreateTopic("orders");

        // The restarted voter compares its log with the leader's, and the wiped one rejoins.
        await second.Stop();
        await second.Start().WaitAsync(Polling.Limit);
        await third.Stop();
        Directory.Delete(third.At("data"), recursive: true);
        await third.Start().WaitAsync(Polling.Limit);

        // Kafka opens a directory that has the files which only Barnabas writes.
        await third.Stop();
        Assert.True(File.Exists(third.At("data/__cluster_metadata-0/committed-offset")));
        using var successor = KafkaServerProcess.Start(WriteKafkaProperties(3, third.At("data")), _ports[2]);
        await second.Stop();
    }

    private string WriteKafkaProperties(int id, string directory)
    {
        var properties = $"{directory}.properties";
        File.WriteAllText(
            properties,
            $"""
            process.roles=controller
            node.id={id}
            listeners=CONTROLLER://127.0.0.1:{_ports[id - 1]}
            controller.listener.names=CONTROLLER
            controller.quorum.voters={Voters}
            listener.security.protocol.map=CONTROLLER:PLAINTEXT
            log.dirs={directory}
            """
        );
        return properties;
    }

    private TestNode CreateNode(int id)
    {
        var node = TestNode.With(
            ["data"],
            $"node.id={id}",
            $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_ports[id - 1]}",
            $"controller.quorum.voters={Voters}"
        );
        (node.OpensController, node.ClusterId) = (true, Cluster);
        return node;
    }
}

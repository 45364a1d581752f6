using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>Nodes that log in at each other, those of Apache Kafka among them.</summary>
public sealed class SaslClusterTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    private static readonly string[] Login =
    [
        "-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=PLAIN", "-X", $"sasl.username={SaslSettings.User}", "-X",
        $"sasl.password={SaslSettings.Password}",
    ];

    [ConfigKey("sasl.mechanism.controller.protocol"), ConfigKey("sasl.mechanism.inter.broker.protocol")]
    [BrokerFact(Need.Peer, Need.Kcat, Apis = [Api.CreateTopics])]
    public void Three_controllers_with_brokers_find_each_other()
    {
        // Sessions end while it runs: the nodes renew theirs.
        var nodes = BrokerProcess.StartQuorum(3, new Dictionary<string, string>(SaslSettings.Cluster()) { ["connections.max.reauth.ms"] = "3000" });
        try
        {
            CheckReplication(nodes[0], nodes[1]);
        }
        finally
        {
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    [BrokerFact(Need.Peer, Need.Kcat, Apis = [Api.CreateTopics])]
    public void A_broker_joins_a_cluster_of_Kafka()
    {
        using var kafka = BrokerProcess.Start(BrokerKind.Kafka, SaslSettings.Cluster());
        using var ours = BrokerProcess.Join(kafka, 2, changes: SaslSettings.Cluster());
        CheckReplication(kafka, ours);
    }

    [BrokerFact(Need.Peer, Need.Kcat, Apis = [Api.CreateTopics])]
    public void A_broker_of_Kafka_joins_a_cluster_of_Barnabas()
    {
        using var ours = BrokerProcess.Start(BrokerKind.Barnabas, SaslSettings.Cluster());
        using var kafka = BrokerProcess.Join(ours, 2, BrokerKind.Kafka, SaslSettings.Cluster());
        CheckReplication(ours, kafka);
    }

    [BrokerFact(Need.Peer, Apis = [Api.CreateTopics])]
    public void Users_of_a_directory_that_Kafka_formatted_log_in()
    {
        using var kafka = BrokerProcess.Start(BrokerKind.Kafka, SaslSettings.Broker(), peerFeatures: ["--add-scram", "SCRAM-SHA-512=[name=carol,password=pw]"]);
        kafka.Terminate();
        using var ours = BrokerProcess.Start(BrokerKind.Barnabas, SaslSettings.Broker(), kafka.DataFolder, kafka.ControllerPort);
        var file = SaslSettings.Write(folder, "carol", SaslSettings.Client("SCRAM-SHA-512", "carol", "pw"));
        using var tools = new KafkaTools();
        tools.Run("topics", "--bootstrap-server", ours.Bootstrap, "--command-config", file, "--list");
    }

    public void Dispose() => folder.Dispose();

    private void CheckReplication(BrokerProcess first, BrokerProcess second)
    {
        var file = SaslSettings.Write(folder, "admin", SaslSettings.Client("PLAIN"));
        using var tools = new KafkaTools();
        tools.Run("topics", "--bootstrap-server", second.Bootstrap, "--command-config", file, "--create", "--topic", "both", "--partitions", "4",
            "--replication-factor", "2", "--config", "min.insync.replicas=2");
        Kcat.Produce(first, "both", "one\ntwo\n"u8.ToArray(), [.. Login, "-X", "acks=all"]).Succeeded();
        Kcat.Produce(second, "both", "three\n"u8.ToArray(), [.. Login, "-X", "acks=all"]).Succeeded();
        Assert.Equal(["one", "three", "two"], Kcat.Consume(second, "both", Login).Succeeded().Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order());
    }
}

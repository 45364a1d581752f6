using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>Tests SASL between nodes, including Apache Kafka's.</summary>
public sealed class SaslClusterTests : IDisposable
{
    private readonly TempFolder folder = new();
    private readonly TestCertificateAuthority authority = new();

    private static readonly string[] KcatSaslOptions =
    [
        "-X",
        "security.protocol=SASL_PLAINTEXT",
        "-X",
        "sasl.mechanism=PLAIN",
        "-X",
        $"sasl.username={SaslSettings.User}",
        "-X",
        $"sasl.password={SaslSettings.Password}",
    ];

    [ConfigKey("sasl.mechanism.controller.protocol"), ConfigKey("sasl.mechanism.inter.broker.protocol")]
    [BrokerFact(Need.Kafka, Need.Kcat)]
    public void Three_combined_nodes_authenticate_and_replicate()
    {
        // Sessions expire during the test, so the nodes must reauthenticate.
        var nodes = BrokerProcess.StartQuorum(
            3,
            new Dictionary<string, string>(SaslSettings.Cluster()) { ["connections.max.reauth.ms"] = "3000" }
        );
        try
        {
            CheckReplication(nodes[0], nodes[1]);
        }
        finally
        {
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    [BrokerFact(Need.Kafka, Need.Kcat)]
    public void Barnabas_broker_joins_a_Kafka_cluster_over_TLS()
    {
        using var kafka = BrokerProcess.Start(BrokerKind.Kafka, OverTls());
        using var barnabas = BrokerProcess.Join(kafka, 2, changes: OverTls());
        CheckReplication(kafka, barnabas);
    }

    [BrokerFact(Need.Kafka, Need.Kcat)]
    public void Kafka_broker_joins_a_Barnabas_cluster_over_TLS()
    {
        using var barnabas = BrokerProcess.Start(BrokerKind.Barnabas, OverTls());
        using var kafka = BrokerProcess.Join(barnabas, 2, BrokerKind.Kafka, OverTls());
        CheckReplication(barnabas, kafka);
    }

    [BrokerFact(Need.Kafka)]
    public void Users_and_tokens_in_a_directory_written_by_Kafka_can_authenticate()
    {
        using var kafka = BrokerProcess.Start(
            BrokerKind.Kafka,
            SaslSettings.Broker(),
            kafkaFormatArguments: ["--add-scram", "SCRAM-SHA-512=[name=carol,password=pw]"]
        );
        var file = SaslSettings.Write(folder, "carol", SaslSettings.Client("SCRAM-SHA-512", "carol", "pw"));
        using var tools = new KafkaTools();
        var created = tools.Run(
            "delegation-tokens",
            "--bootstrap-server",
            kafka.Bootstrap,
            "--command-config",
            SaslSettings.Write(folder, "admin", SaslSettings.Client("PLAIN")),
            "--create",
            "--max-life-time-period",
            "-1"
        );
        var row = created
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)[^1]
            .Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        var token = SaslSettings.Write(folder, "token", SaslSettings.Client("SCRAM-SHA-256", row[0], row[1], " tokenauth=\"true\""));
        kafka.Terminate();
        using var barnabas = BrokerProcess.Start(BrokerKind.Barnabas, SaslSettings.Broker(), kafka.DataFolder, kafka.ControllerPort);
        tools.Run("topics", "--bootstrap-server", barnabas.Bootstrap, "--command-config", token, "--list");
        tools.Run("topics", "--bootstrap-server", barnabas.Bootstrap, "--command-config", file, "--list");
    }

    public void Dispose() => folder.Dispose();

    /// <summary>
    /// Returns one node's settings for mTLS and SASL on the inter-broker and controller listeners. Clients stay without TLS.
    /// </summary>
    private Dictionary<string, string> OverTls()
    {
        var (port, settings) = (Ports.Take(), SaslSettings.Cluster());
        File.WriteAllText(folder.At($"{port}.pem"), authority.IssueKeystore());
        File.WriteAllText(folder.At($"{port}-trusted.pem"), authority.Pem);
        return new(settings)
        {
            ["listeners"] = $"INSIDE://127.0.0.1:{port}",
            ["inter.broker.listener.name"] = "INSIDE",
            ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT,INSIDE:SASL_SSL,CONTROLLER:SASL_SSL",
            ["listener.name.inside.sasl.enabled.mechanisms"] = "PLAIN",
            ["listener.name.inside.plain.sasl.jaas.config"] = settings["listener.name.controller.plain.sasl.jaas.config"],
            ["listener.name.inside.ssl.client.auth"] = "required",
            ["listener.name.controller.ssl.client.auth"] = "required",
            ["ssl.keystore.type"] = "PEM",
            ["ssl.keystore.location"] = folder.At($"{port}.pem"),
            ["ssl.truststore.type"] = "PEM",
            ["ssl.truststore.location"] = folder.At($"{port}-trusted.pem"),
        };
    }

    private void CheckReplication(BrokerProcess first, BrokerProcess second)
    {
        var file = SaslSettings.Write(folder, "admin", SaslSettings.Client("PLAIN"));
        using var tools = new KafkaTools();
        tools.Run(
            "topics",
            "--bootstrap-server",
            second.Bootstrap,
            "--command-config",
            file,
            "--create",
            "--topic",
            "both",
            "--partitions",
            "4",
            "--replication-factor",
            "2",
            "--config",
            "min.insync.replicas=2"
        );
        Kcat.Produce(first, "both", "one\ntwo\n"u8.ToArray(), [.. KcatSaslOptions, "-X", "acks=all"]).Succeeded();
        Kcat.Produce(second, "both", "three\n"u8.ToArray(), [.. KcatSaslOptions, "-X", "acks=all"]).Succeeded();
        Assert.Equal(
            ["one", "three", "two"],
            Kcat.Consume(second, "both", KcatSaslOptions).Succeeded().Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order()
        );
    }
}

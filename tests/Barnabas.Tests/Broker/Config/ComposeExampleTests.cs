using System.Security.Cryptography.X509Certificates;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Node;
using Barnabas.Client;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

/// <summary>The variables of the Compose examples for Apache Kafka's image, with loopback addresses and certificates of the test.</summary>
public sealed class ComposeExampleTests : IDisposable
{
    private const string Password = "s3cret";

    private readonly TempFolder _folder = new();

    public ComposeExampleTests()
    {
        var authority = new TestCertificateAuthority();
        var trusted = X509Certificate2.CreateFromPem(authority.Pem);
        foreach (
            var (name, store) in (ReadOnlySpan<(string, X509Certificate2Collection)>)
                [("key", [authority.Issue(), trusted]), ("trust", [trusted])]
        )
        {
            File.WriteAllBytes(_folder.At($"{name}.jks"), store.ExportPkcs12(Pkcs12ExportPbeParameters.Pbes2Aes256Sha256, Password));
        }

        File.WriteAllText(_folder.At("password"), Password + "\n");
        File.WriteAllText(
            _folder.At("jaas.conf"),
            "// Users of the broker\nKafkaServer {\n  org.apache.kafka.common.security.plain.PlainLoginModule "
                + $"required\n  username=\"node\"\n  password=\"{Password}\"\n  user_node=\"{Password}\";\n}};\n"
        );
    }

    public static TheoryData<string, string> Examples =>
        new()
        {
            { "single", "PLAINTEXT" },
            { "single", "SSL" },
            { "single", "SASL_PLAINTEXT" },
            { "file", "SSL" },
            { "combined", "PLAINTEXT" },
            { "combined", "SSL" },
            { "combined", "SASL_PLAINTEXT" },
            { "dynamic", "PLAINTEXT" },
            { "isolated", "PLAINTEXT" },
            { "isolated", "SSL" },
            { "isolated", "SASL_PLAINTEXT" },
        };

    [Theory]
    [MemberData(nameof(Examples))]
    [Trait("Category", "Slow")]
    public async Task Example_starts_and_replicates_a_record(string layout, string protocol)
    {
        string[] roles = layout switch
        {
            "single" or "file" => ["broker,controller"],
            "isolated" => ["controller", "controller", "controller", "broker", "broker"],
            _ => ["broker,controller", "broker,controller", "broker,controller"],
        };
        int[] voters = [.. roles.Where(role => role != "broker").Select(_ => Ports.Take())];
        var configs = roles
            .Select((role, i) => Load(Variables(i + 1, role, protocol, voters, layout == "dynamic"), layout == "file"))
            .ToList();
        var nodes = await Task.WhenAll(
                configs.Select(config => Task.Run(() => BrokerNode.StartAsync(new BrokerNodeOptions { Config = config })))
            )
            .WaitAsync(Polling.Limit);
        try
        {
            await ProduceAsync(configs[^1].Listeners[0].Advertised.ToString(), protocol);
        }
        finally
        {
            await Task.WhenAll(nodes.Where((_, i) => roles[i] == "broker").Select(node => node.DisposeAsync().AsTask()));
            await Task.WhenAll(nodes.Where((_, i) => roles[i] != "broker").Select(node => node.DisposeAsync().AsTask()));
        }
    }

    [Fact]
    public void Secret_variables_name_files_in_the_secrets_folder_and_override_the_plain_variables()
    {
        var config = ConfigLoader.Load(
            new ConfigInputs
            {
                Environment = [new("KAFKA_SSL_KEYSTORE_FILENAME", "broker.jks"), new("KAFKA_SSL_KEYSTORE_LOCATION", "/other.jks")],
            }
        );
        Assert.Equal("/etc/kafka/secrets/broker.jks", config.Text("ssl.keystore.location"));
    }

    [Fact]
    public void Missing_password_file_stops_only_a_node_with_TLS_and_is_not_printed()
    {
        KeyValuePair<string, string>[] environment = [new("KAFKA_SSL_KEY_CREDENTIALS", _folder.At("hunter2"))];
        var warnings = new List<string>();
        ConfigLoader.Load(new ConfigInputs { Environment = environment }, warnings.Add);
        var error = Assert.Throws<StartupException>(() =>
            ConfigLoader.Load(new ConfigInputs { Environment = [.. environment, new("KAFKA_LISTENERS", "SSL://127.0.0.1:0")] })
        );
        Assert.Equal(error.Message, Assert.Single(warnings));
        Assert.StartsWith("environment variable KAFKA_SSL_KEY_CREDENTIALS: cannot read the password", error.Message);
        Assert.DoesNotContain("hunter2", error.Message);
    }

    public void Dispose() => _folder.Dispose();

    private Dictionary<string, string> Variables(int id, string roles, string protocol, int[] voters, bool isDynamic)
    {
        var internalListener = protocol == "SSL" ? "SSL-INTERNAL" : $"{protocol}_INSIDE";
        var controller = roles == "broker" ? [] : (string[])[$"CONTROLLER://127.0.0.1:{voters[id - 1]}"];
        var variables = new Dictionary<string, string>
        {
            ["CLUSTER_ID"] = "MkU3OEVBNTcwNTJENDM2Qk",
            ["KAFKA_NODE_ID"] = $"{id}",
            ["KAFKA_PROCESS_ROLES"] = roles,
            ["KAFKA_LOG_DIRS"] = _folder.At($"data-{id}"),
            ["KAFKA_LISTENERS"] = string.Join(',', controller),
            ["KAFKA_CONTROLLER_LISTENER_NAMES"] = "CONTROLLER",
            [isDynamic ? "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS" : "KAFKA_CONTROLLER_QUORUM_VOTERS"] = string.Join(
                ',',
                voters.Select((port, i) => $"{(isDynamic ? "" : $"{i + 1}@")}127.0.0.1:{port}")
            ),
            ["KAFKA_INTER_BROKER_LISTENER_NAME"] = internalListener,
            ["KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS"] = "0",
        };
        foreach (
            var name in (string[])
                [
                    "OFFSETS_TOPIC_REPLICATION_FACTOR",
                    "TRANSACTION_STATE_LOG_MIN_ISR",
                    "TRANSACTION_STATE_LOG_REPLICATION_FACTOR",
                    "SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR",
                    "SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR",
                ]
        )
        {
            variables[$"KAFKA_{name}"] = "1";
        }

        // Not in the examples: with these, an acknowledged record proves that the brokers can connect to each other.
        variables["KAFKA_DEFAULT_REPLICATION_FACTOR"] = variables["KAFKA_MIN_INSYNC_REPLICAS"] = $"{Math.Min(2, voters.Length)}";
        if (roles == "controller")
        {
            return variables;
        }

        string[] listeners = [$"{protocol}://127.0.0.1:{Ports.Take()}", $"{internalListener}://127.0.0.1:{Ports.Take()}"];
        variables["KAFKA_LISTENERS"] = string.Join(',', [.. listeners, .. controller]);
        variables["KAFKA_ADVERTISED_LISTENERS"] = string.Join(',', isDynamic ? [.. listeners, .. controller] : listeners);
        variables["KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"] = $"CONTROLLER:PLAINTEXT,{protocol}:{protocol},{internalListener}:{protocol}";
        if (protocol == "SSL")
        {
            variables["KAFKA_SSL_KEYSTORE_FILENAME"] = _folder.At("key.jks");
            variables["KAFKA_SSL_TRUSTSTORE_FILENAME"] = _folder.At("trust.jks");
            variables["KAFKA_SSL_KEYSTORE_CREDENTIALS"] = variables["KAFKA_SSL_KEY_CREDENTIALS"] = _folder.At("password");
            variables["KAFKA_SSL_TRUSTSTORE_CREDENTIALS"] = _folder.At("password");
            variables["KAFKA_SSL_CLIENT_AUTH"] = "required";
            variables["KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM"] = "";
            variables["KAFKA_SECURITY_PROTOCOL"] = "SSL";
        }
        else if (protocol == "SASL_PLAINTEXT")
        {
            variables["KAFKA_SASL_ENABLED_MECHANISMS"] = variables["KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL"] = "PLAIN";
            variables["KAFKA_OPTS"] = $"-Djava.security.auth.login.config={_folder.At("jaas.conf")}";
        }

        return variables;
    }

    /// <summary>
    /// Loads the configuration. The file-based example sets the stores in the file and overrides the roles with a variable.
    /// </summary>
    private BrokerConfig Load(Dictionary<string, string> variables, bool hasFile)
    {
        if (!hasFile)
        {
            return ConfigLoader.Load(new ConfigInputs { Environment = variables });
        }

        File.WriteAllLines(
            _folder.At("server.properties"),
            [
                "process.roles=broker",
                $"ssl.keystore.location={_folder.At("key.jks")}",
                $"ssl.truststore.location={_folder.At("trust.jks")}",
                $"ssl.keystore.password={Password}",
                $"ssl.key.password={Password}",
                $"ssl.truststore.password={Password}",
            ]
        );
        return ConfigLoader.Load(
            new ConfigInputs
            {
                File = _folder.At("server.properties"),
                Environment = variables.Where(variable => !ImageSecrets.Contains(variable.Key)),
            }
        );
    }

    private async Task ProduceAsync(string address, string protocol)
    {
        var options = new ProducerOptions { BootstrapServers = address };
        options.Set("security.protocol", protocol);
        options.SetAll(
            protocol switch
            {
                "SSL" =>
                [
                    new("ssl.keystore.location", _folder.At("key.jks")),
                    new("ssl.keystore.password", Password),
                    new("ssl.truststore.location", _folder.At("trust.jks")),
                    new("ssl.truststore.password", Password),
                ],
                "SASL_PLAINTEXT" => [new("sasl.mechanism", "PLAIN"), new("sasl.username", "node"), new("sasl.password", Password)],
                _ => [],
            }
        );
        await using var producer = new Producer<string, string>(options);
        await producer.SendAsync("orders", "key", "value");
    }
}

using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

/// <summary>Tests the handling of unknown keys in files, flags and the environment.</summary>
public sealed class UnknownKeyTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("log.retension.ms=5", "unknown key 'log.retension.ms' has no effect; did you mean 'log.retention.ms'?")]
    [InlineData("num_partitions=5", "unknown key 'num_partitions' has no effect; did you mean 'num.partitions'?")]
    [InlineData("Log.Dirs=5", "unknown key 'Log.Dirs' has no effect; did you mean 'log.dirs'?")]
    [InlineData("confluent.support.metrics.enable=true", "unknown key 'confluent.support.metrics.enable' has no effect")]
    [InlineData(
        "listener.name.a.ssl.keystore.locaton=b",
        "unknown key 'listener.name.a.ssl.keystore.locaton' has no effect; did you mean 'listener.name.a.ssl.keystore.location'?"
    )]
    [InlineData(
        "retention.ms=5",
        "'retention.ms' is a topic configuration and has no effect here; set the broker default with log.retention.ms"
    )]
    [InlineData(
        "zookeeper.connect=a",
        "the key 'zookeeper.connect' does not exist in Kafka 4: KRaft has replaced ZooKeeper; remove the line, "
            + "and set controller.quorum.voters for several nodes"
    )]
    public void Unknown_key_in_a_file_is_a_warning_or_an_error_in_strict_mode(string line, string expected)
    {
        var file = Write("node.id=1\n" + line);
        Assert.Equal([$"{file}, line 2: {expected}"], Warnings(new ConfigInputs { File = file }));
        var error = Assert.Throws<StartupException>(() => ConfigLoader.Load(new ConfigInputs { File = file, IsStrict = true }));
        Assert.Equal($"{file}, line 2: {expected}", error.Message);
    }

    [Fact]
    public void Each_unknown_key_gets_a_separate_warning() =>
        Assert.Equal(2, Warnings(new ConfigInputs { Flags = [new("foo.bar", "1"), new("foo.baz", "2")] }).Count);

    [Theory]
    // Variables that Kubernetes sets for services whose names begin with "kafka".
    [InlineData("KAFKA_SERVICE_HOST", "10.0.0.1", false)]
    [InlineData("KAFKA_PORT", "tcp://10.0.0.1:9092", false)]
    [InlineData("KAFKA_PORT_9092_TCP_ADDR", "10.0.0.1", false)]
    [InlineData("KAFKA_UI_SERVICE_HOST", "10.0.0.1", false)]
    [InlineData("KAFKA_UI_SERVICE_PORT", "8080", false)]
    [InlineData("KAFKA_UI_SERVICE_PORT_HTTP", "8080", false)]
    [InlineData("KAFKA_UI_PORT", "tcp://10.0.0.1:8080", false)]
    [InlineData("KAFKA_UI_PORT_8080_TCP", "tcp://10.0.0.1:8080", false)]
    [InlineData("KAFKA_UI_PORT_8080_TCP_PROTO", "tcp", false)]
    [InlineData("KAFKA_LISTENERS_SERVICE_HOST", "10.0.0.1", false)]
    // Variables for Java and for the Apache, Confluent and Bitnami images.
    [InlineData("KAFKA_HOME", "/opt/kafka", false)]
    [InlineData("KAFKA_HEAP_OPTS", "-Xmx1G", false)]
    [InlineData("KAFKA_JVM_PERFORMANCE_OPTS", "-server", false)]
    [InlineData("KAFKA_LOG4J_ROOT_LOGLEVEL", "WARN", false)]
    [InlineData("KAFKA_SSL_KEYSTORE_FILENAME", "a.jks", false)]
    [InlineData("KAFKA_SSL_KEY_CREDENTIALS", "creds", true)]
    [InlineData("KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE", "false", true)]
    [InlineData("KAFKA_TLS_CLIENT_AUTH", "required", true)]
    [InlineData("KAFKA_CLIENT_USERS", "user", true)]
    [InlineData("KAFKA_ENABLE_KRAFT", "yes", true)]
    // Variables for clients on the same host, and for the Compose file itself.
    [InlineData("KAFKA_BOOTSTRAP_SERVERS", "localhost:9092", true)]
    [InlineData("KAFKA_BROKERS", "localhost:9092", true)]
    [InlineData("KAFKA_BROKER", "localhost:9092", true)]
    [InlineData("KAFKA_TOPIC", "orders", true)]
    [InlineData("KAFKA_TOPICS", "orders", true)]
    [InlineData("KAFKA_USER", "me", true)]
    [InlineData("KAFKA_PASSWORD", "s3cret", true)]
    [InlineData("KAFKA_SASL_JAAS_CONFIG", "a required;", false)]
    [InlineData("KAFKA_SASL_MECHANISM", "PLAIN", true)]
    [InlineData("KAFKA_SASL_ENABLED", "false", true)]
    [InlineData("KAFKA_SASL_USERNAME", "me", true)]
    [InlineData("KAFKA_SECURITY_PROTOCOL", "SASL_SSL", true)]
    [InlineData("KAFKA_MAX_REQUEST_SIZE", "50000000", true)]
    [InlineData("KAFKA_CREATE_TOPICS", "a:1:1", true)]
    [InlineData("KAFKA_PATH", "/opt/kafka", true)]
    [InlineData("KAFKA_", "x", false)]
    public void Unrelated_variables_never_fail_startup(string variable, string value, bool expectsWarning)
    {
        foreach (var isStrict in new[] { false, true })
        {
            var warnings = Warnings(new ConfigInputs { Environment = [new(variable, value)], IsStrict = isStrict });
            Assert.Equal(expectsWarning, warnings.Count == 1);
            Assert.All(warnings, warning => Assert.Contains(variable, warning));
            Assert.All(warnings, warning => Assert.DoesNotContain("s3cret", warning));
        }
    }

    [Fact]
    public void Unknown_variables_share_a_warning_and_misspelled_ones_get_their_own()
    {
        var warnings = Warnings(
            new ConfigInputs { Environment = [new("KAFKA_Z", "1"), new("KAFKA_NUM_PARTITONS", "1"), new("KAFKA_A", "1")] }
        );
        Assert.Equal(
            [
                "environment variable KAFKA_NUM_PARTITONS: unknown key 'num.partitons' has no effect; did you mean 'num.partitions'?",
                "these environment variables match no configuration key and have no effect: KAFKA_A, KAFKA_Z",
            ],
            warnings
        );
    }

    [Fact]
    public void Underscores_in_variables_map_to_dots_underscores_and_hyphens() =>
        Assert.Equal("a.b_c-d", KafkaEnvironment.GetKey("KAFKA_A_B__C___D", ""));

    [Fact]
    public void Bitnami_prefix_is_accepted_with_a_warning()
    {
        var warnings = new List<string>();
        foreach (var isFirst in new[] { true, false })
        {
            KeyValuePair<string, string>[] both = [new("KAFKA_CFG_NUM_PARTITIONS", "2"), new("KAFKA_NUM_PARTITIONS", "3")];
            var environment = (isFirst ? both : both.Reverse()).Append(new("KAFKA_CFG_MESSAGE_MAX_BYTES", "2000"));
            var config = ConfigLoader.Load(new ConfigInputs { Environment = environment }, warnings.Add);
            Assert.Equal((3, 2000), (config.Logs.Partitions, config.TopicDefaults.Log.MaxMessageBytes));
        }

        Assert.EndsWith("the standard prefix is KAFKA_: KAFKA_CFG_MESSAGE_MAX_BYTES, KAFKA_CFG_NUM_PARTITIONS", warnings[0]);
    }

    [Theory]
    [InlineData("CLUSTER_ID", " MkU3OEVBNTcwNTJENDM2Qk ", "MkU3OEVBNTcwNTJENDM2Qk")]
    [InlineData("CLUSTER_ID", "", null)]
    [InlineData("KAFKA_KRAFT_CLUSTER_ID", "abc", "abc")]
    [InlineData("KAFKA_CLUSTER_ID", "not an id", null)]
    public void New_cluster_id_is_read_from_image_variables(string variable, string value, string? id) =>
        Assert.Equal(id, ConfigLoader.Load(new ConfigInputs { Environment = [new(variable, value)] }).NewClusterId);

    [Fact]
    public void Invalid_cluster_id_is_rejected() =>
        Assert.Contains(
            "'a b' is not a valid cluster ID",
            Assert.Throws<StartupException>(() => ConfigLoader.Load(new ConfigInputs { Environment = [new("CLUSTER_ID", "a b")] })).Message
        );

    private static List<string> Warnings(ConfigInputs inputs)
    {
        var warnings = new List<string>();
        ConfigLoader.Load(inputs, warnings.Add);
        return warnings;
    }

    private string Write(string text)
    {
        var file = _folder.At("server.properties");
        File.WriteAllText(file, text);
        return file;
    }
}

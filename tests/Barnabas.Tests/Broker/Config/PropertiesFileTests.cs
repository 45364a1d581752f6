using System.Text;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Tests.Broker.Config;

/// <summary>
/// Tests realistic properties files: from distributions and images, in various encodings, and files that are not configurations at all.
/// </summary>
public sealed class PropertiesFileTests : IDisposable
{
    private const string Single = """
        process.roles=broker,controller
        node.id=1
        listeners=PLAINTEXT://:9092,CONTROLLER://:9093
        controller.listener.names=CONTROLLER
        controller.quorum.voters=1@localhost:9093
        log.dirs=/var/lib/kafka/data

        """;

    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    // From an image that writes SASL keys even for plaintext brokers, along with client settings.
    [InlineData(
        Single
            + "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256\nsasl.mechanism.inter.broker.protocol=\nmax.request.size=1048576\n"
            + "max.partition.fetch.bytes=1048576",
        "max.request.size",
        "max.partition.fetch.bytes"
    )]
    // From a distribution with plugins.
    [InlineData(
        Single
            + "metric.reporters=com.example.Reporter\nexample.reporter.bootstrap.servers=localhost:9092\n"
            + "example.license.topic.replication.factor=1\nexample.balancer.enable=false",
        "example.reporter.bootstrap.servers",
        "example.license.topic.replication.factor",
        "example.balancer.enable"
    )]
    // From a Kubernetes operator that declares its providers in every file.
    [InlineData(
        Single
            + "config.providers=e,f,d\nconfig.providers.e.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
            + "config.providers.e.param.allowlist.pattern=.*\n"
            + "config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
            + "config.providers.f.param.allowed.paths=/opt\n"
            + "config.providers.d.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider\n"
            + "sasl.enabled.mechanisms=\nbroker.rack=${e:PATH}"
    )]
    // From a ZooKeeper-era package.
    [InlineData(
        "broker.id=0\nlisteners=PLAINTEXT://localhost:9092\nlog.dirs=/var/lib/kafka\nzookeeper.connect=localhost:2181\n"
            + "zookeeper.connection.timeout.ms=18000\ninter.broker.protocol.version=2.8",
        "zookeeper.connect",
        "zookeeper.connection.timeout.ms",
        "inter.broker.protocol.version"
    )]
    public void Real_file_loads_with_warnings_for_unknown_keys(string text, params string[] unknownKeys)
    {
        File.WriteAllText(_file, text);
        var warnings = new List<string>();
        ConfigLoader.Load(new ConfigInputs { File = _file }, warnings.Add);
        Assert.Equal(unknownKeys.Length, warnings.Count);
        Assert.All(unknownKeys, key => Assert.Single(warnings, warning => warning.Contains($"'{key}'")));
        Assert.All(warnings, warning => Assert.DoesNotContain("did you mean", warning));
    }

    [Fact]
    public void Compose_variables_configure_a_broker()
    {
        var warnings = new List<string>();
        var config = ConfigLoader.Load(
            new ConfigInputs
            {
                Environment =
                [
                    new("KAFKA_NODE_ID", "1"),
                    new("KAFKA_PROCESS_ROLES", "broker,controller"),
                    new("KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"),
                    new("KAFKA_LISTENERS", "INSIDE://:19092,CONTROLLER://:29093,OUTSIDE://:9092"),
                    new("CLUSTER_ID", "4L6g3nShT-eMCtK--X86sw"),
                    new("KAFKA_ADVERTISED_LISTENERS", "OUTSIDE://localhost:9092,INSIDE://broker:19092\n"),
                    new("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT"),
                    new("KAFKA_INTER_BROKER_LISTENER_NAME", "INSIDE"),
                    new("KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR", "1"),
                    new("KAFKA_LOG_DIRS", "/tmp/kraft-combined-logs"),
                    new("KAFKA_HEAP_OPTS", "-Xmx1G"),
                    new("PATH", "/bin"),
                ],
            },
            warnings.Add
        );
        Assert.Empty(warnings);
        Assert.Equal(["broker:19092", "localhost:9092"], config.Listeners.Where(l => !l.IsController).Select(l => l.Advertised.ToString()));
    }

    [Theory]
    [InlineData("utf-16", "is in UTF-16; save it as UTF-8 and start again")]
    [InlineData("utf-16BE", "is in UTF-16; save it as UTF-8 and start again")]
    [InlineData("utf-8", null)]
    [InlineData("iso-8859-1", null)]
    public void Unsupported_encoding_is_reported(string encoding, string? expected)
    {
        foreach (var hasBom in new[] { true, false })
        {
            byte[] bytes =
            [
                .. hasBom ? Encoding.GetEncoding(encoding).GetPreamble() : [],
                .. Encoding.GetEncoding(encoding).GetBytes(Single),
            ];
            File.WriteAllBytes(_file, bytes);
            Assert.Equal(expected is null ? null : $"{_file} {expected}", LoadError());
        }
    }

    [Theory]
    [InlineData("\u007fELF\u0002\u0001\0\0\0\0\0\0", "is a binary file; specify a text file with lines like log.dirs=/data")]
    [InlineData("{\"a\": 1}", "is not a broker properties file: it contains no known key")]
    [InlineData("services:\n  kafka:\n    image: apache/kafka\n", "is not a broker properties file: it contains no known key")]
    [InlineData("# Kafka\nA text about it.\n", "is not a broker properties file: it contains no known key")]
    [InlineData("KAFKA_LOG_DIRS=/a\n", "is not a broker properties file: it contains no known key")]
    [InlineData("# only a comment\n", null)]
    public void File_that_is_not_a_properties_file_is_reported(string text, string? expected)
    {
        File.WriteAllText(_file, text, Encoding.Latin1);
        Assert.Equal(expected is null, LoadError() is null);
        Assert.StartsWith($"{_file} {expected}", LoadError() ?? $"{_file} ");
    }

    private string? LoadError()
    {
        try
        {
            ConfigLoader.Load(new ConfigInputs { File = _file });
            return null;
        }
        catch (StartupException error)
        {
            return error.Message;
        }
    }
}

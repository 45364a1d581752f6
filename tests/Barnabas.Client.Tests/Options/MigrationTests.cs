using System.Security.Cryptography.X509Certificates;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;
using Microsoft.Extensions.Logging.Abstractions;
using Kafka = Confluent.Kafka;

namespace Barnabas.Client.Tests.Options;

/// <summary>Tests what the settings of a service that used Confluent's client do in real clients.</summary>
[Collection(BrokersCollection.Name)]
public sealed class MigrationTests(BrokersFixture brokers)
{
    private const string MovingKeys = "keys may move";

    private string Servers => $"127.0.0.1:{brokers.Port(BrokerKind.Barnabas)}";

    [Fact]
    public async Task Confluents_object_without_a_partitioner_warns_once_with_the_setting_that_keeps_the_keys()
    {
        var (topic, warnings) = (brokers.NewTopic(BrokerKind.Barnabas, 12), new List<string>());
        var config = new DerivedConfig { BootstrapServers = Servers };
        var options = ProducerOptions.FromProperties(config);
        options.OnWarning = warnings.Add;
        using var theirs = new Kafka.ProducerBuilder<string, string>(config).Build();
        var expected = await PlaceAsync(async key => (await theirs.ProduceAsync(topic, new() { Key = key })).Partition.Value);

        Assert.NotEqual(expected, await PlaceWithAsync(options));
        await PlaceWithAsync(options);
        Assert.Contains("set partitioner=consistent_random", Assert.Single(warnings));
        options.Set("partitioner", "consistent_random");
        Assert.Equal(expected, await PlaceWithAsync(options));

        async Task<int[]> PlaceWithAsync(ProducerOptions chosen)
        {
            await using var producer = new Producer<string, string>(chosen);
            return await PlaceAsync(async key => (await producer.SendAsync(topic, key, "")).Partition);
        }

        static Task<int[]> PlaceAsync(Func<string, Task<int>> send) =>
            Task.WhenAll(Enumerable.Range(0, 50).Select(key => send($"{key}"))).WaitAsync(Polling.Limit);
    }

    [Theory]
    [InlineData(true, "message.timeout.ms=9")]
    [InlineData(true, "sasl.mechanisms=PLAIN")]
    [InlineData(true, "Producer:MessageSendMaxRetries=9")]
    [InlineData(true, "SaslUsername=me")]
    [InlineData(true, "EnablePartitionEof=true")]
    [InlineData(true, "max.in.flight=3", "partitioner=", "partitioner.ignore.keys=false")]
    [InlineData(false, "message.timeout.ms=9", "Partitioner=Murmur2Random")]
    [InlineData(false, "message.timeout.ms=9", "Producer:KeyHash=Murmur2")]
    [InlineData(false, "linger.ms=9", "max.in.flight.requests.per.connection=3", "compression.type=lz4", "SecurityProtocol=Plaintext")]
    [InlineData(false, "MaxInFlight=3", "CompressionLevel=3", "LingerMs=9")]
    [InlineData(false, "sasl.username=me", "sasl.password=x", "ssl.ca.location=authority.pem")]
    public void Only_settings_that_show_librdkafka_and_name_no_partitioner_warn(bool warns, params string[] settings) =>
        Assert.Equal(
            warns,
            GetWarnings(Bind(settings).CreateProducerOptions(NullLogger.Instance)).Exists(text => text.Contains(MovingKeys))
        );

    [Fact]
    public void Key_in_code_shows_librdkafka_and_a_custom_partitioner_can_leave_keys_to_the_default()
    {
        KeyValuePair<string, string>[] settings = [new("metadata.broker.list", Servers)];
        Assert.Contains(MovingKeys, Assert.Single(GetWarnings(ProducerOptions.FromProperties(settings))));
        var options = ProducerOptions.FromProperties(settings);
        options.CustomPartitioner = (_, _, _) => null;
        Assert.Contains(MovingKeys, Assert.Single(GetWarnings(options)));
        Assert.Empty(GetWarnings(ConsumerOptions.FromProperties(settings)));
    }

    [Fact]
    public async Task Empty_IDs_select_neither_transactions_nor_static_membership()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas, 2);
        await using var producer = new Producer<string, string>(new() { BootstrapServers = Servers, TransactionalId = "" });
        await producer.SendAsync(topic, "k", "v");
        var config = new Kafka.ConsumerConfig
        {
            BootstrapServers = Servers,
            GroupId = topic,
            GroupInstanceId = "",
            GroupRemoteAssignor = "",
            ClientRack = "",
            GroupProtocol = Kafka.GroupProtocol.Consumer,
            AutoOffsetReset = Kafka.AutoOffsetReset.Earliest,
        };
        await using var first = new Reader(new Consumer<string, string>(ConsumerOptions.FromProperties(config)));
        await using var second = new Reader(new Consumer<string, string>(ConsumerOptions.FromProperties(config)));
        first.Consumer.Subscribe(topic);
        second.Consumer.Subscribe(topic);
        Polling.Until(() => first.Consumer.Assignment.Count == 1 && second.Consumer.Assignment.Count == 1);
    }

    [Fact]
    public void Empty_protocol_is_rejected_only_if_credentials_would_be_sent_without_TLS()
    {
        string[] settings = ["SecurityProtocol=", "SaslMechanism=Plain", "SaslUsername=me", "SaslPassword=x"];
        Assert.Contains("SecurityProtocol is empty", Assert.Throws<ArgumentException>(() => Validate(settings)).Message);
        Validate(settings[..1]);
        Validate([.. settings, "Consumer:SecurityProtocol=SaslPlaintext"]);

        void Validate(string[] all) => GetWarnings(Bind(all).CreateConsumerOptions(NullLogger.Instance));
    }

    [Fact]
    public void Empty_host_name_algorithm_disables_verification_only_as_the_Java_key()
    {
        Assert.True(Bind("SslEndpointIdentificationAlgorithm=").CreateConsumerOptions(NullLogger.Instance).Security.VerifyHostName);
        Assert.False(Bind("ssl.endpoint.identification.algorithm=").CreateConsumerOptions(NullLogger.Instance).Security.VerifyHostName);
    }

    [Theory]
    [InlineData("enable.partition.eof=true", "has no effect in this client: set ConsumerOptions.OnPartitionEnd")]
    [InlineData("Consumer:LingerMs=5", "linger.ms has no effect on this type of client")]
    [InlineData("LingerMss=5", "unknown")]
    [InlineData("GroupId=", "GroupId (group.id) is empty")]
    public void Consumer_warns_about_a_setting_that_it_cannot_use(string setting, string warning) =>
        Assert.Contains(warning, Assert.Single(GetWarnings(Bind(setting).CreateConsumerOptions(NullLogger.Instance))));

    [Fact]
    public void Properties_of_other_clients_in_the_common_section_cause_no_warning()
    {
        var settings = Bind("BatchBytes=9", "OffsetReset=Earliest", "EnableAutoRenew=false", "linger.ms=5");
        Assert.Empty(GetWarnings(settings.CreateProducerOptions(NullLogger.Instance)));
        Assert.Empty(GetWarnings(settings.CreateConsumerOptions(NullLogger.Instance)));
        Assert.Empty(GetWarnings(settings.CreateShareConsumerOptions(NullLogger.Instance)));
    }

    [Fact]
    public void Defaults_of_librdkafka_keep_their_meaning()
    {
        var settings = ProducerOptions
            .FromProperties(new Kafka.ProducerConfig { MaxInFlight = 1_000_000, CompressionLevel = -1 })
            .ToSettings();
        Assert.Equal(
            (5, true, new ProducerOptions().CompressionLevel),
            (settings.MaxInFlight, settings.IsIdempotent, settings.CompressionLevel)
        );
    }

    [Fact]
    public async Task CA_location_can_be_a_directory_or_the_systems_trust_store()
    {
        using var folder = new TempFolder();
        var secure = brokers.Secure(BrokerKind.Barnabas);
        Assert.Contains("has no PEM certificate", (await Assert.ThrowsAsync<ArgumentException>(() => SendAsync(folder.Path))).Message);
        File.Copy(secure.CaFile, folder.At("ours.crt"));
        await File.WriteAllTextAsync(folder.At("other.pem"), new TestCertificateAuthority("other").IssueKeystore());
        await File.WriteAllBytesAsync(folder.At("readme"), [0xff, 0]);
        await SendAsync(folder.Path);

        // In a directory that was prepared for OpenSSL, only the hashed names count.
        File.Move(folder.At("other.pem"), folder.At("0123abcd.0"));
        foreach (var untrusting in (string[])[folder.Path, "probe", ""])
        {
            Assert.Contains(
                "not signed by a trusted CA",
                (await Assert.ThrowsAsync<BarnabasException>(() => SendAsync(untrusting))).Message
            );
        }

        async Task SendAsync(string location)
        {
            var config = new Kafka.ProducerConfig
            {
                BootstrapServers = $"127.0.0.1:{secure.TlsPort}",
                SecurityProtocol = Kafka.SecurityProtocol.SaslSsl,
                SaslMechanism = Kafka.SaslMechanism.Plain,
                SaslUsername = SecureListeners.User,
                SaslPassword = SecureListeners.Password,
                SslCaLocation = location,
                SslCertificateLocation = "",
                SslKeyLocation = "",
                Partitioner = Kafka.Partitioner.Murmur2Random,
            };
            await using var producer = new Producer<string, string>(ProducerOptions.FromProperties(config));
            await producer.SendAsync(brokers.NewTopic(BrokerKind.Barnabas), "k", "v");
        }
    }

    [Fact]
    public async Task Registry_section_with_Confluents_names_authenticates_with_a_password_and_a_certificate()
    {
        using var folder = new TempFolder();
        var authority = new TestCertificateAuthority();
        using var registry = new WebServer(_ => (200, """{"schema":"\"string\""}"""), authority.Issue());
        await File.WriteAllTextAsync(folder.At("ca.pem"), authority.Pem);
        var keystore = authority.Issue(new() { Subject = "CN=billing" }).Export(X509ContentType.Pkcs12, "pw");
        await File.WriteAllBytesAsync(folder.At("client.p12"), keystore);

        await Assert.ThrowsAsync<SchemaRegistryException>(() => FindAsync("EnableSslCertificateVerification=true"));
        await FindAsync("EnableSslCertificateVerification=false");
        await FindAsync($"SslCaLocation={folder.At("ca.pem")}", $"SslKeystoreLocation={folder.At("client.p12")}", "SslKeystorePassword=pw");

        var request = registry.Requests.Last();
        Assert.Equal(
            ($"Basic {Convert.ToBase64String("me:a:b"u8)}", "CN=billing"),
            (request.Headers["Authorization"], request.ClientCertificate)
        );

        async Task FindAsync(params string[] tls)
        {
            string[] settings = [$"Url={registry.Url}", "BasicAuthCredentialsSource=UserInfo", "BasicAuthUserInfo=me:a:b", .. tls];
            using var client = new SchemaRegistryClient(
                Bind([.. settings.Select(each => $"SchemaRegistry:{each}")]).CreateSchemaRegistryOptions()
            );
            await client.FindSchemaAsync(1);
        }
    }

    [Theory]
    [InlineData("basic.auth.user.info", "s3cret", "USER:PASSWORD")]
    [InlineData("bearer.auth.tokn", "s3cret", "unknown")]
    [InlineData("schema.registry.bearer.auth.client.secret", "s3cret", "has no token")]
    [InlineData("schema.registry.bearer.auth.credentials.source", "CUSTOM", "has no token")]
    [InlineData("schema.registry.bearer.auth.logical.cluster", "a\nb", "printable")]
    public void Incomplete_registry_credentials_are_rejected(string key, string value, string advice)
    {
        KeyValuePair<string, string>[] settings = [new("schema.registry.url", "http://127.0.0.1:1"), new(key, value)];
        var error = Assert.Throws<ArgumentException>(() => new SchemaRegistryClient(SchemaRegistryOptions.FromProperties(settings)));
        Assert.Contains(advice, error.Message);
        Assert.DoesNotContain("s3cret", error.Message);
    }

    private static List<string> GetWarnings(ClientOptions options)
    {
        List<string> warnings = [];
        options.OnWarning = warnings.Add;
        options.ToConnectionSettings();
        return warnings;
    }

    private HostedClientSettings Bind(params string[] settings) =>
        new(
            settings
                .Append($"BootstrapServers={Servers}")
                .Select(line => line.Split('=', 2))
                .Select(pair => KeyValuePair.Create(pair[0], (string?)pair[1]))
        );

    private sealed class DerivedConfig : Kafka.ProducerConfig;
}

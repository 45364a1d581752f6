using Barnabas.Base.Text;
using Barnabas.Client.Partitioners;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Tests.Options;

/// <summary>Tests settings that use the keys of other clients, and their validation.</summary>
public sealed class OptionsTests
{
    [Fact]
    public void Java_and_librdkafka_keys_produce_the_same_settings()
    {
        var java = CreateOptions(
            ("bootstrap.servers", "a:1,b:2"),
            ("linger.ms", "20"),
            ("batch.size", "1000"),
            ("compression.type", "zstd"),
            ("delivery.timeout.ms", "5000"),
            ("max.in.flight.requests.per.connection", "3"),
            ("key.serializer", "org.apache…StringSerializer")
        );
        var librdkafka = CreateOptions(
            ("metadata.broker.list", "a:1,b:2"),
            ("queue.buffering.max.ms", "20"),
            ("batch.size", "1000"),
            ("compression.codec", "zstd"),
            ("message.timeout.ms", "5000"),
            ("max.in.flight", "3"),
            ("statistics.interval.ms", "0")
        );
        Assert.Equal(java.ToSettings(), librdkafka.ToSettings());
        Assert.Equal(java.ToConnectionSettings().Bootstrap, librdkafka.ToConnectionSettings().Bootstrap);
        Assert.Equal((20, 1000, CompressionType.Zstd, 5000L, 3), Seen(java.ToSettings()));
        Assert.Empty(java.UnknownKeys.Concat(librdkafka.UnknownKeys));

        static (double, int, CompressionType, long, int) Seen(Client.Producing.ProducerSettings settings) =>
            (settings.LingerMs, settings.BatchBytes, settings.Compression, settings.DeliveryTimeoutMs, settings.MaxInFlight);
    }

    [Theory]
    [InlineData("consistent_random", KeyHash.Crc32)]
    [InlineData("murmur2_random", KeyHash.Murmur2)]
    public void Partitioner_accepts_librdkafka_names(string name, KeyHash hash) =>
        Assert.Equal(hash, CreateOptions(("partitioner", name)).ToSettings().KeyHash);

    [Fact]
    public void Unknown_key_is_reported_once_with_a_suggestion()
    {
        var warnings = new List<string>();
        var options = CreateOptions(("bootstrap.servers", "localhost"), ("linger.sm", "5"), ("colour", "red"));
        options.OnWarning = warnings.Add;
        options.ToConnectionSettings();
        Assert.Equal(
            ["the setting linger.sm is unknown: do you mean linger.ms?", "the setting colour is unknown and has no effect"],
            warnings
        );
    }

    [Theory]
    [InlineData("ssl.ca.locaton", "x")]
    [InlineData("security.protocoll", "SSL")]
    [InlineData("enable.idempotense", "true")]
    [InlineData("ssl.crl.location", "revoked.pem")]
    [InlineData("ssl.provider", "BCJSSE")]
    [InlineData("ssl.protocol", "TLSv1.1")]
    [InlineData("ssl.enabled.protocols", "TLSv1,TLSv1.1")]
    [InlineData("ssl.cipher.suites", "HIGH:!aNULL")]
    [InlineData("enable.gapless.guarantee", "true")]
    public void Unsupported_security_or_delivery_setting_is_rejected(string key, string value) =>
        Assert.Contains(key, Assert.Throws<ArgumentException>(() => CreateOptions((key, value))).Message, StringComparison.Ordinal);

    /// <summary>Otherwise, a warning for each unknown line would reveal the key.</summary>
    [Fact]
    public void Private_key_file_is_rejected_as_a_settings_file()
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, "Bag Attributes\n-----BEGIN PRIVATE KEY-----\ns3cret\n-----END PRIVATE KEY-----\n");
            var options = new ProducerOptions();
            Assert.Contains(
                "is a key or a certificate",
                Assert.Throws<ArgumentException>(() => options.SetFile(file)).Message,
                StringComparison.Ordinal
            );
            Assert.Empty(options.UnknownKeys);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Theory]
    [InlineData("linger.ms", "soon", "linger.ms: 'soon' is not a number from 0 to 900000")]
    [InlineData("acks", "2", "acks: '2' is not one of all, -1, 1, 0")]
    [InlineData("request.timeout.ms", "0", "request.timeout.ms: '0' is not a whole number from 1 to 2147483647")]
    public void Invalid_value_is_rejected_with_the_valid_values(string key, string value, string message) =>
        Assert.Equal(message, Assert.Throws<ArgumentException>(() => CreateOptions((key, value))).Message);

    [Fact]
    public void Acks_other_than_all_disables_idempotence_as_in_Java()
    {
        Assert.False(CreateOptions(("acks", "1")).ToSettings().IsIdempotent);
        Assert.Contains(
            "enable.idempotence",
            Assert.Throws<ArgumentException>(() => CreateOptions(("acks", "1"), ("enable.idempotence", "true")).ToSettings()).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Idempotence_follows_acks_and_retries_unless_it_is_set()
    {
        Assert.False(
            new ProducerOptions { Acks = Acks.Leader }
                .ToSettings()
                .IsIdempotent
        );
        Assert.False(CreateOptions(("retries", "0")).ToSettings().IsIdempotent);
        Assert.True(CreateOptions(("acks", "1"), ("acks", "all")).ToSettings().IsIdempotent);
        Assert.Throws<ArgumentException>(() => CreateOptions(("enable.idempotence", "true"), ("acks", "1")).ToSettings());
        Assert.Throws<ArgumentException>(() => CreateOptions(("enable.idempotence", "true"), ("retries", "0")).ToSettings());
        Assert.Throws<ArgumentException>(() => CreateOptions(("transactional.id", "t"), ("retries", "0")).ToSettings());
    }

    [Fact]
    public void Values_that_Kafka_accepts_are_accepted_and_only_those_without_effect_are_reported()
    {
        var warnings = new List<string>();
        var options = CreateOptions(
            ("bootstrap.servers", "localhost"),
            ("client.id", "billing \t"),
            ("security.protocol", "PLAINTEXT "),
            ("sasl.mechanism", "GSSAPI"),
            ("sasl.kerberos.service.name", "kafka"),
            ("sasl.jaas.config", "com.sun.security.auth.module.Krb5LoginModule required;"),
            ("ssl.protocol", "TLSv1.3"),
            ("ssl.enabled.protocols", "TLSv1.2, TLSv1.1,TLSv1"),
            ("ssl.keymanager.algorithm", "SunX509"),
            ("ssl.trustmanager.algorithm", "PKIX"),
            ("ssl.provider", ""),
            ("ssl.cipher.suites", ""),
            ("interceptor.classes", ""),
            ("partitioner.class", ""),
            ("max.block.ms", "9223372036854775807"),
            ("metadata.max.age.ms", "0"),
            ("client.dns.lookup", "use_all_dns_ips"),
            ("value.serializer", "org.apache.kafka.common.serialization.StringSerializer"),
            ("compression.type", "zstd"),
            ("compression.zstd.level", "7"),
            ("compression.gzip.level", "9"),
            ("send.buffer.bytes", "65536")
        );
        options.OnWarning = warnings.Add;

        var connections = options.ToConnectionSettings();

        Assert.Equal(("billing", null, 7), (connections.ClientId, connections.Sasl, options.ToSettings().CompressionLevel));
        Assert.Equal(["the setting send.buffer.bytes has no effect in this client"], warnings);
    }

    [Theory]
    [InlineData("sasl.mechanism", "GSSAPI")]
    [InlineData("sasl.client.callback.handler.class", "software.amazon.msk.auth.iam.IAMClientCallbackHandler")]
    [InlineData("sasl.jaas.config", "com.sun.security.auth.module.Krb5LoginModule required;")]
    public void Unsupported_SASL_setting_fails_only_when_SASL_is_used(string key, string value)
    {
        var options = CreateOptions(
            ("bootstrap.servers", "a"),
            ("sasl.mechanism", "PLAIN"),
            (key, value),
            ("security.protocol", "PLAINTEXT")
        );
        Assert.Null(options.ToConnectionSettings().Sasl);

        options.Set("security.protocol", "SASL_PLAINTEXT");

        Assert.StartsWith(key, Assert.Throws<ArgumentException>(options.ToConnectionSettings).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Durations_set_their_millisecond_forms()
    {
        var options = new ProducerOptions
        {
            RequestTimeout = TimeSpan.FromSeconds(2),
            Linger = TimeSpan.FromMicroseconds(500),
            DeliveryTimeout = Timeout.InfiniteTimeSpan,
            MaxBlockTime = TimeSpan.MaxValue,
            RetryBackoff = TimeSpan.Zero,
        };

        Assert.Equal(
            (2000, 0.5, int.MaxValue, int.MaxValue, 0),
            (options.RequestTimeoutMs, options.LingerMs, options.DeliveryTimeoutMs, options.MaxBlockMs, options.RetryBackoffMs)
        );
        Assert.Equal(TimeSpan.FromSeconds(3), new AdminOptions { CallTimeoutMs = 3000 }.CallTimeout);
        Assert.Equal("RequestTimeout", Assert.Throws<ArgumentOutOfRangeException>(() => options.RequestTimeout = TimeSpan.Zero).ParamName);
    }

    [Fact]
    public void Properties_file_is_parsed_as_in_Java()
    {
        const string text = """
            # a comment
            ! another
              linger.ms = 5
            client.id:me\u0041
            bootstrap.servers=a:1,\
                b:2
            ssl.key.password a\=b\\c
            empty=
            """;
        Assert.Equal(
            [
                new("linger.ms", "5"),
                new("client.id", "meA"),
                new("bootstrap.servers", "a:1,b:2"),
                new("ssl.key.password", "a=b\\c"),
                new("empty", ""),
            ],
            JavaProperties.Read(text).Select(entry => KeyValuePair.Create(entry.Key, entry.Value))
        );
    }

    [Fact]
    public void Username_and_password_are_read_from_sasl_jaas_config()
    {
        var options = CreateOptions(
            ("security.protocol", "SASL_SSL"),
            ("sasl.mechanism", "SCRAM-SHA-512"),
            (
                "sasl.jaas.config",
                """org.apache.kafka.common.security.scram.ScramLoginModule required username="me" password="a \"b\"; c";"""
            )
        );
        Assert.Equal(
            (true, SaslMechanism.ScramSha512, "me", """a "b"; c"""),
            (options.Security.UseTls, options.Security.Sasl, options.Security.Username, options.Security.Password)
        );
        Assert.NotNull(options.Security.ToSasl());
    }

    [Fact]
    public void SASL_without_a_mechanism_is_rejected() =>
        Assert.Throws<ArgumentException>(() =>
            CreateOptions(("bootstrap.servers", "a"), ("security.protocol", "SASL_SSL")).ToConnectionSettings()
        );

    [Theory]
    [InlineData("")]
    [InlineData("a:0")]
    [InlineData("a:1,b:x")]
    public void Invalid_bootstrap_servers_are_rejected(string servers) =>
        Assert.Contains(
            "BootstrapServers",
            Assert.Throws<ArgumentException>(() => CreateOptions(("bootstrap.servers", servers)).ToConnectionSettings()).Message,
            StringComparison.Ordinal
        );

    private static ProducerOptions CreateOptions(params (string Key, string Value)[] settings) =>
        ProducerOptions.FromProperties(settings.Select(setting => new KeyValuePair<string, string>(setting.Key, setting.Value)));
}

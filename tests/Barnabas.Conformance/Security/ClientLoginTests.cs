using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Barnabas.Conformance.Support;
using Barnabas.Shared;
using Confluent.Kafka;

namespace Barnabas.Conformance.Security;

/// <summary>
/// The clients that people have, by every way into a broker that each of them knows: a record goes there and back, and a wrong password is refused. A client goes
/// all ways at once.
/// </summary>
public sealed class ClientLoginTests(WaysIn ways) : IClassFixture<WaysIn>
{
    [BrokerFact(Apis = [Api.CreateTopics])]
    public void Confluent_Kafka() => GoAll(ways.All("confluent"), way =>
    {
        var settings = Settings(way, way.Password);
        using (var producer = new ProducerBuilder<Null, string>(new ProducerConfig(settings) { MessageTimeoutMs = 30_000 }).Build())
        {
            producer.ProduceAsync(way.Topic, new Message<Null, string> { Value = way.Name }).GetAwaiter().GetResult();
        }

        using var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig(settings) { GroupId = way.Topic }).Build();
        consumer.Assign(new TopicPartitionOffset(way.Topic, 0, Offset.Beginning));
        Assert.Equal(way.Name, consumer.Consume(Patiently.Limit)?.Message.Value);
        consumer.Close();
        if (way.Password is not null)
        {
            var faults = new ConcurrentQueue<ErrorCode>();
            using var stranger = new AdminClientBuilder(new AdminClientConfig(Settings(way, "wrong")))
                .SetErrorHandler((_, error) => faults.Enqueue(error.Code)).SetLogHandler((_, _) => { }).Build();
            Patiently.Until(() => faults.Contains(ErrorCode.Local_Authentication));
        }
    });

    /// <summary>SCRAM has escapes for the first two, and takes the last as UTF-8.</summary>
    [ProgramFact]
    public void A_name_may_have_a_comma_an_equals_sign_and_accents()
    {
        const string Name = "cn=Zoë,o=2Café";
        ways.AddUser(Name);
        GoAll([.. ways.All("names").Where(way => way is { Mechanism: ['S', ..], Authority: null })], way =>
        {
            using var admin = new AdminClientBuilder(new AdminClientConfig(Settings(way with { User = Name }, way.Password))).Build();
            Assert.Single(admin.GetMetadata(Patiently.Limit).Brokers);
        });
    }

    /// <summary>It does not say whether it is refused, or nobody answers.</summary>
    [BrokerFact(Need.Kcat, Apis = [Api.CreateTopics])]
    public void Kcat_on_an_older_librdkafka() => GoAll(ways.All("kcat"), way =>
    {
        string[] options = ["-q", .. Settings(way, way.Password).SelectMany(setting => (string[])["-X", $"{setting.Key}={setting.Value}"])];
        Command.Run("kcat", ["-P", "-t", way.Topic, .. options], Encoding.UTF8.GetBytes(way.Name)).Succeeded();
        Assert.Equal($"{way.Name}\n", Command.Run("kcat", ["-C", "-t", way.Topic, "-o", "beginning", "-e", .. options]).Succeeded().Text);
    });

    [BrokerFact(Need.Node, Apis = [Api.CreateTopics])]
    public void Kafkajs() => Run("node", "node/logins.mjs", "kafkajs");

    [BrokerFact(Need.KafkaPython, Apis = [Api.CreateTopics])]
    public void Kafka_python() => Run("/usr/bin/python3", "python/logins.py", "python");

    private static void GoAll(IReadOnlyList<WayIn> all, Action<WayIn> go)
    {
        var problems = all.AsParallel().WithDegreeOfParallelism(all.Count).Select(way => (way.Name, Problem: Record.Exception(() => go(way)))).ToList();
        Assert.All(problems, each => Assert.True(each.Problem is null, $"{each.Name}: {each.Problem}"));
    }

    /// <summary>As librdkafka has them.</summary>
    private static Dictionary<string, string> Settings(WayIn way, string? password)
    {
        var settings = new Dictionary<string, string>
        {
            ["bootstrap.servers"] = way.Bootstrap,
            ["security.protocol"] = (way.Mechanism is null ? "" : "sasl_") + (way.Authority is null ? "plaintext" : "ssl"),
        };
        void Set(string key, string? value)
        {
            if (value is not null)
            {
                settings[key] = value;
            }
        }

        Set("ssl.ca.location", way.Authority);
        Set("ssl.certificate.location", way.Certificate);
        Set("ssl.key.location", way.Certificate);
        Set("sasl.mechanism", way.Mechanism);
        Set("sasl.username", way.User);
        Set("sasl.password", password);
        Set("enable.sasl.oauthbearer.unsecure.jwt", way.Token is null ? null : "true");
        Set("sasl.oauthbearer.config", way.Token is null ? null : "principal=dave");
        return settings;
    }

    private void Run(string interpreter, string script, string client)
    {
        var table = JsonSerializer.Serialize(ways.All(client), WaysIn.Json);
        Command.Run(interpreter, [Checkout.At($"tests/Barnabas.Conformance/clients/{script}"), table]).Succeeded();
    }
}

/// <summary>One way into a broker. What it does not take is null. Immutable.</summary>
internal sealed record WayIn(
    string Name, string Topic, string Bootstrap, string? Mechanism, string? User, string? Password, string? Token, string? Authority, string? Certificate);

/// <summary>A broker with all ways in: each mechanism in plain text and over TLS, and certificates.</summary>
public sealed class WaysIn : IDisposable
{
    internal static readonly JsonSerializerOptions Json = new() { PropertyNamingPolicy = JsonNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull };

    private const string ScramUser = "carol";
    private readonly TemporaryFolder folder = new();
    private readonly BrokerProcess broker;
    private readonly int saslPort = Ports.Take(), certificatePort = Ports.Take();

    public WaysIn()
    {
        var authority = new TestAuthority();
        File.WriteAllText(folder.At("authority.pem"), authority.Pem);
        File.WriteAllText(folder.At("broker.pem"), authority.Store(new TestCertificate { Subject = "CN=broker" }));
        File.WriteAllText(folder.At("client.pem"), authority.Store(new TestCertificate { Subject = "CN=client" }));
        var settings = SaslSettings.Broker();
        foreach (var (key, value) in settings.Where(setting => setting.Key.StartsWith("listener.name.plaintext.", StringComparison.Ordinal)).ToList())
        {
            settings[key.Replace(".plaintext.", ".sasl_ssl.", StringComparison.Ordinal)] = value;
        }

        broker = BrokerProcess.Start(new Dictionary<string, string>(settings)
        {
            ["listeners"] = $"SASL_SSL://127.0.0.1:{saslPort},SSL://127.0.0.1:{certificatePort}",
            ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL",
            ["ssl.keystore.type"] = "PEM", ["ssl.keystore.location"] = folder.At("broker.pem"),
            ["ssl.truststore.type"] = "PEM", ["ssl.truststore.location"] = folder.At("authority.pem"),
            ["listener.name.ssl.ssl.client.auth"] = "required",
        });
        AddUser(ScramUser);
    }

    public void Dispose()
    {
        broker.Dispose();
        folder.Dispose();
    }

    /// <summary>Lets somebody in by SCRAM, with the password that all have.</summary>
    internal void AddUser(string name) => Command.Run(Checkout.Program,
        ["user", "add", name, "--brokers", broker.Bootstrap, "--command-config", SaslSettings.Write(folder, "admin", SaslSettings.Client("PLAIN"))],
        Encoding.UTF8.GetBytes(SaslSettings.Password + "\n")).Succeeded();

    /// <summary>All of them, with topics of one client's own.</summary>
    internal IReadOnlyList<WayIn> All(string client)
    {
        var (authority, certificate) = (folder.At("authority.pem"), folder.At("client.pem"));
        var ways = new List<WayIn> { new("a certificate", $"{client}-certificate", $"127.0.0.1:{certificatePort}", null, null, null, null, authority, certificate) };
        foreach (var mechanism in (string[])["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"])
        {
            var isToken = mechanism == "OAUTHBEARER";
            var plain = new WayIn(
                mechanism, $"{client}-{mechanism}", broker.Bootstrap, mechanism, isToken ? null : mechanism == "PLAIN" ? SaslSettings.User : ScramUser,
                isToken ? null : SaslSettings.Password, isToken ? Token() : null, null, null);
            ways.AddRange([plain, plain with { Name = $"{mechanism} over TLS", Topic = $"{plain.Topic}-tls", Bootstrap = $"127.0.0.1:{saslPort}", Authority = authority }]);
        }

        return ways;
    }

    // Without a signature, which this broker takes.
    private static string Token()
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        return $"{Encode("""{"alg":"none"}""")}.{Encode($$"""{"sub":"dave","iat":{{now}},"exp":{{now + 600}}}""")}.";

        static string Encode(string text) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(text));
    }
}

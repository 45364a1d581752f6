using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Barnabas.Conformance.Support;
using Barnabas.Shared;
using Confluent.Kafka;
using Own = Barnabas.Client;

namespace Barnabas.Conformance.Security;

/// <summary>
/// Tests popular clients with every authentication method that they support: a record is produced and consumed, and a wrong password is
/// rejected. Each client runs its methods concurrently. With short sessions, it produces until it has reauthenticated on an open
/// connection.
/// </summary>
public sealed class ClientLoginTests(WaysIn ways) : IClassFixture<WaysIn>
{
    [BrokerFact(Apis = [Api.CreateTopics])]
    public Task Barnabas_Client() => Task.WhenAll(ways.All("own").Select(async way =>
    {
        await Send(way.Password);
        await using var consumer = new Own.Consumer<string?, string>(Own.ConsumerOptions.FromProperties(
            new Dictionary<string, string>(OwnSettings(way, way.Password)) { ["group.id"] = way.Topic, ["auto.offset.reset"] = "earliest" }));
        consumer.Subscribe(way.Topic);
        Assert.Equal(way.Name, (await consumer.ReadAsync().FirstAsync().AsTask().WaitAsync(Patiently.Limit)).Value);
        if (way.Password is not null)
        {
            Assert.Equal(Base.ErrorCode.SaslAuthenticationFailed, (await Assert.ThrowsAsync<Own.BarnabasException>(() => Send("wrong"))).Error);
        }

        async Task Send(string? password)
        {
            await using var producer = new Own.Producer<string?, string>(Own.ProducerOptions.FromProperties(OwnSettings(way, password)));
            await producer.SendAsync(way.Topic, null, way.Name);
        }
    }));

    [ProgramFact]
    public void Barnabas_command_line() => GoAll(ways.All("program"), way =>
    {
        Run(way.Password, ["produce", way.Topic], $"{way.Name}\n").Succeeded();
        Assert.Equal($"{way.Name}\n", Run(way.Password, ["consume", way.Topic, "--from", "start", "-n", "1"]).Succeeded().Text);
        if (way.Password is not null)
        {
            Assert.Contains("Authentication failed", Run("wrong", ["topic", "list"]).Errors);
        }

        CommandResult Run(string? password, string[] words, string input = "")
        {
            var file = SaslSettings.Write(ways.Folder, way.Topic, [.. OwnSettings(way, password).Select(setting => $"{setting.Key}={SaslSettings.Escape(setting.Value)}")]);
            return Command.Run(Checkout.Program, [.. words, "--brokers", way.Bootstrap, "--command-config", file], Encoding.UTF8.GetBytes(input));
        }
    });

    [BrokerFact(Need.Peer, Apis = [Api.CreateTopics])]
    public void Java() => Run(
        [.. ways.All("java"), .. ways.Brief("java")], "java/Logins.java", "java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
        ApacheKafka.LogOption, "-cp", ApacheKafka.ClassPath);

    [BrokerFact(Apis = [Api.CreateTopics])]
    public void Confluent_Kafka() => GoAll([.. ways.All("confluent"), .. ways.Brief("confluent")], way =>
    {
        var settings = Settings(way, way.Password);
        if (way.IsBrief)
        {
            WriteUntilLoggedInAgain(way);
        }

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

    /// <summary>SCRAM escapes commas and equals signs, and encodes accents as UTF-8.</summary>
    [ProgramFact]
    public void User_name_may_contain_a_comma_an_equals_sign_and_accents()
    {
        const string Name = "cn=Zoë,o=2Café";
        ways.AddUser(Name);
        GoAll([.. ways.All("names").Where(way => way is { Mechanism: ['S', ..], Authority: null })], way =>
        {
            using var admin = new AdminClientBuilder(new AdminClientConfig(Settings(way with { User = Name }, way.Password))).Build();
            Assert.Single(admin.GetMetadata(Patiently.Limit).Brokers);
        });
    }

    /// <summary>A wrong password is not tested, because kcat does not distinguish it from an unreachable broker.</summary>
    [BrokerFact(Need.Kcat, Apis = [Api.CreateTopics])]
    public void Kcat_on_an_older_librdkafka() => GoAll(ways.All("kcat"), way =>
    {
        string[] options = ["-q", .. Settings(way, way.Password).SelectMany(setting => (string[])["-X", $"{setting.Key}={setting.Value}"])];
        Command.Run("kcat", ["-P", "-t", way.Topic, .. options], Encoding.UTF8.GetBytes(way.Name)).Succeeded();
        Assert.Equal($"{way.Name}\n", Command.Run("kcat", ["-C", "-t", way.Topic, "-o", "beginning", "-e", .. options]).Succeeded().Text);
    });

    [BrokerFact(Need.Node, Apis = [Api.CreateTopics])]
    public void Kafkajs() => Run([.. ways.All("kafkajs"), .. ways.Brief("kafkajs")], "node/logins.mjs", "node");

    [BrokerFact(Need.KafkaPython, Apis = [Api.CreateTopics])]
    public void Kafka_python() => Run(ways.All("python"), "python/logins.py", "/usr/bin/python3");

    private static void GoAll(IReadOnlyList<WayIn> all, Action<WayIn> go)
    {
        var problems = all.AsParallel().WithDegreeOfParallelism(all.Count).Select(way => (way.Name, Problem: Record.Exception(() => go(way)))).ToList();
        Assert.All(problems, each => Assert.True(each.Problem is null, $"{each.Name}: {each.Problem}"));
    }

    /// <summary>
    /// Produces until librdkafka's statistics show two more handshakes on one connection, which proves that the first reauthentication
    /// succeeded.
    /// </summary>
    private static void WriteUntilLoggedInAgain(WayIn way)
    {
        var (first, again) = (new Dictionary<(string, int), int>(), new TaskCompletionSource());
        var config = new ProducerConfig(Settings(way, way.Password)) { LingerMs = 100, StatisticsIntervalMs = 200 };
        using var producer = new ProducerBuilder<Null, string>(config).SetStatisticsHandler((_, text) =>
        {
            using var statistics = JsonDocument.Parse(text);
            foreach (var broker in statistics.RootElement.GetProperty("brokers").EnumerateObject().Where(broker => broker.Value.GetProperty("state").ValueEquals("UP")))
            {
                var connection = (broker.Name, broker.Value.GetProperty("connects").GetInt32());
                var logins = broker.Value.GetProperty("req").GetProperty("SaslHandshake").GetInt32();
                if (!first.TryAdd(connection, logins) && logins >= first[connection] + 2)
                {
                    again.TrySetResult();
                }
            }
        }).Build();
        Patiently.Until(() =>
        {
            producer.ProduceAsync(way.Topic, new Message<Null, string> { Value = way.Name }).GetAwaiter().GetResult();
            return again.Task.IsCompleted;
        });
    }

    private static void Run(IReadOnlyList<WayIn> all, string script, string interpreter, params string[] options) =>
        Command.Run(interpreter, [.. options, Checkout.At($"tests/Barnabas.Conformance/clients/{script}"), JsonSerializer.Serialize(all, WaysIn.Json)]).Succeeded();

    /// <summary>Returns the settings with librdkafka's keys.</summary>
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

    /// <summary>Returns the settings for Barnabas's client, which reads its token from a file.</summary>
    private Dictionary<string, string> OwnSettings(WayIn way, string? password)
    {
        var settings = Settings(way with { Token = null }, password);
        if (way.Token is not null)
        {
            var file = SaslSettings.Write(ways.Folder, $"{way.Topic}.token", way.Token);
            settings["sasl.oauthbearer.token.endpoint.url"] = new Uri(file).AbsoluteUri;
        }

        return settings;
    }
}

/// <summary>One way to authenticate to a broker. The settings that it does not use are null. Immutable.</summary>
internal sealed record WayIn(
    string Name, string Topic, string Bootstrap, string? Mechanism, string? User, string? Password, string? Token, string? Authority, string? Certificate,
    bool IsBrief = false);

/// <summary>
/// A broker with every authentication method: each SASL mechanism in plaintext, over TLS and with short sessions, and mTLS.
/// </summary>
public sealed class WaysIn : IDisposable
{
    internal static readonly JsonSerializerOptions Json = new() { PropertyNamingPolicy = JsonNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull };

    private const string ScramUser = "carol";
    private readonly TemporaryFolder folder = new();
    private readonly BrokerProcess broker;
    private readonly int saslPort = Ports.Take(), briefPort = Ports.Take(), certificatePort = Ports.Take();

    public WaysIn()
    {
        var authority = new TestAuthority();
        File.WriteAllText(folder.At("authority.pem"), authority.Pem);
        File.WriteAllText(folder.At("broker.pem"), authority.Store(new TestCertificate { Subject = "CN=broker" }));
        File.WriteAllText(folder.At("client.pem"), authority.Store(new TestCertificate { Subject = "CN=client" }));
        var settings = SaslSettings.Cluster();
        foreach (var (key, value) in settings.Where(setting => setting.Key.StartsWith("listener.name.plaintext.", StringComparison.Ordinal)).ToList())
        {
            settings[key.Replace(".plaintext.", ".sasl_ssl.", StringComparison.Ordinal)] = value;
            settings[key.Replace(".plaintext.", ".brief.", StringComparison.Ordinal)] = value;
        }

        broker = BrokerProcess.Start(new Dictionary<string, string>(settings)
        {
            ["listeners"] = $"SASL_SSL://127.0.0.1:{saslPort},BRIEF://127.0.0.1:{briefPort},SSL://127.0.0.1:{certificatePort}",
            ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_SSL,SASL_SSL:SASL_SSL,BRIEF:SASL_SSL,SSL:SSL",
            ["ssl.keystore.type"] = "PEM", ["ssl.keystore.location"] = folder.At("broker.pem"),
            ["ssl.truststore.type"] = "PEM", ["ssl.truststore.location"] = folder.At("authority.pem"),
            ["listener.name.ssl.ssl.client.auth"] = "required", ["listener.name.brief.connections.max.reauth.ms"] = "2000",
        });
        AddUser(ScramUser);
    }

    internal TemporaryFolder Folder => folder;

    public void Dispose()
    {
        broker.Dispose();
        folder.Dispose();
    }

    /// <summary>Creates a SCRAM user with the common test password.</summary>
    internal void AddUser(string name) => Command.Run(Checkout.Program,
        ["user", "add", name, "--brokers", broker.Bootstrap, "--command-config", SaslSettings.Write(folder, "admin", SaslSettings.Client("PLAIN"))],
        Encoding.UTF8.GetBytes(SaslSettings.Password + "\n")).Succeeded();

    /// <summary>Returns all authentication methods, with topics that are unique to one client.</summary>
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

    /// <summary>Returns each SASL mechanism on the listener with short sessions.</summary>
    internal IEnumerable<WayIn> Brief(string client) => All($"{client}-brief").Where(way => way is { Mechanism: not null, Authority: not null })
        .Select(way => way with { Name = $"{way.Name} in brief sessions", Bootstrap = $"127.0.0.1:{briefPort}", IsBrief = true });

    // Returns an unsigned token, which this broker accepts.
    private static string Token()
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        return $"{Encode("""{"alg":"none"}""")}.{Encode($$"""{"sub":"dave","iat":{{now}},"exp":{{now + 600}}}""")}.";

        static string Encode(string text) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(text));
    }
}

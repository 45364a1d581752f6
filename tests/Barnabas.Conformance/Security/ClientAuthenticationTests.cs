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
public sealed class ClientAuthenticationTests(AuthenticationFixture cases) : IClassFixture<AuthenticationFixture>
{
    [BrokerFact]
    public Task Barnabas_Client() =>
        Task.WhenAll(
            cases
                .All("own")
                .Select(async testCase =>
                {
                    await Send(testCase.Password);
                    await using var consumer = new Own.Consumer<string?, string>(
                        Own.ConsumerOptions.FromProperties(
                            new Dictionary<string, string>(BarnabasSettings(testCase, testCase.Password))
                            {
                                ["group.id"] = testCase.Topic,
                                ["auto.offset.reset"] = "earliest",
                            }
                        )
                    );
                    consumer.Subscribe(testCase.Topic);
                    Assert.Equal(testCase.Name, (await consumer.ReadAsync().FirstAsync().AsTask().WaitAsync(Polling.Limit)).Value);
                    if (testCase.Password is not null)
                    {
                        Assert.Equal(
                            Base.ErrorCode.SaslAuthenticationFailed,
                            (await Assert.ThrowsAsync<Own.BarnabasException>(() => Send("wrong"))).Error
                        );
                    }

                    async Task Send(string? password)
                    {
                        await using var producer = new Own.Producer<string?, string>(
                            Own.ProducerOptions.FromProperties(BarnabasSettings(testCase, password))
                        );
                        await producer.SendAsync(testCase.Topic, null, testCase.Name);
                    }
                })
        );

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Barnabas_command_line() => RunAll(cases.All("program"), testCase =>
        {
            Run(testCase.Password, ["produce", testCase.Topic, "-X", "max.block.ms=120000"], $"{testCase.Name}\n").Succeeded();
            Assert.Equal(
                $"{testCase.Name}\n",
                Run(testCase.Password, ["consume", testCase.Topic, "--from", "start", "-n", "1"]).Succeeded().Text
            );
            if (testCase.Password is not null)
            {
                Assert.Contains("Authentication failed", Run("wrong", ["topic", "list"]).Errors);
            }

            CommandResult Run(string? password, string[] words, string input = "")
            {
                var file = SaslSettings.Write(
                    cases.Folder,
                    testCase.Topic,
                    [.. BarnabasSettings(testCase, password).Select(setting => $"{setting.Key}={SaslSettings.Escape(setting.Value)}")]
                );
                return Command.Run(
                    Checkout.Program,
                    [.. words, "--brokers", testCase.Bootstrap, "--command-config", file],
                    Encoding.UTF8.GetBytes(input)
                );
            }
        });

    [BrokerFact(Need.Kafka)]
    public void Java() =>
        Run(
            [.. cases.All("java"), .. cases.Brief("java")],
            "java/Logins.java",
            "java",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            ApacheKafka.LogOption,
            "-cp",
            ApacheKafka.ClassPath
        );

    [BrokerFact]
    public void Confluent_Kafka() => RunAll([.. cases.All("confluent"), .. cases.Brief("confluent")], testCase =>
        {
            var settings = Settings(testCase, testCase.Password);
            if (testCase.IsBrief)
            {
                ProduceUntilReauthenticated(testCase);
            }

            using (var producer = new ProducerBuilder<Null, string>(new ProducerConfig(settings) { MessageTimeoutMs = 30_000 }).Build())
            {
                producer.ProduceAsync(testCase.Topic, new Message<Null, string> { Value = testCase.Name }).GetAwaiter().GetResult();
            }

            using var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig(settings) { GroupId = testCase.Topic }).Build();
            consumer.Assign(new TopicPartitionOffset(testCase.Topic, 0, Offset.Beginning));
            Assert.Equal(testCase.Name, consumer.Consume(Polling.Limit)?.Message.Value);
            consumer.Close();
            if (testCase.Password is not null)
            {
                var errors = new ConcurrentQueue<ErrorCode>();
                using var wrongPasswordClient = new AdminClientBuilder(new AdminClientConfig(Settings(testCase, "wrong")))
                    .SetErrorHandler((_, error) => errors.Enqueue(error.Code))
                    .SetLogHandler((_, _) => { })
                    .Build();
                Polling.Until(() => errors.Contains(ErrorCode.Local_Authentication));
            }
        });

    /// <summary>SCRAM escapes commas and equals signs, and encodes accents as UTF-8.</summary>
    [ProgramFact]
    public void User_name_may_contain_a_comma_an_equals_sign_and_accents()
    {
        const string Name = "cn=Zoë,o=2Café";
        cases.AddUser(Name);
        RunAll([.. cases.All("names").Where(testCase => testCase is { Mechanism: ['S', ..], Authority: null })], testCase =>
        {
            using var admin = new AdminClientBuilder(
                new AdminClientConfig(Settings(testCase with { User = Name }, testCase.Password))
            ).Build();
            Assert.Single(admin.GetMetadata(Polling.Limit).Brokers);
        });
    }

    /// <summary>A wrong password is not tested, because kcat does not distinguish it from an unreachable broker.</summary>
    [BrokerFact(Need.Kcat)]
    public void Kcat_on_an_older_librdkafka() => RunAll(cases.All("kcat"), testCase =>
        {
            string[] options =
            [
                "-q",
                .. Settings(testCase, testCase.Password).SelectMany(setting => (string[])["-X", $"{setting.Key}={setting.Value}"]),
            ];
            Command.Run("kcat", ["-P", "-t", testCase.Topic, .. options], Encoding.UTF8.GetBytes(testCase.Name)).Succeeded();
            Assert.Equal(
                $"{testCase.Name}\n",
                Command.Run("kcat", ["-C", "-t", testCase.Topic, "-o", "beginning", "-e", .. options]).Succeeded().Text
            );
        });

    [BrokerFact(Need.Node)]
    public void Kafkajs() => Run([.. cases.All("kafkajs"), .. cases.Brief("kafkajs")], "node/logins.mjs", "node");

    [BrokerFact(Need.KafkaPython)]
    public void Kafka_python() => Run(cases.All("python"), "python/logins.py", "/usr/bin/python3");

    private static void RunAll(IReadOnlyList<AuthenticationCase> all, Action<AuthenticationCase> run)
    {
        var problems = all.AsParallel()
            .WithDegreeOfParallelism(all.Count)
            .Select(testCase => (testCase.Name, Problem: Record.Exception(() => run(testCase))))
            .ToList();
        Assert.All(problems, result => Assert.True(result.Problem is null, $"{result.Name}: {result.Problem}"));
    }

    /// <summary>
    /// Produces until librdkafka's statistics show two more handshakes on one connection, which proves that the first reauthentication
    /// succeeded.
    /// </summary>
    private static void ProduceUntilReauthenticated(AuthenticationCase testCase)
    {
        var (first, reauthenticated) = (new Dictionary<(string, int), int>(), new TaskCompletionSource());
        var config = new ProducerConfig(Settings(testCase, testCase.Password)) { LingerMs = 100, StatisticsIntervalMs = 200 };
        using var producer = new ProducerBuilder<Null, string>(config)
            .SetStatisticsHandler(
                (_, text) =>
                {
                    using var statistics = JsonDocument.Parse(text);
                    foreach (
                        var broker in statistics
                            .RootElement.GetProperty("brokers")
                            .EnumerateObject()
                            .Where(broker => broker.Value.GetProperty("state").ValueEquals("UP"))
                    )
                    {
                        var connection = (broker.Name, broker.Value.GetProperty("connects").GetInt32());
                        var handshakes = broker.Value.GetProperty("req").GetProperty("SaslHandshake").GetInt32();
                        if (!first.TryAdd(connection, handshakes) && handshakes >= first[connection] + 2)
                        {
                            reauthenticated.TrySetResult();
                        }
                    }
                }
            )
            .Build();
        Polling.Until(() =>
        {
            producer.ProduceAsync(testCase.Topic, new Message<Null, string> { Value = testCase.Name }).GetAwaiter().GetResult();
            return reauthenticated.Task.IsCompleted;
        });
    }

    private static void Run(IReadOnlyList<AuthenticationCase> all, string script, string interpreter, params string[] options) =>
        Command
            .Run(
                interpreter,
                [
                    .. options,
                    Checkout.At($"tests/Barnabas.Conformance/clients/{script}"),
                    JsonSerializer.Serialize(all, AuthenticationFixture.Json),
                ]
            )
            .Succeeded();

    /// <summary>Returns the settings with librdkafka's keys.</summary>
    private static Dictionary<string, string> Settings(AuthenticationCase testCase, string? password)
    {
        var settings = new Dictionary<string, string>
        {
            ["bootstrap.servers"] = testCase.Bootstrap,
            ["security.protocol"] = (testCase.Mechanism is null ? "" : "sasl_") + (testCase.Authority is null ? "plaintext" : "ssl"),
        };
        void Set(string key, string? value)
        {
            if (value is not null)
            {
                settings[key] = value;
            }
        }

        Set("ssl.ca.location", testCase.Authority);
        Set("ssl.certificate.location", testCase.Certificate);
        Set("ssl.key.location", testCase.Certificate);
        Set("sasl.mechanism", testCase.Mechanism);
        Set("sasl.username", testCase.User);
        Set("sasl.password", password);
        Set("enable.sasl.oauthbearer.unsecure.jwt", testCase.Token is null ? null : "true");
        Set("sasl.oauthbearer.config", testCase.Token is null ? null : "principal=dave");
        return settings;
    }

    /// <summary>Returns the settings for Barnabas's client, which reads its token from a file.</summary>
    private Dictionary<string, string> BarnabasSettings(AuthenticationCase testCase, string? password)
    {
        var settings = Settings(testCase with { Token = null }, password);
        if (testCase.Token is not null)
        {
            var file = SaslSettings.Write(cases.Folder, $"{testCase.Topic}.token", testCase.Token);
            settings["sasl.oauthbearer.token.endpoint.url"] = new Uri(file).AbsoluteUri;
        }

        return settings;
    }
}

/// <summary>One way to authenticate to a broker. The settings that it does not use are null. Immutable.</summary>
internal sealed record AuthenticationCase(
    string Name,
    string Topic,
    string Bootstrap,
    string? Mechanism,
    string? User,
    string? Password,
    string? Token,
    string? Authority,
    string? Certificate,
    bool IsBrief = false
);

/// <summary>
/// A broker with every authentication method: each SASL mechanism in plaintext, over TLS and with short sessions, and mTLS.
/// </summary>
public sealed class AuthenticationFixture : IDisposable
{
    internal static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    };

    private const string ScramUser = "carol";
    private readonly TempFolder folder = new();
    private readonly BrokerProcess broker;
    private readonly int saslPort = Ports.Take(),
        shortSessionPort = Ports.Take(),
        certificatePort = Ports.Take();

    public AuthenticationFixture()
    {
        var authority = new TestCertificateAuthority();
        File.WriteAllText(folder.At("authority.pem"), authority.Pem);
        File.WriteAllText(folder.At("broker.pem"), authority.IssueKeystore(new TestCertificateOptions { Subject = "CN=broker" }));
        File.WriteAllText(folder.At("client.pem"), authority.IssueKeystore(new TestCertificateOptions { Subject = "CN=client" }));
        var settings = SaslSettings.Cluster();
        foreach (
            var (key, value) in settings
                .Where(setting => setting.Key.StartsWith("listener.name.plaintext.", StringComparison.Ordinal))
                .ToList()
        )
        {
            settings[key.Replace(".plaintext.", ".sasl_ssl.", StringComparison.Ordinal)] = value;
            settings[key.Replace(".plaintext.", ".brief.", StringComparison.Ordinal)] = value;
        }

        broker = BrokerProcess.Start(
            new Dictionary<string, string>(settings)
            {
                ["listeners"] = $"SASL_SSL://127.0.0.1:{saslPort},BRIEF://127.0.0.1:{shortSessionPort},SSL://127.0.0.1:{certificatePort}",
                ["listener.security.protocol.map"] =
                    "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_SSL,SASL_SSL:SASL_SSL,BRIEF:SASL_SSL,SSL:SSL",
                ["ssl.keystore.type"] = "PEM",
                ["ssl.keystore.location"] = folder.At("broker.pem"),
                ["ssl.truststore.type"] = "PEM",
                ["ssl.truststore.location"] = folder.At("authority.pem"),
                ["listener.name.ssl.ssl.client.auth"] = "required",
                ["listener.name.brief.connections.max.reauth.ms"] = "2000",
            }
        );
        AddUser(ScramUser);
    }

    internal TempFolder Folder => folder;

    public void Dispose()
    {
        broker.Dispose();
        folder.Dispose();
    }

    /// <summary>Creates a SCRAM user with the common test password.</summary>
    internal void AddUser(string name) =>
        Command
            .Run(
                Checkout.Program,
                [
                    "user",
                    "add",
                    name,
                    "--brokers",
                    broker.Bootstrap,
                    "--command-config",
                    SaslSettings.Write(folder, "admin", SaslSettings.Client("PLAIN")),
                ],
                Encoding.UTF8.GetBytes(SaslSettings.Password + "\n")
            )
            .Succeeded();

    /// <summary>Returns all authentication methods, with topics that are unique to one client.</summary>
    internal IReadOnlyList<AuthenticationCase> All(string client)
    {
        var (authority, certificate) = (folder.At("authority.pem"), folder.At("client.pem"));
        var cases = new List<AuthenticationCase>
        {
            new("a certificate", $"{client}-certificate", $"127.0.0.1:{certificatePort}", null, null, null, null, authority, certificate),
        };
        foreach (var mechanism in (string[])["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"])
        {
            var isToken = mechanism == "OAUTHBEARER";
            var plain = new AuthenticationCase(
                mechanism,
                $"{client}-{mechanism}",
                broker.Bootstrap,
                mechanism,
                isToken ? null
                    : mechanism == "PLAIN" ? SaslSettings.User
                    : ScramUser,
                isToken ? null : SaslSettings.Password,
                isToken ? Token() : null,
                null,
                null
            );
            cases.AddRange([
                plain,
                plain with
                {
                    Name = $"{mechanism} over TLS",
                    Topic = $"{plain.Topic}-tls",
                    Bootstrap = $"127.0.0.1:{saslPort}",
                    Authority = authority,
                },
            ]);
        }

        return cases;
    }

    /// <summary>Returns each SASL mechanism on the listener with short sessions.</summary>
    internal IEnumerable<AuthenticationCase> Brief(string client) =>
        All($"{client}-brief")
            .Where(testCase => testCase is { Mechanism: not null, Authority: not null })
            .Select(testCase =>
                testCase with
                {
                    Name = $"{testCase.Name} in brief sessions",
                    Bootstrap = $"127.0.0.1:{shortSessionPort}",
                    IsBrief = true,
                }
            );

    // Returns an unsigned token, which this broker accepts.
    private static string Token()
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        return $"{Encode("""{"alg":"none"}""")}.{Encode($$"""{"sub":"dave","iat":{{now}},"exp":{{now + 600}}}""")}.";

        static string Encode(string text) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(text));
    }
}

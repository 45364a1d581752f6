using System.Text.Json;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>Runs the files and commands of the security and quota pages, except for the quickstart.</summary>
public sealed class SecurityPageTests : IDisposable
{
    private const string Certificates = """
        barnabas cert node localhost
        barnabas cert user Alice
        mkdir -p /etc/barnabas
        cp localhost.pem /etc/barnabas/broker.pem
        cp authority.pem /etc/barnabas/
        """;

    private const string Listeners = "listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093";

    /// <summary>Beside the listener of the nodes, one at which bob logs in.</summary>
    private const string WithBob = $"""
        {Listeners},SASL_PLAINTEXT://127.0.0.1:9094
        sasl.enabled.mechanisms=PLAIN
        listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_bob="…";
        """;

    private const string AsBob = "--brokers 127.0.0.1:9094 --command-config bob.properties";
    private readonly PageRunner _reader = new();

    public SecurityPageTests() =>
        _reader.Write("bob.properties", "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sasl.username=bob", "sasl.password=…");

    private static string Authorizer => Snippets.With("docs/secure/authorization.md", "authorizer.class.name=");

    public void Dispose() => _reader.Dispose();

    [ProgramFact(Need.PrivateNetwork)]
    [Trait("Category", "Slow")]
    public void A_listener_with_TLS_takes_a_certificate_of_which_rules_make_a_name()
    {
        const string Tls = "--brokers localhost:9093 -X security.protocol=SSL -X ssl.ca.location=authority.pem";
        _reader.Run(Certificates);
        Start(
            Snippets.With("docs/secure/tls.md", "ssl.client.auth=required"),
            Snippets.With("docs/secure/tls.md", "ssl.principal.mapping.rules="),
            Authorizer
        );
        _reader.Run("barnabas acl add alice all topic:greetings");
        _reader.AssertRoundTrip($"{Tls} -X ssl.keystore.location=Alice.pem");
        Assert.NotEqual(0, _reader.TryRun($"barnabas topic list {Tls}").ExitCode);
    }

    [BrokerFact(Need.Kcat, Need.Kafka)]
    public void Files_that_are_written_by_hand_log_in()
    {
        _reader.Run(Certificates);
        _reader.Write("password", "…");
        _reader.Write("admin.properties", Snippets.With("docs/secure/authentication.md", "sasl.username=admin"));
        _reader.Write("java.properties", Snippets.With("docs/secure/authentication.md", "ssl.truststore.type=PEM"));
        _reader.Start("barnabas start --user admin --password-file password --tls localhost.pem --listen localhost:9092");
        _reader.Brokers = _reader.Adapt("localhost:9092");
        _reader.AssertRoundTrip("--command-config admin.properties");
        Assert.Equal("hello\n", _reader.Run("kcat -F admin.properties -b localhost:9092 -C -t greetings -e"));
        using var tools = new KafkaTools();
        Assert.Equal(
            "greetings\n",
            tools.Run("topics", "--bootstrap-server", _reader.Brokers, "--command-config", _reader.At("java.properties"), "--list")
        );
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Nodes_log_in_at_each_other_with_passwords()
    {
        ChildProcess[] nodes =
        [
            .. Enumerable
                .Range(0, 2)
                .Select(i =>
                {
                    _reader.Write(
                        $"{i}.properties",
                        Snippets.With("docs/secure/authentication.md", "sasl.mechanism.controller.protocol=PLAIN"),
                        $"""
                        node.id={i + 1}
                        log.dirs=data-{i + 1}
                        listeners=PLAINTEXT://127.0.0.1:9{i}92,CONTROLLER://127.0.0.1:9{i}93,INSIDE://127.0.0.1:9{i}94
                        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,INSIDE:SASL_PLAINTEXT
                        inter.broker.listener.name=INSIDE
                        controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.1:9193
                        """
                    );
                    return _reader.Launch($"barnabas start {i}.properties --strict");
                }),
        ];
        PageRunner.WaitUntilReady(nodes);
        _reader.Run("echo … | barnabas user add node\nbarnabas topic create greetings --replicas 2 --config min.insync.replicas=2");
        _reader.AssertRoundTrip();
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Rules_are_added_and_removed_and_a_denial_is_audited()
    {
        Start(WithBob, Authorizer, "barnabas.audit.file=audit.jsonl");
        var commands = Snippets.Commands(Snippets.With("docs/secure/authorization.md", "barnabas acl explain"));
        _reader.Run(string.Join('\n', commands[..^1]));
        Assert.StartsWith("denied", _reader.TryRun($"{commands[^1]} 2>&1").Text);
        var rules = _reader.Run("barnabas acl list").Split('\n', StringSplitOptions.RemoveEmptyEntries)[1..];
        Assert.Equal(4, rules.Length);

        var shown = JsonDocument.Parse(Snippets.With("docs/secure/audit-log.md", "\"outcome\"")).RootElement;
        _reader.Run("barnabas topic create orders");
        DenyBobsRecord();
        var written = Polling.Retry(
            () => File.ReadAllLines(_reader.At("audit.jsonl")).FirstOrDefault(line => line.EndsWith('}') && line.Contains("\"Produce\"")),
            line => line is null
        );
        Assert.Equal(Fields(shown), Fields(JsonDocument.Parse(written!).RootElement));

        static IEnumerable<string> Fields(JsonElement line) =>
            line.EnumerateObject().Select(field => field.Name is "time" or "host" ? field.Name : $"{field.Name}={field.Value}");

        // Who may not see a topic gets no further than asking for it.
        void DenyBobsRecord()
        {
            _reader.Run("barnabas acl remove bob all 'topic:*' --deny\nbarnabas acl add bob describe topic:orders");
            Assert.NotEqual(0, _reader.TryRun($"echo hello | barnabas produce orders {AsBob} -X enable.idempotence=false").ExitCode);
        }
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void In_the_shadow_nothing_is_denied_and_the_log_says_what_would_be()
    {
        var broker = Start(WithBob, Authorizer, Snippets.With("docs/secure/authorization.md", "barnabas.authorizer.shadow"));
        _reader.AssertRoundTrip(AsBob);
        Polling.Until(() => broker.Output.Contains("User:bob", StringComparison.Ordinal));
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Who_may_not_see_what_a_topic_needs_is_not_told_whether_a_node_can_be_stopped()
    {
        const string Query = "KAFKA_BOOTSTRAP_SERVERS= barnabas cluster can-stop 1 --command-config bob.properties";
        Start(WithBob, Authorizer);
        File.AppendAllText(_reader.At("bob.properties"), _reader.Adapt("bootstrap.servers=SASL_PLAINTEXT://127.0.0.1:9094"));
        _reader.Run("barnabas topic create orders\nbarnabas acl add bob describe cluster\nbarnabas acl add bob describe topic:orders");
        var untold = Polling.Retry(() => _reader.TryRun(Query), outcome => outcome.Errors.Contains("within", StringComparison.Ordinal));
        Assert.Equal((2, true), (untold.ExitCode, untold.Errors.Contains("describe-configs", StringComparison.Ordinal)));
        _reader.Run("barnabas acl add bob describe-configs topic:orders");
        Assert.Contains("orders-0 would lose", Polling.Retry(() => _reader.TryRun(Query), outcome => outcome.ExitCode == 2).Text);
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Quotas_are_set_and_removed()
    {
        Start(Listeners);
        Assert.Contains("alice", _reader.Run(Snippets.With("docs/operate/quotas.md", "barnabas quota set")));
        var left = _reader.Run("barnabas quota list");
        Assert.DoesNotContain("alice", left);
        Assert.All(["reports", "producer_byte_rate", "connection_creation_rate"], word => Assert.Contains(word, left));
    }

    private ChildProcess Start(params string[] settings)
    {
        _reader.Write("server.properties", settings);
        return _reader.Start("barnabas start server.properties");
    }
}

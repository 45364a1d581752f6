using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;
using Confluent.Kafka;

namespace Barnabas.Conformance.Pages;

/// <summary>Runs the commands and configuration files with which the manual starts a single node.</summary>
public sealed partial class SingleNodePageTests : IDisposable
{
    private const string ListenOnDefaultPort = "--listen 9092";
    private readonly PageRunner _runner = new();

    public void Dispose() => _runner.Dispose();

    [ProgramFact]
    [Trait("Category", "Slow")]
    public async Task Health_and_metrics_are_served_over_HTTP()
    {
        _runner.Start($"{Snippets.With("docs/operate/monitoring.md", "barnabas.http.listen").TrimEnd()} {ListenOnDefaultPort}");
        _runner.AssertRoundTrip();
        using var http = new HttpClient { BaseAddress = new Uri(_runner.Adapt("http://127.0.0.1:9080")), Timeout = Polling.Limit };
        (await http.GetAsync(new Uri("/health/ready", UriKind.Relative))).EnsureSuccessStatusCode();
        Assert.Contains(
            "kafka_server_brokertopicmetrics_messagesin_total{topic=\"greetings\"} 1",
            await http.GetStringAsync(new Uri("/metrics", UriKind.Relative))
        );
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Example_configuration_starts_a_broker()
    {
        _runner.Write("server.properties", Snippets.With("docs/reference/configuration.md", "num.partitions=3"));
        _runner.Start("barnabas start server.properties");
        _runner.AssertRoundTrip();
        Assert.True(Directory.Exists(_runner.At("/var/lib/barnabas/greetings-2")));
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Config_providers_resolve_environment_variables_and_files()
    {
        _runner.Write("server.properties", Snippets.With("docs/reference/configuration.md", "config.providers="));
        _runner.Write("/etc/barnabas/place.properties", "rack=cellar");
        _runner.Variables["DATA_DIR"] = _runner.At("elsewhere");
        _runner.Start($"barnabas start server.properties {ListenOnDefaultPort}");
        Assert.Contains("cellar", _runner.Run("barnabas config get broker 1 broker.rack"));
        Assert.True(File.Exists(_runner.At("elsewhere/meta.properties")));
    }

    [ProgramFact(Need.PrivateNetwork)]
    [Trait("Category", "Slow")]
    public void Listener_with_SASL_may_accept_remote_connections()
    {
        _runner.Start(Snippets.With("docs/deploy/listeners.md", "--user admin"));
        _runner.AssertRoundTrip("--command-config admin.properties");
        Assert.NotEqual(0, _runner.TryRun("barnabas topic list").ExitCode);
    }

    [ProgramFact(Need.PrivateNetwork)]
    [Trait("Category", "Slow")]
    public void Unauthenticated_public_listener_requires_the_insecure_flag()
    {
        var command = Snippets.Commands(Snippets.With("docs/deploy/listeners.md", "start --insecure-allow-public")).Single();
        Assert.Contains("--insecure-allow-public", _runner.TryRun(command.Replace("--insecure-allow-public", "")).Errors);
        _runner.Start(command);
        _runner.AssertRoundTrip();
    }

    [BrokerFact(Need.Kcat, Need.PrivateNetwork)]
    public void Each_listener_advertises_its_own_address()
    {
        _runner.Write("server.properties", Snippets.With("docs/deploy/listeners.md", "advertised.listeners=INSIDE"));
        _runner.Start("barnabas start server.properties");
        AssertAdvertised(9092, 29092);
    }

    [BrokerFact(Need.Kcat, Need.PrivateNetwork)]
    public void Compose_environment_creates_a_listener_for_each_network()
    {
        StartWithContainerEnvironment(Snippets.With("docs/deploy/docker.md", "image: barnabas"));
        AssertAdvertised(9092, 29092);
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public async Task Librdkafka_accepts_the_workaround_for_hanging_transactions()
    {
        _runner.Start($"barnabas start {ListenOnDefaultPort}");
        var settings = Snippets
            .Commands(Snippets.With("docs/operate/troubleshooting.md", "metadata.recovery.strategy"))
            .Select(line => line.Split('='))
            .ToDictionary(line => line[0], line => line[1]);
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig(settings) { BootstrapServers = _runner.Brokers }).Build();
        Assert.Equal(PersistenceStatus.Persisted, (await producer.ProduceAsync("greetings", new() { Value = "hello" })).Status);
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Documented_command_adds_a_project_reference_to_a_clone()
    {
        using var runner = new PageRunner(linkExecutable: false);
        Directory.CreateSymbolicLink(runner.At("barnabas"), Checkout.Root);
        runner.Write(
            "orders/orders.csproj",
            """<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><TargetFramework>net11.0</TargetFramework></PropertyGroup></Project>"""
        );
        runner.Run(string.Join('\n', Snippets.Commands(Snippets.With("docs/develop/embedded-broker.md", "git clone URL")).Skip(1)));
        Assert.Contains("Barnabas.Broker.csproj", File.ReadAllText(runner.At("orders/orders.csproj")));
    }

    [BrokerFact(Need.Kafka, Need.LongRun), Trait("Category", "Slow")]
    public void Kafka_and_Barnabas_alternate_on_the_same_configuration_and_directory()
    {
        var commands = Snippets.Commands(Snippets.With("docs/deploy/migrate-from-kafka.md", "kafka-server-start.sh"));
        _runner.Write("server.properties", Snippets.With("docs/deploy/migrate-from-kafka.md", "process.roles="));
        var barnabas = _runner.Start(commands[0]);
        _runner.Run("echo one | barnabas produce turns");
        PageRunner.Stop(barnabas);

        var kafka = _runner.Launch(commands[1].Replace("kafka-server-start.sh", $"{ApacheKafka.Launcher} server"));
        Polling.Until(() => kafka.HasExited || kafka.Output.Contains("Kafka Server started", StringComparison.Ordinal));
        Assert.False(kafka.HasExited, kafka.Output + kafka.Errors);
        Assert.Equal("one\n", _runner.Run("echo two | barnabas produce turns\nbarnabas consume turns --group readers --from start -n 1"));
        kafka.Signal(ChildProcess.SigTerm);
        kafka.WaitForExit();

        _runner.Start(commands[0]);
        Assert.Equal("two\n", _runner.Run("barnabas consume turns --group readers --from start -n 1"));
    }

    [GeneratedRegex(@"(KAFKA_\w+)(?:: |, value: "")([^""\n]+)")]
    private static partial Regex Variable();

    private void StartWithContainerEnvironment(string yaml)
    {
        foreach (Match variable in Variable().Matches(yaml))
        {
            _runner.Variables[variable.Groups[1].Value] = _runner.Adapt(variable.Groups[2].Value);
        }

        // Without this variable, the broker would bind the default port.
        Assert.Contains("KAFKA_LISTENERS", _runner.Variables);
        Assert.DoesNotContain("KAFKA_", _runner.Start("barnabas start --insecure-allow-public").Output);
    }

    private void AssertAdvertised(params int[] ports) => Assert.All(ports, port =>
        {
            Assert.Contains(_runner.Adapt($"broker 1 at localhost:{port}"), _runner.Run($"kcat -b 127.0.0.1:{port} -L"));
            _runner.AssertRoundTrip($"--brokers 127.0.0.1:{port}");
        });
}

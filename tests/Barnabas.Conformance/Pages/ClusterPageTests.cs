using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>
/// Deploys the cluster of docs/deploy/cluster.md, and runs the procedures of docs/operate on it. Host N of the page becomes 127.0.0.N with
/// separate ports. The listeners still bind 0.0.0.0, so the nodes apply their checks for remote connections.
/// </summary>
[Trait("Category", "Slow")]
public sealed partial class ClusterPageTests : IDisposable
{
    private readonly PageRunner _runner = new();

    private string AsAdmin => $"--command-config {_runner.At("admin.properties")}";

    public void Dispose() => _runner.Dispose();

    [ProgramFact]
    public void Local_cluster_of_three_nodes_can_stop_one()
    {
        var program = _runner.Start($"{Snippets.With("docs/deploy/cluster.md", "--nodes 3").TrimEnd()} --listen 0");
        _runner.Brokers = JsonDocument.Parse(PageRunner.FindReadyLine(program)!).RootElement.GetProperty("clients")[0].GetString()!;
        _runner.AssertRoundTrip();
        var command = Snippets.With("docs/operate/brokers.md", "can-stop");
        Assert.Equal("yes\n", Polling.Retry(() => _runner.TryRun(command), result => result.ExitCode != 0).Text);
        PageRunner.Stop(program);
        Assert.Equal(3, Directory.GetDirectories(_runner.At("data"), "greetings-0", SearchOption.AllDirectories).Length);
    }

    [BrokerFact(Need.PrivateNetwork)]
    public void Operator_commands_rebalance_and_shrink_a_cluster_of_three_hosts()
    {
        var nodes = StartCluster(isStatic: false);
        CreateTopic("orders", "1,1,1");
        string Adapt(string command) => $"{MapHosts(command.Split('#')[0])} {AsAdmin} 2>&1";
        string Run(string block) =>
            string.Concat(
                Snippets
                    .Commands(block)
                    .Select(command => Polling.Retry(() => _runner.TryRun(Adapt(command)), result => result.ExitCode != 0).Succeeded().Text)
            );
        void WaitForVoters(string count) =>
            Polling.Until(() =>
                Run(Snippets.Under("docs/operate/controller-quorum.md", "Show the quorum")[0])
                    .Contains($"{count} voters available", StringComparison.Ordinal)
            );

        WaitForVoters("3 of 3");
        Assert.Contains("broker,controller", Run(Snippets.With("docs/operate/brokers.md", "cluster info")));
        Assert.Contains("cannot be lowered again", Run(Snippets.With("docs/operate/upgrades.md", "cluster features")));
        _runner.Write("plan.json", Snippets.In("docs/operate/reassign.md", "json"));
        Assert.Contains("3 -> 1", Run(string.Concat(Snippets.In("docs/operate/reassign.md", ""))));
        Assert.Equal(
            [1, 2, 3],
            Enumerable.Range(1, 3).Where(node => Directory.GetDirectories(_runner.At($"data-{node}"), "orders-?").Length > 0)
        );

        // A controller that added itself during the bootstrap must not do so again.
        Run(Snippets.With("docs/operate/controller-quorum.md", "quorum remove"));
        WaitForVoters("2 of 2");
        Assert.Contains("node 3 is now a voter", Run(Snippets.With("docs/operate/controller-quorum.md", "quorum add")));

        var commands = Snippets.Commands(Snippets.With("docs/operate/brokers.md", "cluster decommission"));
        Assert.Contains("Then: unregister broker 3", Run(commands[0]));
        var decommission = _runner.Launch(Adapt($"{commands[1]} --brokers 127.0.0.1:9092"));
        Polling.Until(() => decommission.HasExited || decommission.Output.Contains("Stop it now", StringComparison.Ordinal));
        PageRunner.Stop(nodes[2]);
        Assert.True(decommission.WaitForExit() == 0, decommission.Output);
        WaitForVoters("2 of 2");
        Assert.Equal("hello\n", _runner.Run($"barnabas consume orders --from start -n 1 {AsAdmin}"));
    }

    [BrokerTheory(Need.PrivateNetwork)]
    [InlineData(false), InlineData(true)]
    public void Quorum_is_recovered_from_the_last_of_three_controllers(bool isStatic)
    {
        var nodes = StartCluster(isStatic);

        // In a dynamic quorum, one controller votes alone until it has added the others.
        Polling.Until(() => _runner.TryRun($"barnabas cluster can-stop 1 {AsAdmin}").ExitCode == 0);
        var doctor = Snippets.With("docs/deploy/cluster.md", "barnabas doctor");
        Polling.Until(() => _runner.TryRun(doctor).ExitCode == 0);
        Assert.NotEqual(0, _runner.TryRun("barnabas topic list").ExitCode);
        CreateTopic("greetings", "1");
        Array.ForEach(nodes, node => node.Signal(ChildProcess.SigKill));
        Array.ForEach(nodes, node => node.WaitForExit());

        var command = Snippets.With("docs/operate/controller-quorum.md", "recover-quorum").Trim();
        Assert.Contains("--execute", _runner.Run($"{command} 2>&1"));
        _runner.Run($"{command} --execute");
        _runner.Start(Snippets.With("docs/deploy/cluster.md", "barnabas start /etc"));
        Assert.Equal("hello\n", _runner.Run($"barnabas consume greetings --from start -n 1 {AsAdmin}"));
    }

    [BrokerFact(Need.PrivateNetwork, Need.LongRun)]
    public async Task Viewer_uses_the_console_of_every_node()
    {
        int[] ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        StartCluster(isStatic: true, ports);
        _runner.Run($"echo {PageRunner.Password} | {Snippets.With("docs/deploy/cluster.md", "user add viewer")}");
        _runner.Run($"echo {PageRunner.Password} | {Snippets.With("docs/deploy/cluster.md", "user add billing")}");
        CreateTopic("orders", "1,2,3");
        using var authority = X509CertificateLoader.LoadCertificateFromFile(_runner.At("/etc/barnabas/authority.pem"));
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { authority },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = trust } });
        foreach (var url in ports.Select((port, index) => $"https://127.0.0.{index + 1}:{port}"))
        {
            Assert.Contains("Sign in", await http.GetStringAsync($"{url}/topics"));
            await http.PostAsync(
                $"{url}/sign-in",
                new FormUrlEncodedContent([new("user", "viewer"), new("password", PageRunner.Password)])
            );
            await Polling.Until(async () =>
                (await (await http.GetAsync($"{url}/topics")).Content.ReadAsStringAsync()).Contains(">orders<")
            );
        }
    }

    private static string MapHosts(string text) =>
        ExampleHost()
            .Replace(text, host =>
            {
                var node = int.Parse(host.Groups["node"].Value);
                return host.Groups["port"] is { Success: true } port ? $"127.0.0.{node}:9{node - 1}9{port}" : $"127.0.0.{node}";
            });

    [GeneratedRegex(@"kafka(?<node>\d)\.example\.com(:909(?<port>\d))?")]
    private static partial Regex ExampleHost();

    [GeneratedRegex(@"controller\.quorum\.bootstrap\.servers=.*\n")]
    private static partial Regex BootstrapServersLine();

    private void CreateTopic(string topic, string assignment)
    {
        _runner.Run(
            $"barnabas kafka-topics --bootstrap-server 127.0.0.1:9092 {AsAdmin} --create --topic {topic} "
                + $"--replica-assignment {assignment}"
        );
        _runner.AssertRoundTrip(AsAdmin, topic);
    }

    private ChildProcess[] StartCluster(bool isStatic, int[]? consolePorts = null)
    {
        _runner.Run($"mkdir -p /etc/barnabas\n{MapHosts(Snippets.With("docs/deploy/cluster.md", "cert node"))}mv *.pem /etc/barnabas");
        _runner.Write("admin.properties", MapHosts(Snippets.With("docs/deploy/cluster.md", "security.protocol=SSL")));
        var file = Snippets.With("docs/deploy/cluster.md", "node.id=1");
        if (isStatic)
        {
            file = BootstrapServersLine().Replace(file, Snippets.With("docs/deploy/cluster.md", "controller.quorum.voters="));
        }

        var sections = file.Split("# The same on all nodes");
        var nodes = new ChildProcess[3];
        for (var node = 1; node <= nodes.Length; node++)
        {
            var path = node == 1 ? "/etc/barnabas/server.properties" : $"server-{node}.properties";
            var console = consolePorts is null
                ? ""
                : Snippets.With("docs/deploy/cluster.md", "sasl.enabled.mechanisms=")
                    + Snippets.With("docs/deploy/cluster.md", "barnabas.console.listen=").Replace("9070", $"{consolePorts[node - 1]}");
            var own = (console + sections[0]).Replace("node.id=1", $"node.id={node}").Replace("kafka1", $"kafka{node}");
            var settings = string.Join('\n', (own + sections[1]).Split('\n').DistinctBy(line => line.Split('=')[0]));
            _runner.Write(
                path,
                MapHosts(settings.Replace("0.0.0.0:909", $"0.0.0.0:9{node - 1}9").Replace("/var/lib/barnabas/data", $"data-{node}"))
            );
            nodes[node - 1] = _runner.Launch($"barnabas start {path} --strict");
        }

        PageRunner.WaitUntilReady(nodes);
        return nodes;
    }
}

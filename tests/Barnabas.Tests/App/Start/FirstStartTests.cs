using Barnabas.App.Start.FirstStart;
using Barnabas.Broker.Config.Loading;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;

namespace Barnabas.Tests.App.Start;

/// <summary>Starts the program on an empty directory, with inputs that describe more than it would create.</summary>
public sealed class FirstStartTests : IDisposable
{
    private const string Started = "Kafka Server started",
        ZooKeeper = "KAFKA_ZOOKEEPER_CONNECT=zookeeper:2181",
        OneReplica = "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1",
        Servers = "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [PeerTheory(Need.Linux)]
    [InlineData($"KAFKA_BROKER_ID=1 {ZooKeeper}", "other brokers may share")]
    [InlineData($"KAFKA_BROKER_ID=2 {ZooKeeper} {OneReplica}", "broker.id=2 describes several brokers")]
    [InlineData($"KAFKA_CFG_ZOOKEEPER_CONNECT=a:2181,b:2181/kafka {OneReplica}", "controller.quorum.voters (ID@")]
    [InlineData("KAFKA_ZOOKEEPER_CONNECT=localhost:2181 KAFKA_DEFAULT_REPLICATION_FACTOR=3", "factor=3 describes several brokers")]
    [InlineData("BARNABAS_CONTAINER_HOST=localhost KAFKA_LOG_DIRS=data KAFKA_DEFAULT_REPLICATION_FACTOR=2", "needs several brokers")]
    [InlineData("BARNABAS_CONTAINER_HOST=localhost KAFKA_LOG_DIRS=data BROKER_ID=2 ZOOKEEPER_CONNECT=a:2181", "BROKER_ID=2 describes")]
    [InlineData("KAFKA_CONTROLLER_QUORUM_VOTER=1@a:9093,2@b:9093", "lists several controllers")]
    [InlineData("KAFKA_INITIAL_CONTROLLERS=1@a:9093:x,2@b:9093:y", "lists several controllers")]
    [InlineData($"{Servers}=127.0.0.2:9093,127.0.0.3:9093", "lists several hosts")]
    [InlineData("KAFKA_LOGS_DIRS=volume", "name it in log.dirs")]
    [InlineData("KAFKA_DATA_DIR=volume", "name it in log.dirs")]
    [Trait("Category", "Slow")]
    public void Input_with_peers_or_another_directory_creates_no_cluster(string variables, string message) =>
        AssertRejected(variables, message);

    [PeerFact(Need.PrivateNetwork)]
    [Trait("Category", "Slow")]
    public void Unresolvable_controller_is_not_taken_for_this_node() =>
        AssertRejected($"{Servers}=peer.invalid:9093", "cannot be resolved");

    [PeerFact(Need.PrivateNetwork)]
    public void Voter_on_another_host_is_not_taken_for_a_node_without_an_ID() =>
        AssertRejected("KAFKA_CONTROLLER_QUORUM_VOTERS=1@192.0.2.1:9093", "node.id is not set");

    [PeerFact(Need.Linux, Need.Root, Need.PrivateNetwork)]
    [Trait("Category", "Slow")]
    public void Controller_waits_for_its_peers_although_it_could_bind_their_addresses()
    {
        const string Script = $"""
            ip link set lo up
            ip address add 192.0.2.1/32 dev lo
            echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind
            export {Servers}=192.0.2.1:9093,192.0.2.2:9093,192.0.2.3:9093 KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093
            exec "$0" start --insecure-allow-public
            """;
        using var node = ChildProcess.Start("unshare", ["--net", "sh", "-ec", Script, ProgramTests.Program], _folder.Path);
        Polling.Until(() => node.HasExited || node.Output.Contains("new cluster", StringComparison.Ordinal));
        Assert.Contains("once all controllers confirm", node.Output + node.Errors);
        Assert.False(File.Exists(_folder.At("data/meta.properties")));
    }

    [PeerTheory(Need.Linux)]
    [Trait("Category", "Slow")]
    [InlineData($"KAFKA_BROKER_ID=1 {ZooKeeper} {OneReplica}")]
    [InlineData("KAFKA_BROKER_ID=0 KAFKA_ZOOKEEPER_CONNECT=localhost:2181")]
    public void Single_broker_for_ZooKeeper_starts(string variables) => Assert.Contains(Started, Run(variables));

    [PeerTheory(Need.Linux)]
    [Trait("Category", "Slow")]
    [InlineData("KAFKA_CFG_ZOOKEEPER_CONNECT=zookeeper:2181", "separate cluster")]
    [InlineData($"KAFKA_BROKER_ID=0 {ZooKeeper} {OneReplica}", "separate cluster")]
    [InlineData("BARNABAS_CONTAINER_HOST=localhost KAFKA_LOG_DIRS=data KAFKA_MIN_INSYNC_REPLICAS=2", "separate cluster")]
    [InlineData("KAFKA_LOGS_DIR=logs KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093", "name it in log.dirs")]
    public void Input_that_may_describe_a_single_broker_starts_with_a_warning(string variables, string warning)
    {
        var log = Run(variables);
        Assert.Contains(Started, log);
        Assert.Contains(warning, log);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public void Node_with_data_starts_and_reports_the_settings_without_effect()
    {
        Assert.DoesNotContain("takes precedence", Run("KAFKA_BROKER_ID=2 KAFKA_MIN_INSYNC_REPLICAS=2"));
        var log = Run($"KAFKA_BROKER_ID=2 KAFKA_MIN_INSYNC_REPLICAS=3 {ZooKeeper} KAFKA_DATA_DIR=volume");
        Assert.All([Started, "separate cluster", "name it in log.dirs", "min.insync.replicas=3 of node 2 has no effect"], text =>
            Assert.Contains(text, log)
        );
    }

    [PeerTheory(Need.Linux)]
    [InlineData("KAFKA_LOG_DIRS", "/tmp")]
    [InlineData("KAFKA_METADATA_LOG_DIR", "/var/tmp")]
    [InlineData("KAFKA_REMOTE_LOG_STORAGE_SYSTEM_ENABLE=true KAFKA_RSM_CONFIG_STORAGE_ROOT", "/var/tmp")]
    public void Unit_rejects_a_directory_that_systemd_deletes(string variable, string root)
    {
        var path = Path.Join(root, $"{Guid.NewGuid()}");
        AssertRejected($"{ReadUnit("Environment")} {variable}={path}", $"systemd deletes the data directory {path}");
        Assert.False(Directory.Exists(path));
    }

    [Fact]
    public void Unit_keeps_restarting_a_node_that_fails_immediately() =>
        Assert.Equal(("0", "5"), (ReadUnit("StartLimitIntervalSec"), ReadUnit("RestartSec")));

    [PeerTheory(Need.Linux), InlineData("/var/lib/kafka", true), InlineData("/", false)]
    public void Volume_above_the_anonymous_one_is_reported(string target, bool isReported)
    {
        const string Data = "/var/lib/kafka/data";
        var problem = TemporaryDirectories.FindHiddenVolume(Data, path =>
            path == Data ? new Mount($"/volumes/{new string('a', 64)}/_data", Data, true) : new Mount("/volumes/kafka/_data", target, true)
        );
        Assert.Equal(isReported, problem is not null);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Temporary_directory_of_a_sample_file_is_reported_in_the_log_and_by_doctor()
    {
        var (link, port) = ($"/tmp/kraft-{Guid.NewGuid()}", Ports.Take());
        File.CreateSymbolicLink(link, _folder.Path);
        try
        {
            using var node = ChildProcess.Start(
                ProgramTests.Program,
                [
                    "start",
                    "--data",
                    link,
                    "--config",
                    $"listeners=PLAINTEXT://127.0.0.1:{port}",
                    "--config",
                    "barnabas.console.listen=0",
                    "--config",
                    "barnabas.registry.listen=0",
                ]
            );
            Polling.Until(() => node.HasExited || node.Output.Contains(Started, StringComparison.Ordinal));
            Assert.Contains($"{link} is temporary", node.Output);
            Assert.Contains(
                $"{link} of broker 1 is temporary",
                (await InProcessCommands.RunAsync(["doctor", "-b", $"127.0.0.1:{port}"])).Output
            );
        }
        finally
        {
            File.Delete(link);
        }
    }

    [PeerFact(Need.PrivateNetwork)]
    [Trait("Category", "Slow")]
    public async Task Node_that_has_formed_a_cluster_without_its_peers_starts_and_is_reported_by_doctor()
    {
        Run("KAFKA_NODE_ID=1");
        var (port, controller) = (Ports.Take(), Ports.Take());
        File.WriteAllText(
            _folder.At("server.properties"),
            $"""
            listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}
            controller.quorum.bootstrap.servers=127.0.0.1:{controller},127.0.0.2:{controller},127.0.0.3:{controller}
            """
        );
        using var node = ChildProcess.Start(ProgramTests.Program, ["start", "server.properties"], _folder.Path);
        Polling.Until(() => node.HasExited || node.Output.Contains(Started, StringComparison.Ordinal));
        Assert.Matches(
            "(?m)^node 1 is the only broker and voter",
            (await InProcessCommands.RunAsync(["doctor", "-b", $"127.0.0.1:{port}"])).Output
        );
    }

    private static string ReadUnit(string key) =>
        File.ReadLines(Checkout.At("packaging/barnabas.service")).Select(line => line.Split('=', 2)).Single(pair => pair[0] == key)[1];

    private void AssertRejected(string variables, string message)
    {
        var log = Run(variables);
        Assert.DoesNotContain(Started, log);
        Assert.Contains(message, log);
        Assert.Empty(Directory.GetFiles(_folder.Path, "*", SearchOption.AllDirectories));
    }

    private string Run(string variables)
    {
        using var node = ChildProcess.Start("env", [.. variables.Split(' '), ProgramTests.Program, "start", "--listen", "0"], _folder.Path);
        Polling.Until(() => node.HasExited || node.Output.Contains(Started, StringComparison.Ordinal));
        if (!node.HasExited)
        {
            node.Signal(ChildProcess.SigTerm);
        }

        node.WaitForExit();
        return node.Output + node.Errors;
    }
}

using System.Text;
using System.Text.Json;
using Barnabas.App.Commands.Migration;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Client.Administering;
using Barnabas.Tests.Broker.Config;

namespace Barnabas.Tests.App.Commands;

[Collection(CommandsCollection.Name)]
public sealed class MigrateCheckTests(CommandShell shell)
{
    private const string Node = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\n";
    private const string Loopback = Node + "listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\n";

    private const string Blocked =
        Node
        + """
            listeners=PLAINTEXT://:9092,OPEN://kafka-1.example:9094,SASL_SSL://:9095,CONTROLLER://127.0.0.1:9093
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OPEN:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT
            sasl.enabled.mechanisms=GSSAPI,SCRAM-SHA-512
            listener.name.sasl_ssl.scram-sha-512.sasl.server.callback.handler.class=com.example.Users
            ssl.keystore.location=/missing/node.p12
            ssl.keystore.password=open-sesame
            open-sesame-continued
            authorizer.class.name=com.example.Authorizer
            create.topic.policy.class.name=com.example.Policy
            group.consumer.assignors=uniform,com.example.Assignor
            remote.log.storage.system.enable=true
            num.io.threads=8
            """;

    [Fact]
    public async Task All_blockers_are_reported_in_one_run_without_secrets()
    {
        var file = shell.Save(Blocked);
        var result = await shell.CallAsync($"migrate check {file} -o json");
        string[] expected =
        [
            "listener PLAINTEXT has no host",
            "listener OPEN on kafka-1.example:9094",
            "GSSAPI (Kerberos)",
            "com.example.Users",
            "com.example.Authorizer",
            "create.topic.policy.class.name",
            "group.consumer.assignors",
            "remote.log.storage.system.enable",
        ];
        var blockers = GetFindings(result, "blocker");
        Assert.All(expected, text => Assert.Single(blockers, blocker => blocker.Contains(text, StringComparison.Ordinal)));
        Assert.Equal((1, expected.Length), (result.Code, blockers.Count));
        Assert.Contains(GetFindings(result, "skipped"), finding => finding.Contains("/missing/node.p12", StringComparison.Ordinal));
        Assert.Contains(GetFindings(result, "note"), finding => finding.EndsWith("Barnabas: num.io.threads", StringComparison.Ordinal));
        Assert.DoesNotContain("sesame", result.Output + result.Errors);
        Assert.Contains(Assert.Throws<StartupException>(() => ConfigLoader.Load(new ConfigInputs { File = file })).Message, blockers);
    }

    [Theory]
    [InlineData("elasticstream.enable", "true", true), InlineData("elasticstream.enable", "false", false)]
    [InlineData("s3.data.buckets", "0@s3://data", true), InlineData("confluent.tier.feature", "TRUE", true)]
    [InlineData("diskless.storage.system.enable", "true", true)]
    public async Task Storage_outside_the_log_directories_is_a_blocker(string key, string value, bool blocks)
    {
        var result = await shell.CallAsync($"migrate check {shell.Save($"{Loopback}{key}={value}")} -o json");
        Assert.Equal(blocks, GetFindings(result, "blocker").Any(finding => finding.Contains(key, StringComparison.Ordinal)));
        var entry = new ConfigEntry(key, value, Barnabas.Client.Administering.ConfigSource.File, null, IsSecret: false, IsReadOnly: true);
        var running = RunningConfigCheck.Run(1, [entry], node: null);
        Assert.Equal(blocks, running.Any(finding => finding.Severity == Severity.Blocker));
    }

    [Fact]
    public async Task File_with_byte_order_mark_and_CRLF_gives_the_same_result()
    {
        var file = shell.Save(Blocked);
        var clean = await shell.CallAsync($"migrate check {file}");
        File.WriteAllText(file, Blocked.ReplaceLineEndings("\r\n"), new UTF8Encoding(true));
        Assert.Equal(clean, await shell.CallAsync($"migrate check {file}"));
    }

    [Fact]
    public async Task File_that_differs_from_the_running_broker_does_not_pass_and_no_directory_is_created()
    {
        var data = Path.Join(shell.Folder, "never-created");
        var result = await shell.CallAsync($"migrate check {shell.Save($"{Loopback}log.dirs={data}")} -o json");
        Assert.Matches("the running broker has values for .*log.dirs", Assert.Single(GetFindings(result, "unchecked")));
        Assert.Contains("data directories are not on this host", Assert.Single(GetFindings(result, "skipped")));
        Assert.Equal((2, false), (result.Code, Directory.Exists(data)));
    }

    [Fact]
    public async Task Check_that_cannot_run_exits_with_2()
    {
        var unreachable = await InProcessCommands.RunAsync(["migrate", "check", shell.Save(Loopback), "-b", shell.ClosedAddress]);
        Assert.StartsWith("unchecked: the cluster was not checked: cannot connect", unreachable.Output);
        Assert.Equal(2, unreachable.Code);
        Assert.Equal(2, (await shell.CallAsync("migrate check missing.properties")).Code);
        Assert.Equal(2, (await shell.CallAsync("migrate check")).Code);
        Assert.Equal(2, (await shell.CallAsync($"migrate check {shell.Save(Loopback + "node.id=7")}")).Code);
    }

    [Theory]
    [InlineData("")]
    [InlineData("security.protocol=SSL\nssl.truststore.location=/missing/ca.p12")]
    [InlineData("version=1\nnode.id=1")]
    public async Task File_that_is_not_of_a_Kafka_node_is_not_checked_with_the_defaults(string text)
    {
        var result = await shell.CallAsync($"migrate check {shell.Save(text)} -o json");
        Assert.Contains("has no process.roles", Assert.Single(GetFindings(result, "unchecked")));
        Assert.Equal(2, result.Code);
    }

    [Fact]
    public async Task Tiered_topics_are_blockers_and_the_data_directory_is_found()
    {
        await using var node = StoredConfigTests.Format(StoredConfigTests.Tiered("orders", "true"));
        await node.Start();
        Array.ForEach(["orders", "plain"], topic => node.CreateTopic(topic));
        var result = await InProcessCommands.RunAsync([
            "migrate",
            "check",
            shell.Save($"{Loopback}log.dirs={node.Data}"),
            "-b",
            $"127.0.0.1:{node.Port}",
            "-o",
            "json",
        ]);
        Assert.Contains("remote.storage.enable=true: orders. ", Assert.Single(GetFindings(result, "blocker")));
        Assert.Empty(GetFindings(result, "skipped"));
    }

    [Fact]
    public async Task ZooKeeper_mode_and_unsupported_levels_are_blockers()
    {
        var result = await shell.CallAsync($"migrate check {shell.Save("broker.id=1\nzookeeper.connect=zk:2181")} -o json");
        Assert.Contains(GetFindings(result, "blocker"), blocker => blocker.EndsWith(ClusterCheck.ZooKeeperMode, StringComparison.Ordinal));
        Assert.Equal(ClusterCheck.ZooKeeperMode, Assert.Single(ClusterCheck.CheckFeatures(1, [])).Message);
        Assert.Contains("before Kafka 4.3", Assert.Single(ClusterCheck.CheckFeatures(1, [new("metadata.version", 25, 7, 25)])).Message);
        FeatureInfo[] future = [new("metadata.version", 99, 7, 99), new("new.version", 1, 0, 1)];
        Assert.Equal(2, ClusterCheck.CheckFeatures(1, future).Count());
    }

    private static List<string> GetFindings(ShellResult result, string severity)
    {
        using var json = JsonDocument.Parse(result.Output);
        return
        [
            .. json
                .RootElement.EnumerateArray()
                .Where(row => row.GetProperty("severity").GetString() == severity)
                .Select(row => row.GetProperty("finding").GetString()!),
        ];
    }
}

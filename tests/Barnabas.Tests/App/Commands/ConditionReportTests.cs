using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.WebConsole;
using static Barnabas.Tests.App.Commands.OperatedCluster;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests how the conditions of real brokers reach <c>doctor</c>, <c>can-stop</c>, the console and the metrics.</summary>
[Trait("Category", "Slow")]
public sealed class ConditionReportTests
{
    [Fact]
    public async Task Full_disk_is_one_problem_while_it_lasts_and_a_note_afterwards()
    {
        await using var cluster = await MonitoredCluster.StartAsync(null, "barnabas.healing.stall.timeout.ms=2000");
        var path = cluster.Nodes[1].At("first");
        Array.ForEach([1, 2, 3], node => cluster.GetDisk(node).Free = _ => 1L << 50);
        await cluster.Admin.Topics.CreateAsync(new NewTopic("t", 6, 3));
        cluster.GetDisk(2).Free = directory => directory == path ? 8 << 20 : 1L << 50;
        var during = await DiagnoseUntilAsync(cluster.Brokers, result =>
            result.Output.Contains("other brokers took over") && result.Output.Contains("under-replicated")
        );
        Assert.Equal(1, during.Code);
        Assert.Matches(
            @"of broker 2 has 8 MiB free.*\(since .* UTC\)\. Action taken: .*demoted.*\. Left to do: add disk space",
            Assert.Single(during.Output.Split('\n'), line => line.Contains(path))
        );
        Assert.DoesNotContain("start the brokers", during.Output);
        var sample = Assert.Single(await cluster.ScrapeAsync("barnabas_condition"), each => each.Value > 0);
        Assert.StartsWith(
            $"{{kind=\"disk_low_space\",severity=\"warning\",subject=\"{path}\",action=\"the controller demoted",
            sample.Labels
        );

        cluster.GetDisk(2).Free = _ => 1L << 50;
        var after = await DiagnoseUntilAsync(cluster.Brokers, result => result.Code == 0);
        Assert.StartsWith($"note: log directory {path} of broker 2 was down to its reserve", after.Output);
        Assert.Equal(0, (await cluster.ScrapeAsync("barnabas_condition")).Sum(each => each.Value));
        var ended = await cluster.ScrapeAsync("barnabas_last_condition_end_timestamp_seconds");
        Assert.Contains(ended, each => each is { Labels: "{kind=\"disk_low_space\"}", Value: > 0 });
        await using var console = new SeparateConsole(cluster.Brokers);
        Assert.Contains("The cluster is healthy", (await console.Browser.GetUntilAsync("", "was down to its reserve")).Text);
    }

    [Fact]
    public async Task Running_broker_without_a_controller_is_not_reported_as_down()
    {
        await using var cluster = await EmbeddedCluster.StartAsync();
        var other = $"127.0.0.1:{cluster.GetPort(1)}";
        Assert.Equal(0, (await InProcessCommands.RunAsync(["topic", "create", "t", "-b", other])).Code);
        cluster.Isolate(3);
        await UntilAsync(async () =>
        {
            // A new client sends its first request to the given broker, and never to the isolated one.
            await using var outside = new Admin(new AdminOptions { BootstrapServers = other });
            return (await outside.Cluster.DescribeBrokersAsync(default)).Brokers.Any(broker => broker.IsFenced);
        });
        var result = await DiagnoseUntilAsync(other, each =>
            each.Output.Contains("broker 3 is running, but reaches no") && each.Output.Contains("under-replicated")
        );
        Assert.DoesNotMatch("is down|start it|start the", result.Output);
        await using var admin = new Admin(new AdminOptions { BootstrapServers = $"127.0.0.1:{cluster.GetPort(3)}" });
        var fromInside = await new ClusterDiagnosis(admin) { ElectionTimeout = TimeSpan.FromSeconds(1) }
            .RunAsync(default)
            .ToListAsync();
        Assert.DoesNotContain(fromInside, finding => finding.Message.Contains("start "));
        Assert.Contains(fromInside, finding => finding.Message.Contains("broker 3 is running, but reaches no"));

        cluster.Heal();
        result = await DiagnoseUntilAsync(other, each =>
            each.Output.Contains("note: broker 3 was down") && each.Output.Contains("note: broker 3 reached no")
        );
        Assert.Single(result.Output.Split('\n'), line => line.Contains("broker 3 was down"));
    }

    [Fact]
    public async Task Clean_restart_of_a_broker_that_leads_nothing_leaves_no_note()
    {
        await using var cluster = await MonitoredCluster.StartAsync();
        await cluster.Nodes[2].Stop();
        await cluster.Nodes[2].Start();
        Assert.Equal("no problems found", (await DiagnoseUntilAsync(cluster.Brokers, result => result.Code == 0)).Output.Trim());
    }

    [Fact]
    public async Task Damaged_replica_is_reported_and_keeps_the_last_intact_one_from_stopping()
    {
        await using var cluster = await MonitoredCluster.StartAsync();
        await cluster.Admin.Topics.CreateAsync(
            new NewTopic("t")
            {
                ReplicaAssignment =
                [
                    [1, 2],
                ],
            }
        );
        await cluster.Admin.Configs.SetAsync(
            ConfigResource.Topic("t"),
            new Dictionary<string, string?> { ["segment.bytes"] = "1048576", ["min.insync.replicas"] = "1" }
        );
        await using (var producer = new Producer<byte[]?, byte[]>(new ProducerOptions { BootstrapServers = cluster.Brokers }))
        {
            for (var i = 0; i < 5; i++)
            {
                await producer.SendAsync(new("t", null, System.Security.Cryptography.RandomNumberGenerator.GetBytes(600_000)));
            }
        }

        await cluster.Nodes[1].Stop();
        Assert.Equal(0, (await cluster.RunAsync("cluster can-stop 2")).Code);
        await cluster.Nodes[0].Stop();
        File.Delete(
            Directory.GetFiles(cluster.Nodes[0].At(""), $"{2:D20}.log", SearchOption.AllDirectories).Single(path => path.Contains("t-0"))
        );
        await cluster.Nodes[0].Start();
        ShellResult result = null!;
        await UntilAsync(async () => (result = await cluster.RunAsync("cluster can-stop 2")).Code != 2);
        Assert.Contains(
            "t-0 would have 0 of the 1 intact in-sync replicas that it needs, because it is damaged on broker 1",
            result.Output
        );
        Assert.Single(await cluster.ScrapeAsync("barnabas_condition"), each => each.Value > 0 && each.Labels.Contains("replica_damaged"));

        // A broker of Kafka responds like this unless the principal has READ.
        var faults = cluster.Nodes[1].Faults = new RequestFaults();
        faults.Add(ApiKey.Fetch, RequestFault.WithError(ErrorCode.TopicAuthorizationFailed), int.MaxValue);
        await cluster.Nodes[1].Start();
        await DiagnoseUntilAsync(cluster.Brokers, each => each.Output.Contains("Left to do: grant the brokers' principal READ"));
        faults.Clear();
        await DiagnoseUntilAsync(cluster.Brokers, each => each.Output.Contains("t-0 on broker 1 was damaged"));
    }

    [Theory]
    [InlineData(2400, 24, true)]
    [InlineData(22, 2, true)]
    [InlineData(16, 8, false)]
    public async Task Certificate_is_a_problem_near_the_end_of_its_lifetime(int ageHours, int remainingHours, bool isProblem)
    {
        await using var node = TestNode.With(
            ["data"],
            $"listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:{Ports.Take()},CONTROLLER://127.0.0.1:0",
            "ssl.keystore.type=PEM"
        );
        await File.WriteAllTextAsync(
            node.At("node.pem"),
            new TestCertificateAuthority().IssueKeystore(
                new() { Age = TimeSpan.FromHours(ageHours), Validity = TimeSpan.FromHours(remainingHours) }
            )
        );
        node.Settings.Add($"ssl.keystore.location={node.At("node.pem")}");
        await node.Start();
        var result = await InProcessCommands.RunAsync(["doctor", "-b", $"127.0.0.1:{node.Port}"]);
        Assert.Equal(isProblem ? 1 : 0, result.Code);
        Assert.Matches(
            isProblem ? @"a certificate of broker 1 \(.*SSL.*\) or its CA expires at .* Left to do: renew" : "^no problems found",
            result.Output
        );
    }

    [Theory]
    [InlineData(ErrorCode.InvalidRequest, "note: the state of the disks, links and certificates of broker 1 is unknown")]
    [InlineData(ErrorCode.UnknownServerError, "the state of the conditions is unknown: no report from broker 1")]
    [InlineData(ErrorCode.None, "new connections to broker 1 are closed without a response, usually because of a hung disk")]
    public async Task Broker_without_a_report_is_not_taken_for_healthy(ErrorCode error, string expected)
    {
        await using var cluster = await EmbeddedCluster.StartAsync(1);
        cluster
            .GetFaults(1)
            .Add(ApiKey.DescribeStatistics, error == ErrorCode.None ? new() { DropsConnection = true } : RequestFault.WithError(error));
        Assert.Contains((await InProcessCommands.RunAsync(["doctor", "-b", cluster.BootstrapServers])).Output.Split('\n'), line =>
            line.StartsWith(expected, StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Silent_broker_ends_the_checks_of_doctor_and_can_stop()
    {
        await using var cluster = await EmbeddedCluster.StartAsync();
        Assert.Equal(0, (await InProcessCommands.RunAsync(["topic", "create", "t", "-b", cluster.BootstrapServers])).Code);
        Array.ForEach([ApiKey.DescribeStatistics, ApiKey.DescribeLogDirs], key =>
            cluster.GetFaults(2).Add(key, new() { Delay = TimeSpan.FromMinutes(5) }, int.MaxValue)
        );
        var doctor = await DiagnoseUntilAsync(cluster.BootstrapServers, result =>
            result.Output.Contains("broker 2: no response within 4 s. Check for a paused")
        );
        Assert.DoesNotContain("the state of the disks is unknown", doctor.Output);

        await UntilAsync(async () =>
            await InProcessCommands.RunAsync(["cluster", "can-stop", "1", "-b", cluster.BootstrapServers]) is { Code: 2 } result
            && result.Errors.Contains("cannot check broker 2")
        );
    }

    private static async Task<ShellResult> DiagnoseUntilAsync(string brokers, Predicate<ShellResult> condition)
    {
        ShellResult result = null!;
        await UntilAsync(async () => condition(result = await InProcessCommands.RunAsync(["doctor", "-b", brokers])))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.True(condition(result), result.Output + result.Errors);
        return result;
    }
}

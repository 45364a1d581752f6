using System.Net;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Tests.WebConsole;
using static Barnabas.Tests.App.Commands.OperatedCluster;

namespace Barnabas.Tests.App.Commands;

/// <summary>
/// Breaks a cluster in the ways that the manual describes. The doctor, <c>cluster info</c>, the metrics and the console must name the
/// cause, and the printed remedy must repair it.
/// </summary>
[Trait("Category", "Slow")]
public sealed class HealthReportTests : IAsyncLifetime
{
    private const string Controller = "kafka_controller_kafkacontroller_", Replicas = "kafka_server_replicamanager_";

    private static readonly Dictionary<string, Failure> Failures = new()
    {
        ["broker down"] = new(test => test.StopAsync(3), "broker 3 is down", "start it", test => test.StartAllAsync())
        {
            Info = "down", Metric = (Replicas + "underreplicatedpartitions", Broken: 1, Healthy: 0),
        },
        ["broker gone"] = new(test => test.StopAsync(3), "broker 3 is down", "permanently gone", test => test.FollowAdviceAsync())
        {
            Info = "1 under-replicated", Metric = (Replicas + "underreplicatedpartitions", Broken: 1, Healthy: 0),
        },
        ["ISR too small"] = new(
            async test =>
            {
                await test.RunAsync("config set topic wide min.insync.replicas=3");
                await test.StopAsync(3);
            },
            "writes with acks=all fail", "start the brokers that are down", test => test.StartAllAsync())
        {
            Info = "1 under-replicated", Metric = (Replicas + "underminisrpartitioncount", Broken: 1, Healthy: 0),
        },
        ["partition offline"] = new(test => test.StopAsync(2), "lone-0 has no leader", "start broker 2", test => test.StartAllAsync())
        {
            Info = "1 offline", Metric = (Controller + "offlinepartitionscount", Broken: 1, Healthy: 0),
        },
        ["replica lost"] = new(test => test.LoseSecondDiskAsync(), "lone-0 has no leader", "--unclean", test => test.FollowAdviceAsync())
        {
            Info = "1 offline", Metric = (Controller + "offlinepartitionscount", Broken: 1, Healthy: 0),
        },
        ["quorum lost"] = new(
            test => test.LoseQuorumAsync(), "there is no active controller", "start the controllers", test => test.StartAllAsync())
        {
            Info = "their state is unknown", Metric = (Controller + "activecontrollercount", Broken: 0, Healthy: 1),
        },
        ["vote lost"] = new(
            test => test.WipeAsync(), "has lost its metadata directory", "quorum remove 3", test => test.FollowAdviceAsync()),
        ["disk failed"] = new(test => test.FailDiskAsync(), "of broker 2 is offline", "restart the broker", test => test.RepairDiskAsync())
        {
            Info = "disk offline", Metric = ("kafka_log_logmanager_offlinelogdirectorycount", Broken: 1, Healthy: 0),
        },
        ["disk full"] = new(
            test => test.SetFreeSpaceAsync(1 << 20), "of broker 2 has 1 MiB free", "add disk space",
            test => test.SetFreeSpaceAsync(1L << 50))
        {
            Info = "2 MiB",
        },
        ["throttle left"] = new(
            test => test.RunAsync("config set topic wide follower.replication.throttled.replicas=*"), "wide has throttled replicas",
            "remove the throttle", test => test.FollowAdviceAsync()),
        ["redundancy lost"] = new(
            async test =>
            {
                await test.RunAsync("topic alter wide -p 2");
                await test.RunAsync("cluster reassign wide -p 1 --to 1 --execute");
            },
            "wide has an uneven replication factor", "add the missing replicas", test => test.FollowAdviceAsync())
        {
            Metric = ("kafka_topic_partition_replicas", Broken: 5, Healthy: 7),
        },
    };

    private MonitoredCluster _cluster = null!;
    private string _finding = "";

    public static TheoryData<string> Names => [.. Failures.Keys];

    public async Task InitializeAsync()
    {
        _cluster = await MonitoredCluster.StartAsync();
        await _cluster.Admin.Topics.CreateAsync(new NewTopic("wide") { ReplicaAssignment = [[1, 2, 3]] });
        await _cluster.Admin.Topics.CreateAsync(new NewTopic("lone") { ReplicaAssignment = [[2]] });
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Every_report_names_the_cause_and_the_remedy_repairs_it(string name)
    {
        var failure = Failures[name];
        await failure.BreakAsync(this);
        await AssertMetricAsync(failure.Metric?.Name, failure.Metric?.Broken);
        await using var console = new SeparateConsole(_cluster.Brokers, TimeSpan.FromSeconds(4));
        var (doctor, info) = (ExpectAsync("doctor", failure.Cause), ExpectAsync("cluster info", failure.Info));
        var overview = await console.Browser.GetUntilAsync("", failure.Cause);
        await Task.WhenAll(doctor, info);
        _finding = (await doctor).Output.Split('\n').First(line => line.Contains(failure.Cause));
        Assert.Equal(1, (await doctor).Code);
        Assert.Contains(failure.Remedy, _finding);
        Assert.DoesNotContain("is healthy", overview.Text);
        Assert.Equal(_cluster.Nodes.TrueForAll(node => node.IsUp), overview.Text.Contains("3 of 3"));

        await failure.RepairAsync(this);
        await AssertMetricAsync(failure.Metric?.Name, failure.Metric?.Healthy);
        await UntilAsync(async () => !(await _cluster.RunAsync("doctor")).Output.Contains(failure.Cause));
    }

    [Fact]
    public async Task Checks_that_a_principal_may_not_run_are_unknown()
    {
        await using var console = await TestConsole.StartAsync(TestConsole.Secured);
        using var browser = console.CreateBrowser();
        var overview = await browser.SignInAsync("guest");
        Assert.Contains("The health of the cluster is unknown", overview.Text);
        Assert.Contains("the state of the disks is unknown: the check needs Describe", overview.Text);
    }

    private async Task<ShellResult> ExpectAsync(string line, string text)
    {
        ShellResult result = null!;
        await UntilAsync(async () => (result = await _cluster.RunAsync(line)).Output.Contains(text));
        return result;
    }

    private Task AssertMetricAsync(string? metric, double? sum) => metric is null ? Task.CompletedTask
        : UntilAsync(async () => (await _cluster.ScrapeAsync(metric)).Sum(sample => sample.Value) == sum);

    private Task RunAsync(string line) => PrintedCommands.ApplyAllAsync($"'barnabas {line}'", _cluster.Brokers);

    private Task StopAsync(int node) => _cluster.Nodes[node - 1].Stop();

    private Task StartAllAsync() => Task.WhenAll(_cluster.Nodes.Where(node => !node.IsUp).Select(node => node.Start()));

    private Task FollowAdviceAsync() => FollowAsync(PrintedCommands.Find(_finding), depth: 0);

    // A command may be rejected with further advice, which must lead to its success.
    private async Task FollowAsync(List<string[]> commands, int depth)
    {
        Assert.NotEmpty(commands);
        foreach (var command in commands)
        {
            if (await PrintedCommands.ApplyAsync(command, _cluster.Brokers) is { Code: not 0 } rejected)
            {
                Assert.True(depth < 2, rejected.Errors);
                await FollowAsync(PrintedCommands.Find(rejected.Errors), depth + 1);
                await UntilAsync(async () => (await PrintedCommands.ApplyAsync(command, _cluster.Brokers)).Code == 0);
            }
        }
    }

    private async Task LoseQuorumAsync()
    {
        var leader = (await _cluster.Admin.Quorum.DescribeAsync()).Leader!.Value;
        foreach (var follower in Enumerable.Range(1, 3).Except([leader]))
        {
            await StopAsync(follower);
        }

        var survivor = _cluster.Nodes[leader - 1];
        await UntilAsync(async () => (await _cluster.GetAsync(survivor, "health/ready")).StatusCode == HttpStatusCode.ServiceUnavailable);
        var address = $"127.0.0.1:{survivor.Port}";
        var results = await Task.WhenAll(
            Task.Run(() => InProcessCommands.Run("health", "-b", address)),
            Task.Run(() => InProcessCommands.Run("cluster", "can-stop", $"{leader}", "-b", address)));
        Assert.All(results, result => Assert.Contains("no active controller", result.Errors));
        await using var console = new SeparateConsole(address, TimeSpan.FromSeconds(2));
        foreach (var url in new[] { "topics", "topic-config?topic=wide", "cluster" })
        {
            Assert.DoesNotContain("in sync", (await console.Browser.GetUntilAsync(url, "no active controller")).Text);
        }
    }

    private async Task WipeAsync()
    {
        await StopAsync(3);
        Array.ForEach(["first", "second"], name => Directory.Delete(_cluster.Nodes[2].At(name), recursive: true));
        await StartAllAsync();
    }

    private async Task<string> MoveLoneToSecondDiskAsync()
    {
        var (path, lone) = (_cluster.Nodes[1].At("second"), new TopicPartition("lone", 0));
        await _cluster.Admin.Replicas.MoveToLogDirAsync(2, path, [lone]);
        await _cluster.Admin.Replicas.MoveToLogDirAsync(2, _cluster.Nodes[1].At("first"), [new("wide", 0)]);
        await UntilAsync(async () => (await _cluster.Admin.Replicas.ListLogDirsAsync()).Single(dir => dir.Path == path).Replicas
            is [{ IsFuture: false } only] && only.Partition == lone);
        return path;
    }

    private async Task LoseSecondDiskAsync()
    {
        var path = await MoveLoneToSecondDiskAsync();
        await StopAsync(2);
        Directory.Delete(path, recursive: true);
        await StartAllAsync();
    }

    private async Task FailDiskAsync()
    {
        var failed = await MoveLoneToSecondDiskAsync();
        _cluster.GetDisk(2).Before = (call, path) =>
        {
            if (path.StartsWith(failed, StringComparison.Ordinal))
            {
                throw new IOException($"{call} {path}: EIO", 5);
            }
        };
        await using var producer = new Producer<byte[]?, byte[]>(
            new ProducerOptions { BootstrapServers = _cluster.Brokers, DeliveryTimeoutMs = 2000, RequestTimeoutMs = 1000 });
        await Assert.ThrowsAnyAsync<BarnabasException>(async () => await producer.SendAsync(new("lone", null, [1])));
    }

    private async Task RepairDiskAsync()
    {
        await StopAsync(2);
        _cluster.GetDisk(2).Before = null;
        await StartAllAsync();
    }

    private Task SetFreeSpaceAsync(long bytes)
    {
        _cluster.GetDisk(2).Free = _ => bytes;
        return Task.CompletedTask;
    }

    /// <summary>One way to break the cluster.</summary>
    /// <param name="BreakAsync">Causes the failure.</param>
    /// <param name="Cause">A text that the doctor and the overview must show.</param>
    /// <param name="Remedy">A text of the advice.</param>
    /// <param name="RepairAsync">Follows the advice.</param>
    private sealed record Failure(
        Func<HealthReportTests, Task> BreakAsync, string Cause, string Remedy, Func<HealthReportTests, Task> RepairAsync)
    {
        /// <summary>A text that <c>cluster info</c> must show, if it covers the failure.</summary>
        public string Info { get; init; } = "";

        /// <summary>The metric for the failure, with its sums over the nodes, if there is one.</summary>
        public (string Name, double Broken, double Healthy)? Metric { get; init; }
    }
}

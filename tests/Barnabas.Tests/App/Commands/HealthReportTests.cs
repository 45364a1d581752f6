using System.Net;
using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Shared;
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
    private const string Controller = "kafka_controller_kafkacontroller_",
        Replicas = "kafka_server_replicamanager_";

    private static readonly Dictionary<string, Failure> Failures = new()
    {
        ["broker down"] = new(test => test.StopAsync(3), "broker 3 is down", "start it", test => test.StartAllAsync())
        {
            Info = "down",
            Metric = (Replicas + "underreplicatedpartitions", Broken: 1, Healthy: 0),
        },
        ["broker gone"] = new(test => test.StopAsync(3), "broker 3 is down", "permanently gone", test => test.FollowAdviceAsync())
        {
            Info = "1 under-replicated",
            Metric = (Replicas + "underreplicatedpartitions", Broken: 1, Healthy: 0),
        },
        ["ISR too small"] = new(
            async test =>
            {
                await test.RunAsync("config set topic wide min.insync.replicas=3");
                await test.StopAsync(3);
            },
            "writes with acks=all fail",
            "start the brokers that are down",
            test => test.StartAllAsync()
        )
        {
            Info = "1 under-replicated",
            Metric = (Replicas + "underminisrpartitioncount", Broken: 1, Healthy: 0),
        },
        ["partition offline"] = new(test => test.StopAsync(2), "lone-0 has no leader", "start broker 2", test => test.StartAllAsync())
        {
            Info = "1 offline",
            Metric = (Controller + "offlinepartitionscount", Broken: 1, Healthy: 0),
        },
        ["replica lost"] = new(test => test.LoseSecondDiskAsync(), "lone-0 has no leader", "--unclean", test => test.FollowAdviceAsync())
        {
            Info = "1 offline",
            Metric = (Controller + "offlinepartitionscount", Broken: 1, Healthy: 0),
        },
        ["quorum lost"] = new(
            test => test.LoseQuorumAsync(),
            "there is no active controller",
            "start the controllers",
            test => test.StartAllAsync()
        )
        {
            Info = "their state is unknown",
            Metric = (Controller + "activecontrollercount", Broken: 0, Healthy: 1),
        },
        ["vote lost"] = new(
            test => test.WipeAsync(),
            "has lost its metadata directory",
            "quorum remove 3",
            test => test.FollowAdviceAsync()
        )
        {
            Metric = ("barnabas_quorum_unavailable_voters", Broken: 1, Healthy: 0),
        },
        ["disk failed"] = new(test => test.FailDiskAsync(), "of broker 2 is offline", "restart the broker", test => test.RepairDiskAsync())
        {
            Info = "disk offline",
            Metric = ("kafka_log_logmanager_offlinelogdirectorycount", Broken: 1, Healthy: 0),
        },
        ["disk full"] = new(
            test => test.SetFreeSpaceAsync(1 << 20),
            "of broker 2 has 1 MiB free",
            "add disk space",
            test => test.SetFreeSpaceAsync(1L << 50)
        )
        {
            Info = "2 MiB",
            Metric = ("barnabas_log_full_directories", Broken: 2, Healthy: 0),
        },
        ["throttle left"] = new(
            test => test.RunAsync("config set topic wide follower.replication.throttled.replicas=*"),
            "wide has throttled replicas",
            "remove the throttle",
            test => test.FollowAdviceAsync()
        )
        {
            Metric = ("barnabas_idle_throttled_topics", Broken: 1, Healthy: 0),
        },
        ["redundancy lost"] = new(
            async test =>
            {
                await test.RunAsync("topic alter wide -p 2");
                await test.RunAsync("cluster reassign wide -p 1 --to 1 --execute");
            },
            "wide has an uneven replication factor",
            "add the missing replicas",
            test => test.FollowAdviceAsync()
        )
        {
            Metric = ("kafka_topic_partition_replicas", Broken: 5, Healthy: 7),
        },
        ["startup failed"] = new(test => test.ChangeNodeIdAsync(), "broker 3 is down", "start it", test => test.RestoreNodeIdAsync())
        {
            Info = "down",
            Metric = ("kafka_brokers", Broken: 2, Healthy: 3),
        },
        ["replica failed"] = new(
            test => test.FailRecoveryAsync(),
            "lone-0 is offline on broker 2",
            "Then start it again",
            test => test.RepairDiskAsync()
        )
        {
            Metric = ("barnabas_contained_failures_total", Broken: 1, Healthy: 0),
        },
        ["mirror source down"] = new(
            test => test.StopSourceAsync(),
            "mirror dr does not advance",
            "mirror status dr",
            test => test._source!.RestartAsync(1)
        )
        {
            Metric = ("barnabas_mirror_retrying", Broken: 1, Healthy: 0),
        },
        ["record parked"] = new(
            test => test.ParkAsync(),
            "later has 1 parked record",
            "After repairing the target",
            async test =>
            {
                await test.ConfigureAsync("wide", "cleanup.policy", "delete");
                await test.FollowAdviceAsync();
            }
        )
        {
            Metric = ("barnabas_schedule_parked", Broken: 1, Healthy: 0),
            IsInOverview = false,
        },
        ["dead letter rejected"] = new(
            test => test.RejectDeadLetterAsync(),
            "dead letters of share group g for lone-0 are waiting",
            "repair that topic",
            test => test.ConfigureAsync("dlq.lone", "max.message.bytes", "10000")
        )
        {
            Metric = ("barnabas_share_lag", Broken: 1, Healthy: 0),
        },
    };

    private MonitoredCluster _cluster = null!;
    private EmbeddedCluster? _source;
    private string _finding = "",
        _startupError = "";

    public static TheoryData<string> Names => [.. Failures.Keys];

    public async ValueTask InitializeAsync()
    {
        _cluster = await MonitoredCluster.StartAsync();
        Array.ForEach([1, 2, 3], node => _cluster.GetDisk(node).Free = _ => 1L << 50);
        await _cluster.Admin.Topics.CreateAsync(
            new NewTopic("wide")
            {
                ReplicaAssignment =
                [
                    [1, 2, 3],
                ],
            }
        );
        await _cluster.Admin.Topics.CreateAsync(
            new NewTopic("lone")
            {
                ReplicaAssignment =
                [
                    [2],
                ],
            }
        );
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        await (_source?.DisposeAsync() ?? default);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Every_report_names_the_cause_and_the_remedy_repairs_it(string name)
    {
        var failure = Failures[name];
        await failure.BreakAsync(this);
        await AssertMetricAsync(failure.Metric.Name, failure.Metric.Broken);
        await using var console = new SeparateConsole(_cluster.Brokers, TimeSpan.FromSeconds(4));
        var (doctor, info) = (ExpectAsync("doctor", failure.Cause), ExpectAsync("cluster info", failure.Info));
        var overview = await console.Browser.GetUntilAsync("", failure.IsInOverview ? failure.Cause : "also checks schedules and groups");
        await Task.WhenAll(doctor, info);
        _finding = (await doctor).Output.Split('\n').First(line => line.Contains(failure.Cause));
        Assert.Equal(1, (await doctor).Code);
        Assert.Contains(failure.Remedy, _finding);
        if (failure.IsInOverview)
        {
            Assert.DoesNotContain("is healthy", overview.Text);
        }
        else
        {
            Assert.Contains(failure.Cause, await GetJsonAsync(_cluster.Brokers, ""));
        }

        Assert.Equal(_cluster.Nodes.TrueForAll(node => node.IsUp), overview.Text.Contains("3 of 3"));

        await failure.RepairAsync(this);
        await AssertMetricAsync(failure.Metric.Name, failure.Metric.Healthy);
        var repaired = await doctor;
        await UntilAsync(async () => (repaired = await _cluster.RunAsync("doctor")).Code == 0)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        Assert.True(repaired.Code == 0 && !repaired.Output.Contains(failure.Cause), repaired.Output + repaired.Errors);
    }

    private static async Task<string> GetJsonAsync(string brokers, string url)
    {
        await using var console = new SeparateConsole(brokers);
        using var request = new HttpRequestMessage(HttpMethod.Get, url) { Headers = { { "Accept", "application/json" } } };
        using var response = await console.Browser.Http.SendAsync(request);
        return await response.Content.ReadAsStringAsync();
    }

    private async Task<ShellResult> ExpectAsync(string line, string text)
    {
        ShellResult result = null!;
        await UntilAsync(async () => (result = await _cluster.RunAsync(line)).Output.Contains(text));
        return result;
    }

    private Task AssertMetricAsync(string metric, double sum) =>
        UntilAsync(async () => (await _cluster.ScrapeAsync(metric)).Sum(sample => sample.Value) == sum);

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
        await using var console = new SeparateConsole(address, TimeSpan.FromSeconds(2));
        var lists = Task.WhenAll(GetJsonAsync(address, "topics"), GetJsonAsync(address, "topic?topic=wide"));
        var results = await Task.WhenAll(
            Task.Run(() => InProcessCommands.Run("health", "-b", address)),
            Task.Run(() => InProcessCommands.Run("cluster", "can-stop", $"{leader}", "-b", address)),
            Task.Run(() => InProcessCommands.Run("topic", "list", "-b", address))
        );
        Assert.All(results, result => Assert.Contains("no active controller", result.Errors));
        Assert.Matches("\"withoutLeader\": null,\\s+\"notInSync\": null", (await lists)[0]);
        Assert.Contains("\"inSync\": null", (await lists)[1]);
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
        await UntilAsync(async () =>
            (await _cluster.Admin.Replicas.ListLogDirsAsync()).Single(dir => dir.Path == path).Replicas is [{ IsFuture: false } only]
            && only.Partition == lone
        );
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
            new ProducerOptions
            {
                BootstrapServers = _cluster.Brokers,
                DeliveryTimeoutMs = 2000,
                RequestTimeoutMs = 1000,
            }
        );
        await Assert.ThrowsAnyAsync<BarnabasException>(async () => await producer.SendAsync(new("lone", null, [1])));
    }

    private async Task RepairDiskAsync()
    {
        await StopAsync(2);
        _cluster.GetDisk(2).Before = null;
        await StartAllAsync();
    }

    private async Task ChangeNodeIdAsync()
    {
        await StopAsync(3);
        _cluster.Nodes[2].Settings[0] = "node.id=4";
        _startupError = await _cluster.Nodes[2].AssertStartupFails();
    }

    private Task RestoreNodeIdAsync()
    {
        _cluster.Nodes[2].Settings[0] = $"node.id={Regex.Match(_startupError, @"belongs to node (\d+), but node.id is 4").Groups[1]}";
        return StartAllAsync();
    }

    private async Task FailRecoveryAsync()
    {
        await ProduceAsync("lone");
        await StopAsync(2);
        _cluster.GetDisk(2).Before = (_, path) =>
        {
            if (path.EndsWith(Path.Join("lone-0", $"{0:D20}.log"), StringComparison.Ordinal))
            {
                throw new InvalidOperationException("bug");
            }
        };
        await StartAllAsync();
    }

    private async Task StopSourceAsync()
    {
        _source = await EmbeddedCluster.StartAsync(nodes: 1);
        using (var client = new WireClient(_source.GetPort(1)))
        {
            ShareSessionClient.CreateTopic(client, "orders");
        }

        await RunAsync($"mirror create dr --from {_source.BootstrapServers} --topics orders");
        await UntilAsync(async () => (await _cluster.ScrapeAsync("barnabas_mirror_lag_records")).Count > 0);
        await _source.KillAsync(1);
    }

    private async Task ParkAsync()
    {
        await RunAsync("schedule create later --target wide --delay 1h");
        await ProduceAsync("later");
        await ConfigureAsync("wide", "cleanup.policy", "compact");
        await ConfigureAsync("later", "barnabas.schedule.delay.ms", "0");
    }

    private async Task RejectDeadLetterAsync()
    {
        await _cluster.Admin.Cluster.SetFeatureAsync("share.version", 2);
        await RunAsync("topic create dlq.lone -c errors.deadletterqueue.group.enable=true -c max.message.bytes=10");
        await ProduceAsync("lone");
        using var leader = new WireClient(_cluster.Nodes[1].Port);
        ShareSessionClient.Configure(leader, "g", ("errors.deadletterqueue.topic.name", "dlq.lone"));
        await _cluster.Admin.ShareGroups.SetOffsetsAsync("g", new Dictionary<TopicPartition, long> { [new("lone", 0)] = 0 });
        using var member = new ShareSessionClient(_cluster.Nodes[1].Port, "g", "a", (await _cluster.Admin.Topics.DescribeAsync("lone")).Id);
        Polling.Until(() => ShareSessionClient.FormatAcquired(member.Fetch()) != "");
        Assert.Equal(ErrorCode.None, member.Acknowledge(0, 0, ShareSessionClient.Reject));
    }

    private async Task ProduceAsync(string topic)
    {
        await using var producer = new Producer<byte[]?, byte[]>(new ProducerOptions { BootstrapServers = _cluster.Brokers });
        await producer.SendAsync(new(topic, null, [1]));
    }

    // The next step may depend on any broker.
    private async Task ConfigureAsync(string topic, string key, string value)
    {
        await _cluster.Admin.Configs.SetAsync(ConfigResource.Topic(topic), new Dictionary<string, string?> { [key] = value });
        foreach (var broker in Enumerable.Range(1, 3))
        {
            await UntilAsync(async () =>
                (await _cluster.Admin.Configs.GetTopicValuesAsync([topic], [key], default, broker)).ContainsValue(value)
            );
        }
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
        Func<HealthReportTests, Task> BreakAsync,
        string Cause,
        string Remedy,
        Func<HealthReportTests, Task> RepairAsync
    )
    {
        /// <summary>A text that <c>cluster info</c> must show, if it covers the failure.</summary>
        public string Info { get; init; } = "";

        /// <summary>The metric for the failure, with its sums over the nodes.</summary>
        public required (string Name, double Broken, double Healthy) Metric { get; init; }

        /// <summary>False for the costly checks, which the console runs only for the JSON form of its overview.</summary>
        public bool IsInOverview { get; init; } = true;
    }
}

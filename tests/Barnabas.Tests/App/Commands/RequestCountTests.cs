using System.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.WebConsole;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests that the number of requests of an operation grows neither with the partitions nor with the groups.</summary>
[Trait("Category", "Slow")]
public sealed class RequestCountTests : IAsyncDisposable
{
    /// <summary>The limit for every operation, at both sizes of the cluster. It is below the smaller size.</summary>
    private const int MaxRequests = 70;

    private static readonly bool IsLong = Environment.GetEnvironmentVariable("BARNABAS_LONG") == "1";
    private static readonly int PartitionCount = IsLong ? 5000 : 100,
        GroupCount = IsLong ? 1000 : 100;

    private readonly RequestCounter _counter = new();
    private readonly CountingProxy[] _proxies;
    private readonly string[] _groups = [.. Enumerable.Range(0, GroupCount).Select(number => $"g{number}")];
    private readonly List<string> _excessive = [];
    private readonly TempFolder _store = new();
    private MonitoredCluster _cluster = null!;

    public RequestCountTests() => _proxies = [new(_counter), new(_counter), new(_counter)];

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        Array.ForEach(_proxies, proxy => proxy.Dispose());
        _store.Dispose();
    }

    [Fact]
    public async Task Commands_scripts_and_console_send_a_bounded_number_of_requests()
    {
        await StartAsync();
        await using var console = new SeparateConsole(_cluster.Brokers);
        var offsets = _cluster.Nodes[0].At("offsets.json");
        var entries = Enumerable.Range(0, PartitionCount).Select(number => $$"""{"topic":"big","partition":{{number}},"offset":0}""");
        File.WriteAllText(offsets, $$"""{"version":1,"partitions":[{{string.Join(',', entries)}}]}""");
        string[] reads =
        [
            "doctor",
            "cluster info",
            "cluster can-stop 1",
            "cluster rebalance",
            "cluster reassign",
            "cluster elect",
            "cluster quorum",
            "cluster reassign big -r 2",
            "cluster reassign --wait",
            "topic list",
            "topic describe big",
            "topic delete big",
            "topic trim big --before -1h",
            "config get topic big",
            "group list",
            "group describe g1",
            "group lag g1",
            "group lag s1",
            "group seek g0 --topic big --to start --execute",
            "txn list",
            "txn abort --topic big",
            "schedule list",
            "kafka-topics --describe",
            "kafka-get-offsets --topic big",
            "kafka-log-dirs --describe",
            "kafka-configs --describe --entity-type groups",
            "kafka-configs --describe --entity-type topics",
            "kafka-leader-election --election-type preferred --all-topic-partitions",
            "kafka-reassign-partitions --list",
            "kafka-consumer-groups --list",
            "kafka-consumer-groups --describe --all-groups --verbose",
            "kafka-consumer-groups --describe --all-groups --members",
            "kafka-consumer-groups --describe --all-groups --state",
            "kafka-consumer-groups --reset-offsets --all-groups --all-topics --to-latest --dry-run",
            $"kafka-delete-records --offset-json-file {offsets}",
        ];
        foreach (var line in reads)
        {
            await RunAsync(line);
        }

        string[] pages =
        [
            "",
            "topics",
            "topic?topic=big",
            "topic-groups?topic=big",
            "groups",
            "groups?q=s",
            "group?group=g0",
            "group?group=s0",
            "cluster",
            "broker?broker=1",
            "reassignments",
            "transactions",
            "record?topic=big&partition=0&offset=0",
            "search?topic=big",
            "search?topic=big&from=oldest&filter=absent",
            "export?topic=big",
        ];
        _counter.Statistics.Clear();
        foreach (var page in pages)
        {
            await CountAsync(page, async () => (await console.Browser.Http.GetAsync(page)).EnsureSuccessStatusCode());
        }

        Assert.DoesNotContain(StatisticsKind.Tiers, _counter.Statistics);
        var export = await console.Browser.Http.GetStringAsync("export?topic=big&uncommitted=on");
        Assert.Equal(PartitionCount, export.Count(letter => letter == '\n'));
        await CountAsync("reset-offsets", async () =>
        {
            var review = await console.Browser.SubmitAsync("reset-offsets?group=g1", "Review");
            Assert.Contains("Reset the offsets", (await console.Browser.SubmitAsync(review, "Reset offsets")).Text);
        });
        await RunAsync("topic purge big --execute");
        TopicPartition[] partitions = [.. Enumerable.Range(0, PartitionCount).Select(number => new TopicPartition("big", number))];
        Assert.All((await _cluster.Admin.Topics.GetBeginningOffsetsAsync(partitions)).Values, start => Assert.Equal(1, start));
        await CountAsync("purge-topic", async () =>
            Assert.Contains(
                "Deleted the records",
                (await console.Browser.SubmitAsync("purge-topic?topic=big", "Delete records", ("confirmation", "big"))).Text
            )
        );
        await RunAsync($"group delete {string.Join(' ', _groups)}");
        await RunAsync("kafka-consumer-groups --delete --all-groups");
        Assert.DoesNotContain(await _cluster.Admin.Groups.ListAsync(), group => group.Kind != GroupKind.Share);
        Assert.True(_excessive.Count == 0, string.Join('\n', _excessive));
    }

    [Fact]
    public async Task Tiered_cluster_has_the_same_limit()
    {
        // Every replica runs its tasks in each interval. At a shorter one, they would saturate the brokers.
        await StartAsync(
            "remote.log.storage.system.enable=true",
            $"rsm.config.storage.root={_store.Path}",
            $"remote.log.manager.task.interval.ms={2 * PartitionCount}"
        );
        Assert.Equal(0, (await _cluster.RunAsync("config set topic big remote.storage.enable=true")).Code);
        await OperatedCluster.UntilAsync(async () => (await _cluster.RunAsync("tier status big")).Code == 0);

        await RunAsync("doctor");
        Assert.DoesNotContain(ApiKey.StreamsGroupDescribe, _counter.Requests);
        await RunAsync("tier status");
        Assert.True(_excessive.Count == 0, string.Join('\n', _excessive));
    }

    private async Task StartAsync(params string[] settings)
    {
        // By default, each node may use half of the process's file descriptors, and the brokers of other tests then reject connections.
        _cluster = await MonitoredCluster.StartAsync(_proxies, [.. settings, "barnabas.log.max.open.files=1000"]);
        await _cluster.Admin.Topics.CreateAsync(new NewTopic("big", PartitionCount, 3));
        await using var producer = new Producer<byte[]?, byte[]>(new ProducerOptions { BootstrapServers = _cluster.Brokers });
        await Task.WhenAll(
            Enumerable
                .Range(0, PartitionCount)
                .Select(number =>
                    producer.SendAsync(new("big", null, Encoding.UTF8.GetBytes($"v{number}")) { Partition = number }).AsTask()
                )
        );
        foreach (var (number, group) in _groups.Index())
        {
            await _cluster.Admin.Groups.SetOffsetsAsync(
                group,
                new Dictionary<TopicPartition, GroupOffset> { [new("big", number)] = new(0) }
            );
        }

        foreach (var number in Enumerable.Range(0, GroupCount))
        {
            await _cluster.Admin.ShareGroups.SetOffsetsAsync(
                $"s{number}",
                new Dictionary<TopicPartition, long> { [new("big", number)] = 0 }
            );
        }
    }

    // The doctor may find a problem of the host.
    private Task RunAsync(string line) => CountAsync(line, async () =>
        {
            var result = await _cluster.RunAsync(line);
            Assert.True(
                result.Code == 0 || (line == "doctor" && !result.Output.Contains("unknown")),
                $"{line}: {result.Errors}{result.Output}"
            );
        });

    private async Task CountAsync(string name, Func<Task> operation)
    {
        _counter.Restart();
        await operation();
        var sent = _counter.Requests.Where(api => api != ApiKey.ApiVersions).ToList();
        if (sent.Count > MaxRequests)
        {
            _excessive.Add($"{name[..Math.Min(name.Length, 80)]}: {string.Join(", ", sent.CountBy(api => api))}");
        }
    }
}

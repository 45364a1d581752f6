using Barnabas.Client.Administering;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Declarations;

/// <summary>Applies files to a cluster that operators and other programs change too.</summary>
[Trait("Category", "Slow")]
public sealed class SharedClusterTests : IAsyncLifetime
{
    private DeclaredCluster _cluster = null!;

    public async ValueTask InitializeAsync() =>
        _cluster = await DeclaredCluster.StartAsync("min.insync.replicas=2", "log.retention.hours=1");

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Allowed_drift_is_a_warning_and_the_other_changes_are_applied()
    {
        await _cluster.ExecuteAsync("topics: [{name: a, partitions: 3}, {name: b}]");
        const string Yaml = """
            topics: [{name: a, partitions: 2, config: {retention.ms: 7000}}, {name: b, partitions: 2, replicationFactor: 3}]
            schedules: [{name: later, target: a}]
            """;
        var rows = await _cluster.ExecuteAsync(Yaml, "--allow-drift");
        Assert.All(["a retention.ms", "b partitions 1 2"], text => Assert.Contains(text, string.Concat(rows)));
        Assert.Equal(3, (await _cluster.Admin.Topics.DescribeAsync("later")).Partitions.Count);
        Assert.Contains("a has 3 partitions", (await _cluster.ApplyAsync(Yaml, "--allow-drift")).Errors);
    }

    [Fact]
    public async Task Pruning_keeps_the_state_of_Streams_and_Connect()
    {
        await _cluster.ExecuteAsync(
            """
            topics:
            - name: shop-KTABLE-FK-JOIN-SUBSCRIPTION-REGISTRATION-0000000006-topic
            - name: shop-customers-subscription-response-topic
            - name: connect-cluster-offsets
            - name: my_connect_statuses
            - name: schema-changes.inventory
            - name: connection-status
            - name: a
            """
        );
        Assert.StartsWith(
            "delete topic connection-status ",
            Assert.Single(await _cluster.PlanAsync("topics: [{name: a}]", "--prune topics"))
        );
    }

    [Fact]
    public async Task Pruning_deletes_only_within_the_owned_prefixes()
    {
        await _cluster.ExecuteAsync("topics: [{name: shop.a}, {name: shop.b}, {name: other}]");
        const string Yaml = "topics: [{name: shop.a}]\nownedTopicPrefixes: ";
        Assert.StartsWith("delete topic shop.b ", Assert.Single(await _cluster.ExecuteAsync(Yaml + "[shop.]", "--prune topics")));
        foreach (var invalid in (string[])["", "[]", "['']", "['shop*']"])
        {
            await _cluster.AssertRejectedAsync(Yaml + invalid, "line 2: ", "--prune topics");
        }
    }

    [Fact]
    public async Task Concurrent_runs_of_one_file_all_succeed()
    {
        foreach (var (topics, partitions) in ((int, int)[])[(20, 1), (20, 2), (1, 2)])
        {
            var yaml = CreateFile(topics, $"partitions: {partitions}, config: {{retention.ms: 7000}}");
            Assert.All(await ApplyConcurrentlyAsync(yaml, yaml, yaml), result => Assert.True(result.Code == 0, result.Errors));
            await Polling.Until(async () => (await _cluster.PlanAsync(yaml, "--prune topics")).Length == 0);
        }
    }

    [Fact]
    public async Task Concurrent_runs_with_incompatible_entries_do_not_both_succeed() =>
        Assert.Contains(
            await ApplyConcurrentlyAsync("topics: [{name: a}, {name: b}]", "topics: [{name: a}]\nschedules: [{name: b, target: a}]"),
            result => result.Code == 1
        );

    [Fact]
    public async Task Doctor_reports_a_denial_that_matches_nothing()
    {
        await _cluster.ExecuteAsync("acls: [{principal: 'test-*', operations: Read, resource: 'topic:cards', permission: deny}]");
        Assert.Matches("(?m)^the denial of Read on 'topic:cards' .* matches nothing", (await _cluster.RunAsync("doctor")).Output);
    }

    [Fact]
    public async Task Doctor_reports_overridden_keys()
    {
        Assert.DoesNotContain("has no effect", (await _cluster.RunAsync("doctor")).Output);
        Assert.Equal(0, (await _cluster.RunAsync("config set broker all min.insync.replicas=1 log.retention.ms=7200000")).Code);
        await Polling.Until(async () =>
            (await _cluster.Admin.Configs.DescribeAsync(ConfigResource.Broker(1))).Any(entry =>
                entry is { Name: "log.retention.ms", Value: "7200000" }
            )
        );
        var report = (await _cluster.RunAsync("doctor")).Output;
        Assert.Matches("(?m)^min.insync.replicas=2 of node 1 .*'barnabas config set broker all min.insync.replicas=2'", report);
        Assert.Contains("note: log.retention.hours=1 of node 1 has no effect", report);
    }

    private static string CreateFile(int topics, string fields) =>
        "topics:\n" + string.Concat(Enumerable.Range(0, topics).Select(index => $"- {{name: t{index}, {fields}}}\n"));

    private Task<ShellResult[]> ApplyConcurrentlyAsync(params string[] files) =>
        Task.WhenAll(
            files.Select(
                (yaml, index) =>
                    InProcessCommands.RunAsync([
                        "apply",
                        _cluster.Save($"{index}.yaml", yaml),
                        "--prune",
                        "topics",
                        "--execute",
                        "-b",
                        _cluster.Address,
                    ])
            )
        );
}

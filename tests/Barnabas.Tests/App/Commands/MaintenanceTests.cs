using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Diagnosis;
using Barnabas.Protocol;
using Barnabas.Tests.WebConsole;
using static Barnabas.Tests.App.Commands.OperatedCluster;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests what drains and reassignments leave behind, and how the other commands and the console report it.</summary>
[Trait("Category", "Slow")]
public sealed class MaintenanceTests : IAsyncLifetime
{
    private OperatedCluster _cluster = null!;

    private Admin Admin => _cluster.Admin;

    private string Brokers => _cluster.Nodes.BootstrapServers;

    public async ValueTask InitializeAsync() => _cluster = await OperatedCluster.StartAsync([new("offsets.topic.num.partitions", "2")]);

    public async ValueTask DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Drained_broker_receives_no_replica_until_the_drain_is_reversed(bool isDown)
    {
        await _cluster.CreateTopicAsync("t", "1,1,2,2");
        await (isDown ? _cluster.StopAsync(3) : Task.CompletedTask);
        var drained = await _cluster.ExpectAsync("decommission 3 --drain --execute", "node 3: drained");
        await (isDown ? _cluster.Nodes.RestartAsync(3) : Task.CompletedTask);
        _cluster.Stopped.Clear();

        await Admin.Topics.CreateAsync(new NewTopic("new", 6, 1));
        await _cluster.ExpectAsync("decommission 2 --drain --execute", "node 2: drained");
        await _cluster.ExpectAsync("rebalance --execute", "receives no replicas");
        Assert.All((await Admin.Topics.ListAsync()).SelectMany(topic => topic.Partitions), each => Assert.DoesNotContain(3, each.Replicas));
        var manual = new NewTopic("manual")
        {
            ReplicaAssignment =
            [
                [3],
            ],
        };
        Assert.Contains("cordoned", (await Assert.ThrowsAsync<AdminException>(() => Admin.Topics.CreateAsync(manual))).Message);
        var move = new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new("t", 0)] = [3] };
        Assert.Equal(
            ErrorCode.InvalidReplicaAssignment,
            (await Assert.ThrowsAsync<AdminException>(() => Admin.Replicas.ReassignAsync(move))).Error
        );

        await PrintedCommands.ApplyAllAsync(drained, Brokers);
        await _cluster.ExpectAsync("reassign t -p 0 --to 3 --execute", "reassigned 1 partition");
    }

    [Fact]
    public async Task Reversal_of_a_drain_restores_the_cordon_of_a_directory()
    {
        var path = (await Admin.Replicas.ListLogDirsAsync([3], null, default)).Single().Path;
        await Admin.Configs.SetAsync(ConfigResource.Broker(3), new Dictionary<string, string?> { ["cordoned.log.dirs"] = path });
        await WaitForCordonAsync(path);
        var reversal = $"'barnabas config set broker 3 cordoned.log.dirs={path}'";
        Assert.Contains(reversal, await _cluster.ExpectAsync("decommission 3 --drain --execute", "node 3: drained"));
        await WaitForCordonAsync("*");
        Assert.Contains(reversal, await _cluster.ExpectAsync("decommission 3 --drain --execute", "node 3: drained"));
        Assert.Contains(reversal, (await InProcessCommands.RunAsync(["doctor", "-b", Brokers])).Output);
        await PrintedCommands.ApplyAllAsync(reversal, Brokers);
        await WaitForCordonAsync(path);
        Assert.DoesNotContain(await Admin.Configs.DescribeAsync(ConfigResource.Broker(3)), entry =>
            entry.Name == DecommissionKeys.PreviousCordon
        );

        Task WaitForCordonAsync(string value) =>
            UntilAsync(async () =>
                (await Admin.Configs.DescribeAsync(ConfigResource.Broker(3))).Any(entry =>
                    entry.Name == "cordoned.log.dirs" && entry.Value == value
                )
            );
    }

    [Fact]
    public async Task Unknown_node_is_neither_drained_nor_decommissioned()
    {
        foreach (var line in new[] { "22 --drain --execute", "22 --execute", "22", "2 22 --drain --execute" })
        {
            var result = await _cluster.RunAsync($"decommission {line}");
            Assert.Equal(1, result.Code);
            Assert.Contains("no node 22; it has 1, 2, 3", result.Errors);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Advice_leads_to_the_drain_of_one_of_three_brokers(bool isDown)
    {
        await _cluster.CreateTopicAsync("t", "1:2:3,3:1:2");
        await _cluster.CreateTopicAsync("-u", "3:2:1");
        await Admin.Groups.SetOffsetsAsync("g", new Dictionary<TopicPartition, GroupOffset> { [new("t", 0)] = new(0) });
        await (isDown ? _cluster.StopAsync(3) : Task.CompletedTask);
        await _cluster.WaitAsync("t", partitions => partitions.All(each => each.Isr.Count == (isDown ? 2 : 3)));
        var advice = await _cluster.ExpectAsync("decommission 3 --drain", "needs 3 brokers", code: 1);
        await PrintedCommands.ApplyAllAsync(advice, Brokers);
        await _cluster.ExpectAsync("decommission 3 --drain --execute", "node 3: drained");
        await _cluster.WaitAsync("t", partitions => partitions.All(each => each.Replicas.Order().SequenceEqual([1, 2])));
    }

    [Fact]
    public async Task Implied_change_of_the_replication_factor_is_announced_and_reported()
    {
        await _cluster.CreateTopicAsync("t", "1:2:3,2:3:1");
        await _cluster.ExpectAsync("reassign t -p 0 --to 3", "the replication factor of t-0 changes from 3 to 1");
        var alias = await ReassignWithAliasAsync("[3]");
        Assert.Contains("the replication factor of t-0 changes from 3 to 1", alias.Errors);
        await _cluster.AssertReplicasAsync("t", "3,2:3:1");
        await PrintedCommands.ApplyAllAsync(await FindAsync("uneven"), Brokers);
        await _cluster.WaitAsync("t", partitions => partitions.All(each => each.Replicas.Count == 3));
    }

    [Fact]
    public async Task Adding_replica_is_no_under_replication_and_the_consoles_cancellation_removes_the_throttles_of_the_alias()
    {
        await _cluster.CreateTopicAsync("t", "1:2", isFilled: true);
        Assert.Equal(0, (await ReassignWithAliasAsync("[1,3]", "--throttle", "1024")).Code);
        await _cluster.WaitAsync("t", partitions => partitions[0].Replicas.Count == 3);
        await using var console = new SeparateConsole(Brokers);
        string[] shown =
        [
            (
                await InProcessCommands.RunAsync([
                    "kafka-topics",
                    "--describe",
                    "--under-replicated-partitions",
                    "--bootstrap-server",
                    Brokers,
                ])
            ).Output,
            string.Concat((await DiagnoseAsync()).Where(each => each.Contains("under-replicated") || each.Contains("throttle"))),
            string.Concat((await console.Browser.GetAsync("topics")).Rows.Select(row => row[1]).Except(["in sync"])),
        ];
        Assert.All(shown, text => Assert.Equal("", text));
        await _cluster.ExpectAsync("info", "0 under-replicated, 1 moving");
        Assert.Contains("in sync", (await console.Browser.GetAsync("topic?topic=t")).Text);
        Assert.Matches("Under-replicated ?0", (await console.Browser.GetAsync("cluster")).Text);

        Assert.Contains("Cancelled 1 move", (await console.Browser.SubmitAsync("cancel-reassignments", "Cancel reassignments")).Text);
        await _cluster.AssertThrottlesAsync("t");
    }

    [Theory]
    [InlineData("050000", "0:1,00:1")]
    [InlineData("50000", "0:1")]
    public async Task Throttle_without_a_move_is_reported_with_the_command_that_removes_it(string rate, string replicas)
    {
        await _cluster.CreateTopicAsync("t", "1:2");
        await Admin.Configs.SetAsync(
            ConfigResource.Broker(2),
            new Dictionary<string, string?> { ["follower.replication.throttled.rate"] = rate }
        );
        await Admin.Configs.SetAsync(
            ConfigResource.Topic("t"),
            new Dictionary<string, string?> { ["leader.replication.throttled.replicas"] = replicas }
        );
        await _cluster.AssertThrottlesAsync(
            "t",
            $"2 follower.replication.throttled.rate={rate}",
            $"t leader.replication.throttled.replicas={replicas}"
        );
        await PrintedCommands.ApplyAllAsync(await FindAsync("throttle", count: 2), Brokers);
        await _cluster.AssertThrottlesAsync("t");
    }

    [Fact]
    public async Task Overview_lists_an_offline_partition_first_and_merges_the_topics_of_one_cause()
    {
        foreach (var name in "abcdef")
        {
            await _cluster.CreateTopicAsync($"{name}", "1:2:3");
        }

        await _cluster.CreateTopicAsync("scratch", "3");
        await _cluster.StopAsync(3);
        await _cluster.WaitAsync("scratch", partitions => partitions[0].Leader is null);
        await _cluster.WaitAsync("f", partitions => partitions[0].Isr.Count == 2);
        await using var console = new SeparateConsole(Brokers);
        var items = (await console.Browser.GetAsync("")).Document.QuerySelectorAll(".notice li").Select(item => item.TextContent).ToList();
        Assert.StartsWith("scratch-0 has no leader", items[0]);
        Assert.StartsWith("a, b, c, d, e, f are under-replicated", Assert.Single(items, item => item.Contains("under-replicated")));
    }

    private async Task<List<string>> DiagnoseAsync() =>
        [.. (await new ClusterDiagnosis(Admin).RunAsync(default).ToListAsync()).Where(each => each.IsProblem).Select(each => each.Message)];

    private async Task<string> FindAsync(string word, int count = 1)
    {
        List<string> found = [];
        await UntilAsync(async () => (found = (await DiagnoseAsync()).FindAll(each => each.Contains(word))).Count == count);
        return string.Join('\n', found);
    }

    private Task<ShellResult> ReassignWithAliasAsync(string replicas, params string[] options)
    {
        var path = Path.Join(_cluster.Nodes.DataDirectory, "plan.json");
        File.WriteAllText(path, $$"""{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":{{replicas}}}]}""");
        return InProcessCommands.RunAsync([
            "kafka-reassign-partitions",
            "--execute",
            "--reassignment-json-file",
            path,
            "--bootstrap-server",
            Brokers,
            .. options,
        ]);
    }
}

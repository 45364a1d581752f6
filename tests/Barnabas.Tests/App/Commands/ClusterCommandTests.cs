using System.Text;
using Barnabas.App.Commands;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Decommissioning;
using Barnabas.Operations.Reassigning;
using static Barnabas.Tests.App.Commands.OperatedCluster;

namespace Barnabas.Tests.App.Commands;

public sealed class ClusterCommandTests : IAsyncLifetime
{
    private OperatedCluster _cluster = null!;

    private Admin Admin => _cluster.Admin;

    public async ValueTask InitializeAsync() => _cluster = await OperatedCluster.StartAsync();

    public async ValueTask DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Rebalance_and_replication_factor_change_only_with_execute()
    {
        await _cluster.CreateTopicAsync("t", string.Join(',', Enumerable.Repeat(1, 6)), isFilled: true);
        Assert.Contains("Add --execute", await _cluster.ExpectAsync("rebalance", "6 -> 2"));
        Assert.Equal(4, (await _cluster.RunAsync("rebalance -o jsonl")).Lines.Length);
        await _cluster.ExpectAsync("rebalance --throttle 1GB --execute", "reassigned 4 partitions");
        await _cluster.WaitAsync("t", partitions => partitions.All(each => each.Replicas is [var only] && each.Leader == only));
        await _cluster.ExpectAsync("rebalance", "the cluster is balanced");
        await _cluster.AssertThrottlesAsync("t");

        await _cluster.ExpectAsync("reassign t -r 3 --execute", "reassigned 6 partitions");
        await _cluster.WaitAsync("t", partitions => partitions.All(each => each.Isr.Count == 3 && each.Leader == each.Replicas[0]));
        await Admin.Configs.SetAsync(ConfigResource.Topic("t"), new Dictionary<string, string?> { ["min.insync.replicas"] = "2" });
        await _cluster.ExpectAsync("reassign t -r 1", "its min.insync.replicas is 2", code: 1);
        await _cluster.ExpectAsync("reassign t -r 2 --execute", "reassigned 6 partitions");
        await _cluster.ExpectAsync("info -o jsonl", "\"node\":3,\"roles\":\"broker,controller\",\"state\":\"up\"");
        await _cluster.WaitAsync("t", partitions =>
            partitions.SelectMany(each => each.Replicas).CountBy(id => id).All(each => each.Value == 4)
        );
        await AssertRecordsAsync(6);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Interrupted_move_keeps_running_and_the_operators_throttles_survive_its_cancellation_and_completion()
    {
        await _cluster.CreateTopicAsync("t", "1,1,1", isFilled: true);
        string[] own = ["1 leader.replication.throttled.rate=2000", "t follower.replication.throttled.replicas=0:2,7:3"];
        await SetAsync(ConfigResource.Broker(1), own[0]);
        await SetAsync(ConfigResource.Topic("t"), own[1]);
        await _cluster.AssertThrottlesAsync("t", own);
        await _cluster.ExpectAsync("reassign t --to 2 --throttle 1024", "exceeds the throttle", code: 1);

        using var interrupt = new CancellationTokenSource();
        var command = _cluster.Start("reassign t --to 2 --throttle 2000 --batch 2 --execute", interrupt.Token);
        await UntilAsync(async () => (await Admin.Replicas.ListReassignmentsAsync()).Count > 0);
        await interrupt.CancelAsync();
        Assert.Equal(CommandRunner.Interrupted, await command);
        Assert.Equal([0, 1], (await Admin.Replicas.ListReassignmentsAsync()).Select(each => each.Partition.Partition));
        await _cluster.ExpectAsync("reassign -o jsonl", "\"partition\":1,\"replicas\":[1],\"newReplicas\":[2]");
        await _cluster.ExpectAsync("rebalance --execute", "another reassignment is moving t-0, t-1", code: 1);
        await _cluster.ExpectAsync("reassign --cancel", "Add --execute");
        await _cluster.ExpectAsync("reassign --cancel --execute", "cancelled 2 moves");
        await _cluster.AssertReplicasAsync("t", "1,1,1");
        await _cluster.AssertThrottlesAsync("t", own);

        // Cancelling from another process also stops the batches that have not started.
        var second = _cluster.RunAsync("reassign t --to 2 --throttle 2000 --batch 1 --execute");
        await UntilAsync(async () => (await Admin.Replicas.ListReassignmentsAsync()).Count > 0);
        await _cluster.ExpectAsync("reassign --cancel --execute", "cancelled 1 move");
        Assert.Contains("no further moves were started", (await second).Errors);
        Assert.Empty(await Admin.Replicas.ListReassignmentsAsync());
        await _cluster.AssertThrottlesAsync("t", own);

        // A higher throttle from another process lets the remaining batches complete.
        await SetAsync(ConfigResource.Broker(1), "1 leader.replication.throttled.rate");
        await _cluster.AssertThrottlesAsync("t", own[1]);
        var third = _cluster.RunAsync("reassign t --to 2 --throttle 2000 --batch 1 --execute");
        await UntilAsync(async () => (await Admin.Replicas.ListReassignmentsAsync()).Count > 0);
        await _cluster.ExpectAsync("reassign --throttle 1GiB --execute", "the throttle is now 1 GiB/s");
        Assert.Contains("reassigned 3 partitions", (await third).Errors);
        await _cluster.AssertReplicasAsync("t", "2,2,2");
        await _cluster.AssertThrottlesAsync("t", own[1]);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Plan_file_is_read_in_any_encoding_and_an_invalid_one_changes_nothing()
    {
        await _cluster.CreateTopicAsync("t", "1,1");
        var path = Path.Join(_cluster.Nodes.DataDirectory, "plan.json");
        const string first = """{"topic":"t","partition":0,"replicas":[2,3]}""";
        foreach (
            var (entries, error) in new[]
            {
                ($"{first},{first}", "entry 2: t-0 is listed twice"),
                ($"{first},", "line 2, column"),
                (first.Replace("3", "2"), "a broker twice"),
                (first.Replace("2,3", ""), "is empty"),
                (first.Replace("0", "\"0\""), "must be a number"),
                ("7", "expected an object"),
                (first.Replace("}", ",\"replicas\":[1]}"), "Duplicate"),
                (first.Replace("}", ",\"log_dirs\":[\"any\"]}"), "for each replica"),
                (first.Replace("\"t\"", "\"\\ud800\""), "needs text"),
                (first.Replace("3", "9"), "no broker 9"),
            }
        )
        {
            File.WriteAllText(path, $"{{\"version\":1,\n\"partitions\":[{entries}]}}");
            await _cluster.ExpectAsync($"reassign --file {path} --execute", error, code: 1);
        }

        foreach (var encoding in new[] { new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode })
        {
            File.WriteAllText(path, $"{{\"partitions\":\r\n[{first}]}}\r\n", encoding);
            await _cluster.ExpectAsync($"reassign --file {path} -o jsonl", "\"replicas\":[1],\"newReplicas\":[2,3]");
        }

        await _cluster.ExpectAsync($"reassign t -p 1 --to 3,1 --save {path}", "the file exists", code: 1);
        await _cluster.ExpectAsync($"reassign t -p 1 --to 3,1 --save {path}2", "Add --execute");
        await _cluster.ExpectAsync($"reassign --file {path}2 --execute", "reassigned 1 partition");
        await _cluster.WaitAsync("t", partitions => partitions is [{ Replicas: [1] }, { Replicas: [3, 1], Leader: 3 }]);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Elections_restore_the_preferred_leader_and_warn_before_losing_data()
    {
        await _cluster.CreateTopicAsync("t", "3:1");
        await _cluster.StopAsync(3);
        await _cluster.ExpectAsync("elect --execute", "the preferred replica of t-0 is not in the ISR", code: 1);
        await _cluster.ExpectAsync("info", "down");
        await _cluster.Nodes.RestartAsync(3);
        _cluster.Stopped.Clear();
        await _cluster.ExpectAsync("elect t --execute", "elected 1 leader");
        await _cluster.WaitAsync("t", partitions => partitions[0].Leader == 3);

        // The throttle keeps the new replica out of the ISR.
        await _cluster.CreateTopicAsync("lone", "2", isFilled: true);
        using var interrupt = new CancellationTokenSource();
        var command = _cluster.Start("reassign lone --to 2,1 -p 0 --throttle 1024 --execute", interrupt.Token);
        await UntilAsync(async () => (await Admin.Replicas.ListReassignmentsAsync()).Count > 0);
        await interrupt.CancelAsync();
        await command;
        await _cluster.StopAsync(2);
        await _cluster.ExpectAsync("elect --unclean", "an unclean election loses data");
        await _cluster.ExpectAsync("elect lone -p 0 --unclean --execute", "elected 1 leader");
        await _cluster.WaitAsync("lone", partitions => partitions[0].Leader == 1);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Decommission_resumes_after_an_interruption_at_every_step()
    {
        await _cluster.CreateTopicAsync("t", "3:1,2:3,3:2", isFilled: true);
        await _cluster.ExpectAsync("decommission 3 --execute", "the quorum is static", code: 1);
        await _cluster.ExpectAsync("quorum remove 3 --execute", "the quorum is static", code: 1);
        await _cluster.ExpectAsync("features set kraft.version=1 --execute", "the feature levels were changed");
        await _cluster.ExpectAsync("quorum", "Dynamic quorum");
        await _cluster.ExpectAsync("quorum remove 3 --execute", "node 3 is no longer a voter");
        await _cluster.ExpectAsync("quorum add 3 CONTROLLER://127.0.0.1:" + (_cluster.Nodes.GetPort(3) + 3) + " --execute", "a voter");
        await _cluster.ExpectAsync("decommission 2 3", "needs 2 brokers", code: 1);

        Assert.Equal(["move 1", "move 2", "move 3", "Stop", "RemoveVoter", "Unregister"], await DecommissionWithInterruptionsAsync(3));
        await _cluster.AssertThrottlesAsync("t");
        await _cluster.WaitAsync("t", partitions => partitions.All(each => each.Replicas.Order().SequenceEqual([1, 2])));
        await _cluster.ExpectAsync("decommission 3 --execute", "node 3 is not in the cluster, which has the nodes 1, 2");

        // The last two voters need each other, so this node must leave the quorum before it stops.
        await _cluster.ExpectAsync("reassign t --to 1 -r 1 --execute", "reassigned 3 partitions");
        await _cluster.AssertReplicasAsync("t", "1,1,1");
        Assert.Equal(["RemoveVoter", "Stop", "Unregister"], await DecommissionWithInterruptionsAsync(2));
        await _cluster.ExpectAsync("decommission 1 --execute", "no running broker", code: 1);
        await _cluster.ExpectAsync("quorum", "1 of 1 voter available");
        await AssertRecordsAsync(3);
    }

    // Interrupts the decommission at each event that it has not reported before, and starts a new one. Returns the events.
    private async Task<List<string>> DecommissionWithInterruptionsAsync(int node)
    {
        var events = new List<string>();
        while (true)
        {
            using var interrupt = new CancellationTokenSource();
            void Report(string name)
            {
                if (!events.Contains(name))
                {
                    events.Add(name);
                    interrupt.Cancel();
                    interrupt.Token.ThrowIfCancellationRequested();
                }
            }

            var decommission = new Decommission(Admin, [node]);
            DecommissionPlan plan = null!;
            await UntilAsync(async () => (plan = await decommission.PlanAsync(default)).Moves.Problems.Count == 0);
            var moves = events.Count(name => name.StartsWith("move", StringComparison.Ordinal));
            var hasNewMove = plan.Moves.Moves.Any(move => !move.IsRunning);
            void ReportProgress(MoveProgress progress)
            {
                if (hasNewMove && progress.Completed >= plan.Moves.Moves.Count(move => move.IsRunning))
                {
                    Report($"move {moves + 1}");
                }
            }

            try
            {
                var limits = new MoveLimits(1, 1L << 30);
                await decommission.RunAsync(plan, limits, ReportProgress, step => Report($"{step.Action}"), interrupt.Token);
                return events;
            }
            catch (OperationCanceledException) when (interrupt.IsCancellationRequested)
            {
                await (events[^1] == "Stop" ? _cluster.StopAsync(node) : Task.CompletedTask);
            }
        }
    }

    private async Task AssertRecordsAsync(int partitions)
    {
        var ends = await Admin.Topics.GetEndOffsetsAsync([.. Enumerable.Range(0, partitions).Select(i => new TopicPartition("t", i))]);
        Assert.All(ends.Values, end => Assert.Equal(RecordsPerPartition, end));
    }

    private Task SetAsync(ConfigResource resource, string setting) =>
        Admin.Configs.SetAsync(
            resource,
            new Dictionary<string, string?> { [setting.Split(' ', '=')[1]] = setting.Split('=').ElementAtOrDefault(1) }
        );
}

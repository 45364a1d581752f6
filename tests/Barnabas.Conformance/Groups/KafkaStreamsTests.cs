using System.Diagnostics;
using System.Text.RegularExpressions;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Groups;

/// <summary>
/// Runs a Kafka Streams application with state, repartitioning and exactly-once processing as docs/develop/kafka-streams.md describes.
/// </summary>
public sealed class KafkaStreamsTests(ITestOutputHelper output) : IDisposable
{
    private const string Group = WorkloadProcess.Application;

    // Both subtopologies have one task for each input partition. Only the second has state, and therefore standby tasks.
    private const int Tasks = 2 * WorkloadProcess.Partitions,
        StatefulTasks = WorkloadProcess.Partitions;

    private static readonly Dictionary<string, string> Settings = new Dictionary<string, string>
    {
        ["offsets.topic.replication.factor"] = "3",
        ["transaction.state.log.replication.factor"] = "3",
        ["min.insync.replicas"] = "2",
        ["transaction.state.log.min.isr"] = "2",
        ["broker.session.timeout.ms"] = "2000",
        ["broker.heartbeat.interval.ms"] = "400",
        ["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = "200",
        ["group.streams.initial.rebalance.delay.ms"] = "0",
    }
        .Concat(GroupTimings.Create(heartbeatMs: 300, sessionMs: 300_000))
        .ToDictionary();

    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private BrokerProcess[] _nodes = [];

    public void Dispose() => Array.ForEach(_nodes, node => node.Dispose());

    [BrokerFact(Need.Kafka44, Need.KafkaStreams), Trait("Category", "Slow")]
    public async Task Results_are_exact_while_brokers_and_instances_are_killed_and_the_protocol_changes()
    {
        using var program = WorkloadProcess.Compile();
        _nodes = BrokerProcess.StartQuorum(3, Settings);
        var bootstrap = string.Join(',', _nodes.Select(node => node.Bootstrap));
        await using var admin = new Admin(new AdminOptions { BootstrapServers = bootstrap, CallTimeout = Polling.Limit });
        Polling.Until(() => admin.Cluster.DescribeAsync().Result.Brokers.Count(broker => !broker.IsFenced) == _nodes.Length);
        await WorkloadProcess.CreateTopicsAsync(admin);
        var streams = string.Join(';', Snippets.Commands(Snippets.With("docs/develop/kafka-streams.md", "group.protocol=streams")));
        Run(Snippets.With("docs/develop/kafka-streams.md", "streams.num.standby.replicas"));

        // The first instance shares its JVM with the producer and with the reader that checks every result.
        using var first = new WorkloadProcess(program, "Workload", bootstrap);
        first.Send($"start-streams {streams}");
        using (var second = new WorkloadProcess(program, "Totals", bootstrap))
        {
            // The open transaction of a killed instance blocks its successor until the transaction times out.
            second.Run($"{streams};transaction.timeout.ms=5000");
            WaitForTasks(instances: 2, standbys: StatefulTasks);
            Sync("two instances run");
            CheckTools(_nodes[0].Bootstrap);
            AssertEventually("Stable", () => Run(Snippets.With("docs/develop/kafka-streams.md", "group describe")));

            await KillCoordinatorAsync();
            WaitForTasks(instances: 2, standbys: StatefulTasks);
            second.Run("check");
        }

        // The next coordinator finds the killed instance in the log, and must expire it with the new timeout.
        Run($"barnabas config set group {Group} streams.session.timeout.ms=3000");
        await KillCoordinatorAsync();
        WaitForTasks(instances: 1, standbys: 0);

        foreach (var (settings, kind) in new[] { ("group.protocol=classic", GroupKind.Classic), (streams, GroupKind.Streams) })
        {
            first.Run("stop-streams");
            WaitUntilEmpty();
            first.Send($"start-streams {settings}");
            Sync($"the protocol is {kind}");
            Assert.Equal(kind, (await admin.Groups.DescribeAsync(Group)).Kind);
        }

        // An operator who disables the feature can still delete the groups that it leaves behind.
        first.Run("stop");
        WaitUntilEmpty();
        await admin.Cluster.SetFeatureAsync("streams.version", 0, FeatureChange.SafeDowngrade);
        Run($"barnabas group delete {Group} --execute");

        void WaitUntilEmpty() => Polling.Until(() => admin.Groups.DescribeAsync(Group).Result.Members.Count == 0);

        void Sync(string step)
        {
            first.Run("sync");
            output.WriteLine($"{_watch.Elapsed.TotalSeconds:F1} s: {step}");
        }

        string Run(string command)
        {
            var result = Command.Run(Checkout.Program, [.. command.Trim().Split(' ').Skip(1), "-b", bootstrap]).Succeeded();
            return result.Errors + result.Text;
        }

        async Task KillCoordinatorAsync()
        {
            var coordinator = _nodes[(await admin.Groups.FindCoordinatorAsync(Group)).Id - 1];
            coordinator.Kill();
            Sync("the coordinator was killed");
            coordinator.Start();
            Polling.Until(() => admin.Topics.ListAsync().Result.SelectMany(topic => topic.Partitions).All(each => each.Isr.Count == 3));
        }

        void WaitForTasks(int instances, int standbys) =>
            Polling.Until(
                () =>
                    admin.Groups.ListAsync().Result.Any(group => group.Id == Group)
                    && admin.Groups.DescribeAsync(Group).Result is { State: GroupState.Stable, Members: var members }
                    && members.Count == instances
                    && members.All(member => member.Streams!.ActiveTasks.Count == Tasks / instances)
                    && members.Sum(member => member.Streams!.StandbyTasks.Count) == standbys,
                $"{instances} instances with {standbys} standby tasks"
            );
    }

    private static void CheckTools(string bootstrap)
    {
        using var tools = new KafkaTools { IsKafka44 = true };
        Expect($@"{Group}\s+Streams\s+streams", "groups --list");
        Expect($@"{Group}\s+Stable", "streams-groups --list --state");
        Expect($@"{Group}\s+127.0.0.1:\d+ +\(\d\).*Stable\s+2", $"streams-groups --describe --group {Group} --state");
        Expect(@"ACTIVE: 0:\[[\d,]+\]; 1:\[[\d,]+\]; STANDBY: 1:\[", $"streams-groups --describe --group {Group} --members");
        Expect($@"{Group}\s+{Group}-store-repartition\s+8\s+\d+", $"streams-groups --describe --group {Group} --offsets");

        void Expect(string pattern, string command) =>
            AssertEventually(pattern, () =>
                tools.Run(command.Split(' ')[0], ["--bootstrap-server", bootstrap, .. command.Split(' ').Skip(1)])
            );
    }

    // On a stalled host, an instance may rejoin at any time.
    private static void AssertEventually(string pattern, Func<string> describe) =>
        Assert.Matches(pattern, Polling.Retry(describe, text => !Regex.IsMatch(text, pattern)));
}

using System.Diagnostics;
using System.Text.Json;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Migration;

/// <summary>
/// Follows docs/deploy/migrate-from-kafka.md on a cluster of three Kafka 4.4 nodes, and then its rollback, under an idempotent producer,
/// transactions, and groups of all four types.
/// </summary>
public sealed class RollingMigrationTests(ITestOutputHelper output) : IDisposable
{
    // The IDs have consecutive hash codes, so each group has its coordinator on another node.
    private static readonly string[] ShareGroups = ["share-0", "share-1", "share-2"];

    // The sessions outlast any stall of the host, so only a fault of a coordinator can remove a member.
    private static readonly Dictionary<string, string> Settings = new Dictionary<string, string>
    {
        ["offsets.topic.num.partitions"] = "3",
        ["offsets.topic.replication.factor"] = "3",
        ["transaction.state.log.num.partitions"] = "3",
        ["transaction.state.log.replication.factor"] = "3",
        ["share.coordinator.state.topic.num.partitions"] = "3",
        ["share.coordinator.state.topic.replication.factor"] = "3",
        ["min.insync.replicas"] = "2",
        ["transaction.state.log.min.isr"] = "2",
        ["share.coordinator.state.topic.min.isr"] = "2",
        ["group.streams.initial.rebalance.delay.ms"] = "0",
        ["broker.heartbeat.interval.ms"] = "500",
        ["log.cleaner.dedupe.buffer.size"] = "4194304",
    }
        .Concat(GroupTimings.Create(heartbeatMs: 500, sessionMs: 300_000))
        .ToDictionary();

    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private BrokerProcess[] _nodes = [];

    private string Bootstrap => string.Join(',', _nodes.Select(node => node.Bootstrap));

    public void Dispose() => Array.ForEach(_nodes, node => node.Dispose());

    [BrokerFact(Need.Kafka44, Need.KafkaStreams, Need.LongRun), Trait("Category", "Slow")]
    public Task Kafka_cluster_is_replaced_node_by_node_and_back_without_a_lost_record_or_a_failed_client() => MigrateAndRollBackAsync(3);

    [BrokerFact(Need.Kafka44, Need.KafkaStreams), Trait("Category", "Slow")]
    public Task First_Kafka_node_is_replaced_and_restored_without_a_lost_record_or_a_failed_client() => MigrateAndRollBackAsync(1);

    private async Task MigrateAndRollBackAsync(int replacedNodes)
    {
        using var program = WorkloadProcess.Compile();
        _nodes = BrokerProcess.StartKafkaQuorum(3, Settings);
        await using var admin = new Admin(new AdminOptions { BootstrapServers = Bootstrap, CallTimeout = Polling.Limit });
        Polling.Until(() => admin.Cluster.DescribeAsync().Result.Brokers.Count(broker => !broker.IsFenced) == _nodes.Length);

        // A broker that knows the topics then also knows these settings.
        foreach (var group in ShareGroups)
        {
            await admin.Configs.SetAsync(
                ConfigResource.Group(group),
                new Dictionary<string, string?> { ["share.auto.offset.reset"] = "earliest" }
            );
        }

        await WorkloadProcess.CreateTopicsAsync(admin);
        using var clients = new WorkloadProcess(program, "Workload", Bootstrap);
        clients.Send("start-streams group.protocol=streams");
        clients.Send($"start-groups {string.Join(' ', ShareGroups)}");
        clients.Run("sync");
        await WaitForAssignmentsAsync(admin);
        var (members, features) = (await DescribeMembersAsync(admin), await DescribeFeaturesAsync(admin));
        var types = (await admin.Groups.ListAsync()).Select(group => group.Kind).Distinct().Order();
        Assert.Equal([GroupKind.Classic, GroupKind.Consumer, GroupKind.Share, GroupKind.Streams], types);
        Report("the clients run on Kafka");

        var check = Snippets.With("docs/deploy/migrate-from-kafka.md", "barnabas migrate check");
        Assert.All(_nodes, node => Assert.EndsWith("no blockers found; some checks were skipped\n", Run(check, node).Succeeded().Text));

        foreach (var kind in (BrokerKind[])[BrokerKind.Barnabas, BrokerKind.Kafka44])
        {
            foreach (var (index, node) in _nodes.Take(replacedNodes).Index())
            {
                Replace(node, index + 1, kind);
                await UseSharesWithEveryPlacementAsync(admin, clients, tryNewGroups: index == 0);
                var current = await DescribeMembersAsync(admin);
                Assert.True(
                    members.SequenceEqual(current),
                    $"node {index + 1} became {kind}, and {string.Join(", ", members.Except(current))} "
                        + $"became {string.Join(", ", current.Except(members))}"
                );
                Assert.Equal(features, await DescribeFeaturesAsync(admin));
                Report($"the clients run on {string.Join(", ", _nodes.Select(each => each.Kind))}");
            }
        }

        clients.Run("stop");
        foreach (var group in (string[])["classic", "consumer"])
        {
            Assert.Equal(WorkloadProcess.Partitions, (await admin.Groups.GetLagAsync(group)).Count(partition => partition.Lag == 0));
        }

        // Both programs have led or followed each partition. With acks=all and a full ISR, every replica has every record.
        Assert.All(Enumerable.Range(0, WorkloadProcess.Partitions), partition =>
            Polling.Until(
                () =>
                    _nodes
                        .Select(node =>
                            File.ReadAllBytes(Path.Join(node.DataFolder, $"{WorkloadProcess.Topic}-{partition}", $"{0:D20}.log"))
                        )
                        .DistinctBy(Convert.ToBase64String)
                        .Count() == 1,
                "byte-identical replicas"
            )
        );
    }

    // Kafka computes assignments in the background, so a member can have all partitions while its group is already in a later epoch.
    private static async Task WaitForAssignmentsAsync(Admin admin)
    {
        foreach (var id in (string[])["consumer", WorkloadProcess.Application, .. ShareGroups])
        {
            GroupInfo? group = null;
            await Polling.Until(
                () => group is { Members: [var member] } && group.Epoch == group.AssignmentEpoch && member.Epoch == group.Epoch,
                async () => group = await admin.Groups.DescribeAsync(id)
            );
        }
    }

    private static async Task<List<string>> DescribeMembersAsync(Admin admin)
    {
        var members = new List<string>();
        foreach (var group in (string[])["classic", "consumer", WorkloadProcess.Application, .. ShareGroups])
        {
            var member = Assert.Single((await admin.Groups.DescribeAsync(group)).Members);
            members.Add($"{group}: {member.Id} at epoch {member.Epoch}");
        }

        return members;
    }

    private static async Task<List<string>> DescribeFeaturesAsync(Admin admin) =>
        [.. (await admin.Cluster.ListFeaturesAsync()).Where(each => each.Level > 0).Select(each => $"{each.Name}={each.Level}").Order()];

    private void Replace(BrokerProcess node, int id, BrokerKind kind)
    {
        Run(Snippets.With("docs/deploy/migrate-from-kafka.md", "cluster can-stop").Replace("can-stop 1", $"can-stop {id}"), node)
            .Succeeded();
        node.Terminate();
        if ((id, kind) == (1, BrokerKind.Barnabas))
        {
            var incomplete = Run("barnabas migrate check server.properties", node);
            Assert.Contains("unchecked: node 1: the running broker was not checked", incomplete.Text);
            Assert.Equal(2, incomplete.ExitCode);
        }
        else if (kind != BrokerKind.Barnabas)
        {
            output.WriteLine(node.Process.Output);
            Assert.DoesNotMatch(@"(share|streams)\.version", node.Process.Output + node.Process.Errors);
        }

        node.Kind = kind;
        node.Start();

        // The state of the host's disks is not a result of the migration.
        var problems = Polling.Retry(
            () =>
                Run("barnabas doctor -o jsonl", node) is var result && result.Text.Length == 0 && result.ExitCode != 0
                    ? [result.Errors]
                    : result.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(IsProblem).ToList(),
            found => found.Count > 0
        );
        Assert.Empty(problems);

        static bool IsProblem(string line) =>
            JsonDocument.Parse(line).RootElement is var finding
            && finding.GetProperty("severity").GetString() == "problem"
            && finding.GetProperty("about").GetString() != "disks";
    }

    /// <summary>
    /// Proves that share groups deliver and acknowledge with their group coordinator, partition leader and share coordinator on every
    /// combination of the programs that run. New groups add the requests that initialize and delete share state.
    /// </summary>
    private async Task UseSharesWithEveryPlacementAsync(Admin admin, WorkloadProcess clients, bool tryNewGroups)
    {
        var topicId = (await admin.Topics.DescribeAsync(WorkloadProcess.Topic)).Id;
        var combinations = (int)Math.Pow(_nodes.DistinctBy(node => node.Kind).Count(), 3);
        string[] added = tryNewGroups ? [.. ShareGroups.Select(group => $"{_nodes[0].Kind}-{group}")] : [];

        // On a stalled host, leaders may move during an attempt, which then proves nothing about the placement.
        for (var attempt = 0; ; attempt++)
        {
            var placement = Polling.Retry(
                () =>
                {
                    Run(Snippets.With("docs/deploy/migrate-from-kafka.md", "cluster elect"), _nodes[0]);
                    return Locate();
                },
                found => !IsComplete(found)
            );
            Assert.True(IsComplete(placement), string.Join('\n', placement));
            clients.Send("sync");
            clients.Run(string.Join(' ', ["try-shares", .. added]));
            foreach (var group in added)
            {
                var offsets = await admin.ShareGroups.GetOffsetsAsync(group);
                Assert.Equal(WorkloadProcess.Partitions, offsets.Count(offset => offset.Value.StartOffset >= 0));
                await admin.Groups.DeleteAsync(group);
            }

            if (placement.SequenceEqual(Locate()))
            {
                return;
            }

            Assert.True(attempt < 5, "the leaders keep moving");
        }

        List<SharePlacement> Locate() => SharePlacement.Find(_nodes[0].Port, [.. ShareGroups, .. added], topicId);

        bool IsComplete(List<SharePlacement> placement) =>
            placement.TrueForAll(each => each.IsKnown)
            && placement
                .GroupBy(each => added.Contains(each.Group))
                .All(groups =>
                    groups
                        .DistinctBy(each => (GetKind(each.GroupCoordinator), GetKind(each.Leader), GetKind(each.ShareCoordinator)))
                        .Count() == combinations
                );

        BrokerKind GetKind(int id) => _nodes[id - 1].Kind;
    }

    /// <summary>Runs shell commands in the folder of a node's server.properties.</summary>
    private CommandResult Run(string commands, BrokerProcess node) =>
        Command.Run(
            "env",
            [
                $"KAFKA_BOOTSTRAP_SERVERS={Bootstrap}",
                "sh",
                "-c",
                $"barnabas() {{ '{Checkout.Program}' \"$@\"; }}; cd '{Path.GetDirectoryName(node.PropertiesFile)}'\n{commands}",
            ]
        );

    private void Report(string step) => output.WriteLine($"{_watch.Elapsed.TotalSeconds:F1} s: {step}");
}

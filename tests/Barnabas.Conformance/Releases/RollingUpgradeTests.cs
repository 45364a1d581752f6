using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Clusters;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Releases;

[Trait("Category", "Slow")]
public sealed class RollingUpgradeTests
{
    private const int RecordsPerRestart = 20_000;

    private static readonly Dictionary<string, string> Settings = new()
    {
        ["offsets.topic.replication.factor"] = "3",
        ["transaction.state.log.replication.factor"] = "3",
        ["transaction.state.log.min.isr"] = "2",
        ["min.insync.replicas"] = "2",
        ["remote.log.storage.system.enable"] = "true",
        ["remote.log.manager.task.interval.ms"] = "300",
        ["rlmm.config.remote.log.metadata.topic.num.partitions"] = "3",
    };

    [ProgramFact(Need.LongRun)]
    public void Doctor_finds_no_problem_in_a_healthy_node_of_the_last_release()
    {
        using var broker = BrokerProcess.Start(BrokerKind.Barnabas, program: ReleasedProgram.Path);
        var result = Command.Run(Checkout.Program, ["doctor", "--brokers", broker.Bootstrap]);
        Assert.True(result.ExitCode == 0, result.Text);
    }

    [ProgramFact(Need.LongRun)]
    public Task Cluster_of_the_last_release_is_upgraded_and_downgraded_under_load() => RollAsync(restarts: 9);

    [ProgramFact]
    public Task Cluster_of_the_last_release_is_upgraded_and_one_node_is_downgraded_under_load() => RollAsync(restarts: 4);

    /// <summary>
    /// Restarts the three nodes in turn. The first round upgrades them, the second downgrades them, and the third upgrades them again.
    /// BARNABAS_OTHER_PROGRAM replaces the last release with another executable.
    /// </summary>
    private static async Task RollAsync(int restarts)
    {
        var released = Environment.GetEnvironmentVariable("BARNABAS_OTHER_PROGRAM") ?? ReleasedProgram.Path;
        using var store = new TempFolder();
        var nodes = BrokerProcess.StartQuorum(
            3,
            new Dictionary<string, string>(Settings) { ["rsm.config.storage.root"] = store.Path },
            released
        );
        try
        {
            var bootstrap = string.Join(',', nodes.Select(node => node.Bootstrap));
            await using var admin = new Admin(new AdminOptions { BootstrapServers = bootstrap });
            await admin.Topics.CreateAsync(
                new NewTopic("kept", 6, 3)
                {
                    Configs = new Dictionary<string, string> { ["remote.storage.enable"] = "true", ["local.retention.ms"] = "500" },
                }
            );
            using var writer = new NumberWriter(bootstrap, "kept");
            var read = new List<int>();
            for (var step = 0; step < restarts; step++)
            {
                var (node, program) = (nodes[step % nodes.Length], step / nodes.Length % 2 == 0 ? Checkout.Program : released);
                var restart = Task.Run(() =>
                {
                    var code = node.Terminate();
                    node.Program = program;
                    node.Start();
                    return code;
                });
                writer.Write(RecordsPerRestart);
                Assert.Equal(0, await restart);
                Polling.Until(() => nodes.All(HasFullIsrs));

                // Every mix of versions owns the store, so the group reads remote records.
                Polling.Until(() =>
                    Command.Run(Checkout.Program, ["tier", "status", "-o", "jsonl", "--brokers", bootstrap]) is { ExitCode: 0 } status
                    && status.Text.Split("\"localSize\":0,").Length == 7
                );

                // The group continues at the offsets that it committed under the previous mix of versions.
                string[] consume =
                [
                    "consume",
                    "kept",
                    "--brokers",
                    bootstrap,
                    "--group",
                    "readers",
                    "--from",
                    "start",
                    "-n",
                    $"{RecordsPerRestart}",
                ];
                read.AddRange(
                    Command
                        .Run(Checkout.Program, consume)
                        .Succeeded()
                        .Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                        .Select(int.Parse)
                );
            }

            Assert.Equal(Enumerable.Range(0, writer.Count), read.Order());
            Assert.All(read.GroupBy(number => number % NumberWriter.KeyCount), numbers =>
                Assert.Equal(numbers.Order(), numbers.AsEnumerable())
            );
            Assert.Equal(0, (await admin.Groups.GetLagAsync("readers")).Sum(partition => partition.Lag));
        }
        finally
        {
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    private static bool HasFullIsrs(BrokerProcess node)
    {
        using var client = new WireClient(node.Port);
        return client
            .Call<MetadataResponse>(new MetadataRequest { Topics = null }, 9)
            .Topics.SelectMany(topic => topic.Partitions)
            .All(partition => partition.IsrNodes.Count == 3);
    }
}

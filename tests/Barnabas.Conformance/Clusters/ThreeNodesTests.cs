using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Clusters;

/// <summary>Verifies that any of three combined nodes can be killed without losing acknowledged records.</summary>
public sealed class ThreeNodesTests
{
    private const int Rounds = 3,
        RecordsPerRound = 20_000,
        Keys = 100;

    private static readonly Dictionary<string, string> ConfigOverrides = new()
    {
        ["offsets.topic.replication.factor"] = "3",
        ["transaction.state.log.replication.factor"] = "3",
        ["transaction.state.log.min.isr"] = "2",
        ["broker.session.timeout.ms"] = "2000",
        ["broker.heartbeat.interval.ms"] = "500",
        ["auto.leader.rebalance.enable"] = "false",
    };

    [ConfigKey("broker.session.timeout.ms")]
    [ConfigKey("broker.heartbeat.interval.ms")]
    [BrokerFact(Need.Kafka, Need.Kcat, Need.Node)]
    public void Killing_each_node_under_load_loses_no_acknowledged_record()
    {
        var nodes = BrokerProcess.StartQuorum(3, ConfigOverrides);
        using var tools = new KafkaTools();
        try
        {
            CreateTopics(tools, nodes[1], "kept", "kept-js");
            var bootstrapServers = string.Join(',', nodes.Select(node => node.Bootstrap));
            using var writer = new NumberWriter(bootstrapServers, "kept");
            using var script = ChildProcess.Start(
                "node",
                [Checkout.At("tests/Barnabas.Conformance/clients/node/kafkajs_steady.mjs"), bootstrapServers, "kept-js"]
            );
            for (var round = 0; round < Rounds; round++)
            {
                var before = script.Output.Length;
                Polling.Until(() => script.HasExited || script.Output.Length > before);
                KillDuringWrites(tools, nodes, round, writer);
            }

            script.CloseInput();
            Assert.True(script.WaitForExit() == 0, script.Errors);

            // The partitions, the transaction coordinator and the group coordinator are on different nodes.
            Kcat.Produce(nodes[0], "kept", CreateLines(Rounds), "-K:", "-X", "acks=all", "-X", "transactional.id=last").Succeeded();
            foreach (var node in nodes)
            {
                AssertOnceAndInOrder((Rounds + 1) * RecordsPerRound, ConsumeInGroup(node));
            }

            ElectPreferredLeaders(tools, nodes[0]);
            UnregisterLastNode(tools, nodes);
        }
        finally
        {
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    [BrokerFact(Need.Kafka, Need.Kbench, Need.Kcat)]
    public void Killing_each_node_loses_no_record_of_the_Go_client()
    {
        var nodes = BrokerProcess.StartQuorum(3, ConfigOverrides);
        using var tools = new KafkaTools();
        try
        {
            CreateTopics(tools, nodes[1], "kept", "kept-go");
            var bootstrapServers = string.Join(',', nodes.Select(node => node.Bootstrap));
            using var writer = new NumberWriter(bootstrapServers, "kept");

            // kbench numbers its records only in latency mode. The records have no keys.
            using var goWriter = ChildProcess.Start(
                Kbench.Program,
                [
                    "latency",
                    "-brokers",
                    bootstrapServers,
                    "-topic",
                    "kept-go",
                    "-keep",
                    "-idempotent",
                    "-size",
                    "8",
                    "-rate",
                    "50",
                    "-seconds",
                    "3600",
                ]
            );
            Polling.Until(() => ReadGoRecords(nodes[0]).Count > 0);
            for (var round = 0; round < Rounds; round++)
            {
                var count = (round + 1) * RecordsPerRound;
                using var goReader = ChildProcess.Start(
                    Kbench.Program,
                    ["consume", "-brokers", bootstrapServers, "-topic", "kept", "-records", $"{count}"]
                );
                KillDuringWrites(tools, nodes, round, writer);
                Assert.True(goReader.WaitForExit() == 0, goReader.Errors);
                Assert.Contains($"\"records\":{count},", goReader.Output);
            }

            // The Go producer is still running. Wait for one more record, and check that every earlier record arrived.
            var sent = ReadGoRecords(nodes[0]).Max(record => record.Number) + 2;
            AssertOnceAndInOrder(
                sent,
                Polling.Retry(() => ReadGoRecords(nodes[0]).FindAll(record => record.Number < sent), found => found.Count < sent)
            );
            goWriter.Signal(ChildProcess.SigKill);
        }
        finally
        {
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    private static void CreateTopics(KafkaTools tools, BrokerProcess node, params string[] topics)
    {
        foreach (var topic in topics)
        {
            tools.Run(
                "topics",
                "--bootstrap-server",
                node.Bootstrap,
                "--create",
                "--topic",
                topic,
                "--partitions",
                "6",
                "--replication-factor",
                "3",
                "--config",
                "min.insync.replicas=2"
            );
        }
    }

    private static void KillDuringWrites(KafkaTools tools, BrokerProcess[] nodes, int index, NumberWriter writer)
    {
        var victim = nodes[index];
        var survivor = nodes[(index + 1) % nodes.Length];
        var killing = Task.Run(victim.Kill);
        writer.Write(RecordsPerRound);
        killing.Wait();
        victim.Start();
        Polling.Until(() =>
            !tools
                .Run("topics", "--bootstrap-server", survivor.Bootstrap, "--describe", "--under-replicated-partitions")
                .Contains("kept", StringComparison.Ordinal)
        );
    }

    // The node that was killed last leads no partition. On a busy host a node may be fenced during the election, so retry until every
    // partition has its preferred leader.
    private static void ElectPreferredLeaders(KafkaTools tools, BrokerProcess node)
    {
        var output = "";
        Polling.Until(() =>
        {
            output += tools
                .RunWithInput(
                    "",
                    "leader-election",
                    "--bootstrap-server",
                    node.Bootstrap,
                    "--election-type",
                    "preferred",
                    "--all-topic-partitions"
                )
                .Text;
            return Regex.Count(
                    tools.Run("topics", "--bootstrap-server", node.Bootstrap, "--describe", "--topic", "kept"),
                    @"Leader: (\d)\sReplicas: \1,"
                ) == 6;
        });
        Assert.Contains("Successfully completed leader election (PREFERRED)", output);
    }

    private static void UnregisterLastNode(KafkaTools tools, BrokerProcess[] nodes)
    {
        bool IsListed() =>
            tools
                .Run("cluster", "list-endpoints", "--bootstrap-server", nodes[0].Bootstrap, "--include-fenced-brokers")
                .Contains($"{nodes[2].Port}", StringComparison.Ordinal);

        Assert.Equal(0, nodes[2].Terminate());
        Assert.True(IsListed());
        Assert.Contains(
            "Broker 3 is no longer registered",
            tools.Run("cluster", "unregister", "--bootstrap-server", nodes[0].Bootstrap, "--id", "3")
        );
        Polling.Until(() => !IsListed());
    }

    private static void AssertOnceAndInOrder(int count, List<(string Key, int Number)> read)
    {
        Assert.Equal(Enumerable.Range(0, count), read.Select(record => record.Number).Order());
        Assert.All(read.GroupBy(record => record.Key, record => record.Number), numbers =>
            Assert.Equal(numbers.Order(), numbers.AsEnumerable())
        );
    }

    private static List<(string Key, int Number)> ConsumeInGroup(BrokerProcess node) =>
        ParseRecords(
            Command
                .Run(
                    "kcat",
                    ["-b", node.Bootstrap, "-G", $"readers-{node.Port}", "-X", "auto.offset.reset=earliest", "-e", "-q", "-K:", "kept"]
                )
                .Succeeded()
        );

    // The partition serves as the key. kcat exits after an empty fetch, so the fetch must not wait for the producer's next record.
    private static List<(string Key, int Number)> ReadGoRecords(BrokerProcess node) =>
        ParseRecords(Kcat.Consume(node, "kept-go", "-X", "fetch.wait.max.ms=5", "-s", "value=>q", "-f", @"%p:%s\n"));

    private static List<(string Key, int Number)> ParseRecords(CommandResult read) =>
        [
            .. read
                .Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => line.Split(':'))
                .Select(parts => (parts[0], int.Parse(parts[1]))),
        ];

    private static byte[] CreateLines(int round) =>
        Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(round * RecordsPerRound, RecordsPerRound).Select(i => $"{i % Keys}:{i}\n")));
}

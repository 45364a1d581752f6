using System.Text;
using System.Text.Json;
using Barnabas.Conformance.Support;
using Barnabas.Conformance.Transactions;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tools;

/// <summary>Checks that the barnabas commands also work against Apache Kafka.</summary>
public sealed class CommandsWithKafkaTests
{
    [BrokerFact(Need.Kafka), Trait("Category", "Slow")]
    public void Config_txn_bench_doctor_cluster_and_migrate_commands_work_against_Kafka()
    {
        using var broker = BrokerProcess.Start(
            BrokerKind.Kafka,
            new Dictionary<string, string>
            {
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                ["allow.everyone.if.no.acl.found"] = "true",
            }
        );
        CommandResult Run(params string[] words) => Command.Run(Checkout.Program, [.. words, "--brokers", broker.Bootstrap]);
        JsonElement Row(params string[] words) =>
            JsonDocument.Parse(Assert.Single(Run([.. words, "-o", "jsonl"]).Succeeded().Text.TrimEnd().Split('\n'))).RootElement;

        Run("topic", "create", "t", "--partitions", "1").Succeeded();
        Assert.Matches(@"retention\.ms +604800000 +3600000", Run("config", "set", "topic", "t", "retention.ms=3600000").Succeeded().Text);
        var setting = Row("config", "get", "topic", "t", "retention.ms");
        Assert.Equal(("3600000", "topic"), (Cell(setting, "value"), Cell(setting, "source")));
        Run("config", "unset", "topic", "t", "retention.ms").Succeeded();
        Assert.Contains("did you mean log.cleaner.threads?", Run("config", "set", "broker", "all", "log.cleaner.thread=2").Errors);
        Run("config", "set", "broker", "all", "log.cleaner.threads=2").Succeeded();

        using (var connection = new WireClient(broker.Port))
        {
            var producers = new TransactionProducer(connection);
            producers.Produce("till", producers.Begin("till"), 0, partition: 0);
            Assert.Equal("Ongoing", Cell(Row("txn", "list"), "state"));
            Assert.Equal("0", Cell(Row("txn", "describe", "till"), "firstOffset"));
            Assert.Contains("Add --execute", Run("txn", "abort", "till").Succeeded().Errors);
            Run("txn", "abort", "till", "--execute").Succeeded();
            Assert.Equal("Empty", Cell(Polling.Retry(() => Row("txn", "list"), row => Cell(row, "state") != "Empty"), "state"));
        }

        Assert.Contains("at a consumer", Run("bench", "--seconds", "1").Succeeded().Text);
        var doctor = Run("doctor", "-o", "json");
        Assert.DoesNotContain(JsonDocument.Parse(doctor.Text).RootElement.EnumerateArray(), finding =>
            Cell(finding, "about") is not ("disks" or "brokers")
        );

        // Kafka is the controller and the bootstrap server. The second broker runs Barnabas, which starts faster.
        void Expect(string line, string text)
        {
            var last = Polling.Retry(() => Run(["cluster", .. line.Split(' ')]), result => !(result.Text + result.Errors).Contains(text));
            Assert.Contains(text, last.Succeeded().Text + last.Errors);
        }

        using var second = BrokerProcess.Join(broker, 2);
        Run("config", "set", "topic", "t", "leader.replication.throttled.replicas=9:1").Succeeded();
        Expect("info -o jsonl", "\"node\":2,\"roles\":\"broker\",\"state\":\"up\"");
        Expect("quorum", "1 of 1 voter available");
        Expect("features set transaction.version=1 --execute", "were changed");
        Expect("reassign t --to 2 --throttle 10MB --execute", "reassigned 1 partition");
        Expect("rebalance --execute", "the cluster is balanced");
        Expect("decommission 2 --drain --throttle 10MB --execute", "node 2: drained");
        second.Terminate();
        Expect("decommission 2 --execute", "node 2: decommissioned");
        Expect("elect", "already lead");
        Assert.Equal("9:1", Cell(Row("config", "get", "topic", "t", "leader.replication.throttled.replicas"), "value"));
        Assert.DoesNotContain("throttled", Run("config", "get", "broker", "1").Succeeded().Text);
        CheckMigration(broker);
    }

    private static void CheckMigration(BrokerProcess kafka)
    {
        CommandResult Run(params string[] words) => Command.Run(Checkout.Program, [.. words, "--brokers", kafka.Bootstrap]);
        using var folder = new TempFolder();
        var (lines, file) = (File.ReadAllLines(kafka.PropertiesFile), folder.At("server.properties"));

        File.WriteAllText(file, string.Join("\r\n", lines), new UTF8Encoding(encoderShouldEmitUTF8Identifier: true));
        Assert.EndsWith("no blockers found\n", Run("migrate", "check", file).Succeeded().Text);

        // With this file, Barnabas would start without the authorizer that Kafka runs with.
        File.WriteAllLines(file, lines.Where(line => !line.StartsWith("authorizer.", StringComparison.Ordinal)));
        var differing = Run("migrate", "check", file);
        Assert.Contains("unchecked: node 1: the running broker has values for authorizer.class.name that", differing.Text);
        Assert.Equal(2, differing.ExitCode);

        // Metadata omits this topic, which might be tiered.
        Run("topic", "create", "hidden").Succeeded();
        Run("acl", "add", "User:ANONYMOUS", "all", "topic:hidden", "--deny").Succeeded();
        Polling.Until(() => !Run("topic", "list").Succeeded().Text.Contains("hidden", StringComparison.Ordinal));
        var restricted = Run("migrate", "check", kafka.PropertiesFile);
        Assert.Contains("unchecked: the use of tiered storage was not checked for these topics: hidden;", restricted.Text);
        Assert.Equal(2, restricted.ExitCode);
    }

    private static string Cell(JsonElement row, string name) => row.GetProperty(name).ToString();
}

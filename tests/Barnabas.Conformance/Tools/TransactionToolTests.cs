using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Conformance.Transactions;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tools;

/// <summary>Tests Kafka's transaction tools: kafka-transactions, the transactional message copier and dump-log.</summary>
[Collection(ToolsCollection.Name)]
public sealed class TransactionToolTests(BrokerFixture fixture)
{
    [BrokerFact(Need.Kafka, Need.Kcat)]
    public void Copier_transactions_are_listed_described_and_dumped()
    {
        var (source, target, id) = (fixture.NewName("copy-source"), fixture.NewName("copy-target"), fixture.NewName("copier"));
        fixture.RunTool("topics", "--create", "--topic", source);
        fixture.RunTool("topics", "--create", "--topic", target);
        var lines = string.Concat(Enumerable.Range(0, 1000).Select(i => $"line {i}\n"));
        fixture.RunToolWithInput(lines, "console-producer", "--topic", source);
        var copier = Command
            .Run(
                ApacheKafka.Launcher,
                [
                    "transactional-message-copier",
                    "--transactional-id",
                    id,
                    "--broker-list",
                    fixture.Broker.Bootstrap,
                    "--input-topic",
                    source,
                    "--input-partition",
                    "0",
                    "--output-topic",
                    target,
                    "--consumer-group",
                    $"{id}-group",
                    "--max-messages",
                    "1000",
                    "--transaction-size",
                    "100",
                    "--enable-random-aborts",
                    "--group-mode",
                ]
            )
            .Succeeded();
        var copied = Kcat.Consume(fixture.Broker, target, "-X", "isolation.level=read_committed").Succeeded().Text;
        Assert.True(copied == lines, $"The copy differs from its source:\n{copied}\nThe copier printed:\n{copier.Text}\n{copier.Errors}");

        Assert.Matches($@"{id}\s+1\s+\d+\s+CompleteCommit", fixture.RunTool("transactions", "list"));
        Assert.Matches(
            $@"1\s+{id}\s+\d+\s+\d+\s+CompleteCommit\s+60000",
            fixture.RunTool("transactions", "describe", "--transactional-id", id)
        );

        // Kafka's tool reads only the segments, which have all records once the idle broker has removed its journal.
        Polling.Until(() => !Directory.Exists(Path.Join(fixture.Broker.DataFolder, "barnabas-journal")));
        var logs = fixture.Broker.PartitionFolders("__transaction_state").Select(folder => Directory.GetFiles(folder, "*.log").Single());
        var dump = fixture.Tools.Run("dump-log", "--transaction-log-decoder", "--files", string.Join(',', logs));
        Assert.Contains($"\"transactionalId\":\"{id}\"", dump);
        Assert.DoesNotContain("isvalid: false", dump);
        Assert.True(LogDumpComparison.AssertSame(logs, dump) > 0);
    }

    [BrokerFact(Need.Kafka)]
    public void Hanging_transaction_is_found_and_aborted()
    {
        using var broker = BrokerProcess.Start(new Dictionary<string, string> { ["transaction.partition.verification.enable"] = "false" });
        using var connection = new WireClient(broker.Port);
        var producers = new TransactionProducer(connection);
        producers.CreateTopic("t", 1);
        producers.Begin("known");

        // Simulate a hanging transaction, as older brokers could leave: it is open in the log, but unknown to its coordinator.
        var stray = new InitProducerIdResponse { ProducerId = 4711, ProducerEpoch = 3 };
        Assert.Equal(ErrorCode.None, producers.Produce("stray", stray, 0, partition: 0, asPlainBatch: true).ErrorCode);
        string Tool(params string[] arguments) => fixture.Tools.Run("transactions", ["--bootstrap-server", broker.Bootstrap, .. arguments]);
        var found = Tool("find-hanging", "--topic", "t", "--max-transaction-timeout", "0");
        Assert.Matches(@"t\s+0\s+4711\s+3\s+", found);
        Assert.Matches(@"4711\s+3\s+", Tool("describe-producers", "--topic", "t", "--partition", "0"));
        Tool("abort", "--topic", "t", "--partition", "0", "--start-offset", "0");
        Assert.DoesNotMatch(@"t\s+0\s+4711", Tool("find-hanging", "--topic", "t", "--max-transaction-timeout", "0"));
        Assert.Matches(@"None", Regex.Match(Tool("describe-producers", "--topic", "t", "--partition", "0"), "4711.*").Value);
    }
}

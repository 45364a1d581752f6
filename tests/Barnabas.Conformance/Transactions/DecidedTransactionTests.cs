using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Transactions;

/// <summary>
/// Kafka is killed with one open transaction, and one that is decided but has no markers yet. Barnabas then opens the directory, completes
/// the decided transaction, and lets the producer continue the open one.
/// </summary>
[Trait("Category", "Slow")]
public sealed class DecidedTransactionTests
{
    [BrokerTheory(Need.Kafka, Need.ConfluentPython)]
    [InlineData("commit")]
    [InlineData("abort")]
    public void Transaction_decided_by_Kafka_is_completed_by_Barnabas(string outcome)
    {
        using var writer = BrokerProcess.Start(BrokerKind.Kafka);
        using (var connection = new WireClient(writer.Port))
        {
            var producers = new TransactionProducer(connection);
            producers.CreateTopic("t", 2);
            foreach (var id in (string[])["decided", "open"])
            {
                var initialized = producers.Begin(id);
                Assert.Equal(ErrorCode.None, producers.Produce(id, initialized, 0, partition: 0).ErrorCode);
                Assert.Equal(ErrorCode.None, producers.Produce(id, initialized, 0, partition: 1).ErrorCode);
            }
        }

        writer.Kill();
        var script = Checkout.At("tests/Barnabas.Conformance/clients/python/txn_decide.py");
        string[] arguments = [script, WireLab.Folder, writer.DataFolder, "decided", outcome];
        Command.Run("/usr/bin/python3", arguments).Succeeded();

        using var reader = BrokerProcess.Start(BrokerKind.Barnabas, dataFolder: writer.DataFolder, controllerPort: writer.ControllerPort);
        using var client = new WireClient(reader.Port);
        var after = new TransactionProducer(client);
        Assert.Equal(outcome == "commit" ? "CompleteCommit" : "CompleteAbort", after.WaitUntilSettled("decided").TransactionState);
        var open = after.WaitUntilSettled("open");
        Assert.Equal("Ongoing", open.TransactionState);
        Assert.Equal([0, 1], open.Topics.Single().Partitions.Order());
        Assert.Equal(outcome == "commit" ? ["decided-0"] : [], after.ReadCommitted("t", 0));

        var producer = new InitProducerIdResponse { ProducerId = open.ProducerId, ProducerEpoch = open.ProducerEpoch };
        Assert.Equal(ErrorCode.None, after.Produce("open", producer, 1, partition: 0).ErrorCode);
        Assert.Equal(ErrorCode.None, after.End("open", producer, commit: true).ErrorCode);
        Assert.Equal("CompleteCommit", after.WaitUntilSettled("open").TransactionState);
        Assert.Equal([.. outcome == "commit" ? (string[])["decided-0"] : [], "open-0", "open-1"], after.ReadCommitted("t", 0));
        Assert.Equal(outcome == "commit" ? ["decided-0", "open-0"] : ["open-0"], after.ReadCommitted("t", 1));
    }
}

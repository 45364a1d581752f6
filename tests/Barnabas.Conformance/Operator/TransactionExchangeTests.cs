using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Conformance.Transactions;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Operator;

/// <summary>
/// One implementation is killed with committed, aborted and open transactions. The other opens the directory, recovers all of them, and
/// lets the open transaction's producer continue.
/// </summary>
[Trait("Category", "Slow")]
public sealed class TransactionExchangeTests
{
    [BrokerTheory(Need.Kafka, Need.ConfluentPython)]
    [InlineData("Barnabas", "Kafka")]
    [InlineData("Kafka", "Barnabas")]
    public void Other_implementation_continues_the_transactions(string first, string second)
    {
        using var writer = BrokerProcess.Start(Enum.Parse<BrokerKind>(first));
        InitProducerIdResponse open;
        using (var connection = new WireClient(writer.Port))
        {
            var producers = new TransactionProducer(connection);
            producers.CreateTopic("t", 2);
            foreach (var id in (string[])["committed", "aborted"])
            {
                var begun = producers.Begin(id);
                Assert.Equal(ErrorCode.None, producers.Produce(id, begun, 0, partition: 0).ErrorCode);
                Assert.Equal(ErrorCode.None, producers.End(id, begun, commit: id == "committed").ErrorCode);
                producers.WaitUntilSettled(id);
            }

            open = producers.Begin("open");
            Assert.Equal(ErrorCode.None, producers.Produce("open", open, 0, partition: 0).ErrorCode);
            Assert.Equal(ErrorCode.None, producers.Produce("open", open, 0, partition: 1).ErrorCode);
        }

        writer.KillForExchange();
        using var reader = BrokerProcess.Start(Enum.Parse<BrokerKind>(second), null, writer.DataFolder, writer.ControllerPort);
        using var client = new WireClient(reader.Port);
        var after = new TransactionProducer(client);
        Assert.Equal("CompleteCommit", after.WaitUntilSettled("committed").TransactionState);
        Assert.Equal("CompleteAbort", after.WaitUntilSettled("aborted").TransactionState);
        var known = after.WaitUntilSettled("open");
        Assert.Equal(("Ongoing", open.ProducerId, open.ProducerEpoch), (known.TransactionState, known.ProducerId, known.ProducerEpoch));
        Assert.Equal([0, 1], known.Topics.Single().Partitions.Order());
        Assert.Equal(["committed-0"], after.ReadCommitted("t", 0));
        Assert.Equal([], after.ReadCommitted("t", 1));

        Assert.Equal(ErrorCode.None, after.Produce("open", open, 1, partition: 1).ErrorCode);
        Assert.Equal(ErrorCode.None, after.End("open", open, commit: true).ErrorCode);
        Assert.Equal("CompleteCommit", after.WaitUntilSettled("open").TransactionState);
        Assert.Equal(["committed-0", "open-0"], after.ReadCommitted("t", 0));
        Assert.Equal(["open-0", "open-1"], after.ReadCommitted("t", 1));
        var reinitialized = after.Begin("committed");
        Assert.Equal(ErrorCode.None, after.Produce("committed", reinitialized, 0, partition: 1).ErrorCode);
        Assert.Equal(ErrorCode.None, after.End("committed", reinitialized, commit: true).ErrorCode);
    }
}

using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Transactions;

/// <summary>Tests with which sequence number a producer may start on a partition. The same assertions run against Kafka.</summary>
public sealed class FirstSequenceTests
{
    [BrokerFact]
    [Trait("Category", "Slow")]
    public void First_batch_of_a_transaction_is_not_overtaken() => AssertRules(BrokerKind.Barnabas);

    [BrokerFact(Need.Kafka)]
    [Trait("Category", "Slow")]
    public void Kafka_has_the_same_rules() => AssertRules(BrokerKind.Kafka);

    private static void AssertRules(BrokerKind kind)
    {
        using var broker = BrokerProcess.Start(kind, new Dictionary<string, string> { ["transaction.state.log.num.partitions"] = "1" });
        using var connection = new WireClient(broker.Port);
        var client = new TransactionProducer(connection);
        client.CreateTopic("t", 1);

        var producer = client.Begin("implicit");
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, client.Produce("implicit", producer, 1, 0).ErrorCode);
        Assert.Equal(ErrorCode.None, client.Produce("implicit", producer, 0, 0).ErrorCode);
        Assert.Equal(ErrorCode.None, client.Produce("implicit", producer, 1, 0).ErrorCode);

        // An older client keeps counting across transactions, so only an earlier attempt reveals a gap.
        producer = client.Begin("explicit");
        ErrorCode Produce(int sequence) => client.Produce("explicit", producer, sequence, 0, asPlainBatch: true).ErrorCode;
        Assert.Equal(ErrorCode.InvalidTxnState, Produce(5));
        client.AddPartition("explicit", producer, 0);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, Produce(6));
        Assert.Equal(ErrorCode.None, Produce(5));
        Assert.Equal(ErrorCode.None, Produce(6));

        // Without a transaction, a producer may start anywhere.
        Assert.Equal(ErrorCode.None, client.Produce(null, client.Begin("idempotent"), 1, 0).ErrorCode);
    }
}

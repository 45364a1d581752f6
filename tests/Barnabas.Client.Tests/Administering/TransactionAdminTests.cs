using Barnabas.Client.Administering;
using Barnabas.Client.Producing;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Administering;

[Collection(BrokersCollection.Name)]
public sealed class TransactionAdminTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Open_transaction_is_described_and_fenced(BrokerKind kind)
    {
        var partition = new TopicPartition(brokers.NewTopic(kind), 0);
        var id = $"writer-of-{partition.Topic}";
        await using var admin = Admins.To(brokers.Port(kind));
        var producer = Producers.To(brokers.Port(kind), new ProducerSettings { TransactionalId = id });
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(partition.Topic, "k", "v");

        var open = await admin.Transactions.DescribeAsync(id);
        Assert.Equal((TransactionState.Ongoing, partition), (open.State, Assert.Single(open.Partitions)));
        Assert.InRange(open.Started!.Value, DateTimeOffset.UtcNow.AddMinutes(-5), DateTimeOffset.UtcNow.AddMinutes(1));
        Assert.Contains(new TransactionSummary(id, open.ProducerId, TransactionState.Ongoing), await admin.Transactions.ListAsync());
        var writer = Assert.Single(await admin.Transactions.DescribeProducersAsync(partition));
        Assert.Equal((open.ProducerId, 0L), (writer.ProducerId, writer.TransactionStart));

        await admin.Transactions.FenceAsync(id);
        Polling.Until(() => admin.Transactions.DescribeProducersAsync(partition).Result[0].TransactionStart is null);
        Assert.Empty(TopicReader.ReadCommitted(brokers.Port(kind), partition.Topic));
        await Assert.ThrowsAnyAsync<BarnabasException>(() => transaction.CommitAsync());
        try
        {
            await producer.DisposeAsync();
        }
        catch (BarnabasException)
        {
            // The fenced producer's record is lost, as expected.
        }
    }

    [Theory, OnBarnabas, OnKafka]
    [Trait("Category", "Slow")]
    public async Task Transaction_is_aborted_on_one_partition(BrokerKind kind)
    {
        var partition = new TopicPartition(brokers.NewTopic(kind), 0);
        await using var admin = Admins.To(brokers.Port(kind));
        await using var producer = Producers.To(
            brokers.Port(kind),
            new ProducerSettings { TransactionalId = $"hanging-of-{partition.Topic}" }
        );
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(partition.Topic, "k", "v");
        await admin.Transactions.AbortAsync(Assert.Single(await admin.Transactions.DescribeProducersAsync(partition)));
        Assert.Null(Assert.Single(await admin.Transactions.DescribeProducersAsync(partition)).TransactionStart);
        await transaction.AbortAsync();
        Assert.Empty(TopicReader.ReadCommitted(brokers.Port(kind), partition.Topic));
    }
}

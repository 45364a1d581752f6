using Barnabas.Base;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Producing;

/// <summary>Tests the errors of a transaction whose offsets the group coordinator rejects.</summary>
[Collection(BrokersCollection.Name)]
public sealed class RejectedOffsetsTests(BrokersFixture brokers)
{
    [Theory, InlineData(ErrorCode.StaleMemberEpoch), InlineData(ErrorCode.GroupIdNotFound)]
    public async Task Outdated_member_gets_the_same_error_in_every_request_version(ErrorCode rejection)
    {
        var (port, at) = (brokers.Port(BrokerKind.Barnabas), new TopicPartition(brokers.NewTopic(BrokerKind.Barnabas), 0));
        WrittenRecords.Write(port, at.Topic, 0, "a");
        using var proxy = new ProtocolProxy(port);
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.TxnOffsetCommit)
            {
                exchange.EditResponse<TxnOffsetCommitResponse>(response => response.Topics[0].Partitions[0].ErrorCode = rejection);
            }
        };
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = proxy.BootstrapServers, TransactionalId = at.Topic }
        );
        await using var consumer = Consumers.Create(port, at.Topic, options =>
            (options.EnableAutoCommit, options.CallTimeoutMs) = (false, 1)
        );
        consumer.Assign(at);
        consumer.Seek(at, 0);
        await consumer.TakeAsync(1);
        await using var transaction = await producer.BeginTransactionAsync(consumer);
        Assert.Equal(ErrorCode.IllegalGeneration, (await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync())).Error);
    }
}

using Barnabas.Base;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Producing;

/// <summary>A member is fenced and rejoins while its transaction's offset commit is in flight.</summary>
[Collection(BrokersCollection.Name)]
public sealed class RejoinDuringCommitTests(BrokersFixture brokers)
{
    [Fact]
    public async Task Record_is_copied_once_although_the_rejoined_member_fetched_the_old_offset()
    {
        var (port, input, output) = (brokers.Port(BrokerKind.Barnabas), NewTopic(), NewTopic());
        WrittenRecords.Write(port, input, 0, "a");
        WrittenRecords.Write(port, input, 0, "last");
        using var proxy = new ProtocolProxy(port);
        TaskCompletionSource sending = new(),
            fenced = new(),
            fetched = new();
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.TxnOffsetCommit && sending.TrySetResult())
            {
                Assert.True(fetched.Task.Wait(Polling.Limit));
            }
            else if (exchange.Api == ApiKey.ConsumerGroupHeartbeat && sending.Task.IsCompleted && fenced.TrySetResult())
            {
                exchange.Fail(ErrorCode.FencedMemberEpoch);
            }
            else if (exchange.Api == ApiKey.OffsetFetch && fenced.Task.IsCompleted)
            {
                exchange.Forward();
                fetched.TrySetResult();
            }
        };
        await using var producer = new Producer<string, string>(
            new() { BootstrapServers = proxy.BootstrapServers, TransactionalId = input }
        );
        await using var consumer = new Consumer<string, string>(
            new()
            {
                BootstrapServers = proxy.BootstrapServers,
                GroupId = input,
                GroupProtocol = GroupProtocol.Consumer,
                EnableAutoCommit = false,
                OffsetReset = OffsetReset.Earliest,
            }
        );
        consumer.Subscribe(input);

        using var timeout = new CancellationTokenSource(Polling.Limit * 2);
        await foreach (var record in consumer.ReadAsync(timeout.Token))
        {
            await using var transaction = await producer.BeginTransactionAsync(consumer);
            await producer.SendAsync(output, "key", record.Value);
            if (await Record.ExceptionAsync(() => transaction.CommitAsync()) is null && record.Value == "last")
            {
                break;
            }
        }

        Assert.Equal(["a", "last"], TopicReader.ReadCommitted(port, output).Select(record => record.Value));
    }

    private string NewTopic() => brokers.NewTopic(BrokerKind.Barnabas);
}

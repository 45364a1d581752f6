using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>A transaction commits its output only together with the offsets of its input.</summary>
[Collection(BrokersCollection.Name)]
public sealed class TransactionInputTests(BrokersFixture brokers) : IAsyncLifetime, IRebalanceListener
{
    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly TopicPartition _input = new(brokers.NewTopic(BrokerKind.Barnabas), 0);
    private readonly string _output = brokers.NewTopic(BrokerKind.Barnabas);
    private readonly ConcurrentQueue<string> _events = new();
    private Producer<string, string> _producer = null!;

    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    [Trait("Category", "Slow")]
    public async Task Commit_fails_after_the_poll_interval_expired(GroupProtocol protocol)
    {
        await using var consumer = Subscribe(options => (options.GroupProtocol, options.MaxPollIntervalMs) = (protocol, 500));
        await foreach (var record in consumer.ReadAsync())
        {
            await using var transaction = await _producer.BeginTransactionAsync(consumer);
            await _producer.SendAsync(_output, "k", record.Value);

            // A busy machine can also cause a revocation before this record, so the listener's event does not identify this one.
            Polling.Until(() => consumer.Assignment.Count == 0);
            Assert.Equal(ErrorCode.IllegalGeneration, (await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync())).Error);
            Assert.False(transaction.IsInDoubt);
            break;
        }

        Assert.Equal(["a"], await consumer.TakeAsync(1));
        Assert.Empty(TopicReader.ReadCommitted(_port, _output));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Consumer_commit_fails_after_the_poll_interval_expired()
    {
        await using var consumer = Subscribe(options => options.MaxPollIntervalMs = 500);
        await foreach (var _ in consumer.ReadAsync())
        {
            Polling.Until(() => consumer.Assignment.Count == 0);
            Assert.Contains($"{_input}", (await Assert.ThrowsAsync<BarnabasException>(() => consumer.CommitAsync())).Message);
            break;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Commit_fails_after_a_rebalance_between_two_reads_and_the_retry_writes_once(bool beginsAfterRebalance)
    {
        await using var consumer = Subscribe();
        await consumer.TakeAsync(2);
        var transaction = beginsAfterRebalance ? null : await _producer.BeginTransactionAsync(consumer);
        consumer.Subscribe(_input.Topic, _output + "-absent");
        _events.WaitFor("gone");
        Assert.Equal(["a", "b"], await consumer.TakeAsync(2));
        transaction ??= await _producer.BeginTransactionAsync(consumer);
        await _producer.SendAsync(_output, "k", "twice");
        await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync());
        await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync());
        await transaction.AbortAsync();
        await CopyAsync(consumer, 3);
        Assert.Equal(["a", "b", "c"], ReadOutput(3));
    }

    [Fact]
    public async Task Commit_fails_when_aborted_input_was_not_read_again()
    {
        await using var consumer = Subscribe();
        await consumer.TakeAsync(1);
        await (await _producer.BeginTransactionAsync(consumer)).AbortAsync();
        await using (var retry = await _producer.BeginTransactionAsync(consumer))
        {
            await _producer.SendAsync(_output, "k", "a");
            await Assert.ThrowsAsync<BarnabasException>(() => retry.CommitAsync());
        }

        await CopyAsync(consumer, 1);
        Assert.Equal(["a"], ReadOutput(1));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Seek_inside_a_transaction_is_committed_or_undone_with_it(bool commits)
    {
        await using var consumer = Subscribe();
        await consumer.TakeAsync(1);
        await using var transaction = await _producer.BeginTransactionAsync(consumer);
        consumer.Seek(_input, 2);
        await (commits ? transaction.CommitAsync() : transaction.AbortAsync());
        Assert.Equal(commits ? 2 : null, await consumer.GetCommittedOffsetAsync(_input));
        Assert.Equal([commits ? "c" : "a"], await consumer.TakeAsync(1));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Slow")]
    public async Task Replacing_the_producer_after_a_commit_in_doubt_writes_each_record_once(bool wasCommitted)
    {
        await _producer.DisposeAsync();
        await using var consumer = Subscribe();
        using var proxy = new ProtocolProxy(_port);
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.EndTxn)
            {
                if (wasCommitted)
                {
                    exchange.Forward();
                }

                exchange.ClosesConnection = true;
                _events.Enqueue("end");
            }
        };
        await using (var old = Producers.To(proxy.Port, new() { TransactionalId = _output, EndTxnTimeoutMs = 1000 }))
        {
            await using var doubtful = await old.BeginTransactionAsync(consumer);
            await old.SendAsync(_output, "k", (await consumer.TakeAsync(1))[0]);
            while (!_events.Contains("end"))
            {
                await Assert.ThrowsAsync<BarnabasException>(() => doubtful.CommitAsync());
                Assert.True(doubtful.IsInDoubt);
            }
        }

        _producer = CreateProducer();
        await using (var next = await _producer.BeginTransactionAsync(consumer))
        {
            await _producer.SendAsync(_output, "k", (await consumer.TakeAsync(1))[0]);
            Assert.Equal(wasCommitted, await Record.ExceptionAsync(() => next.CommitAsync()) is null);
        }

        if (!wasCommitted)
        {
            await CopyAsync(consumer, 2);
        }

        Assert.Equal(["a", "b"], ReadOutput(2));
    }

    [Fact]
    public async Task Transaction_inside_a_handler_is_rejected()
    {
        await using var consumer = Subscribe();
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            consumer.HandleAsync(
                async (_, cancellationToken) =>
                {
                    await using var transaction = await _producer.BeginTransactionAsync(consumer, cancellationToken);
                    throw new TimeoutException();
                },
                concurrency: 1
            )
        );
        Assert.Contains("ReadBatchesAsync", error.Message);
    }

    public ValueTask InitializeAsync()
    {
        WrittenRecords.Write(_port, _input.Topic, 0, "a", "b", "c");
        _producer = CreateProducer();
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync() => await _producer.DisposeAsync();

    ValueTask IRebalanceListener.RevokedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        _events.Enqueue("gone");
        return default;
    }

    private Producer<string, string> CreateProducer() =>
        new(new ProducerOptions { BootstrapServers = $"127.0.0.1:{_port}", TransactionalId = _output });

    private Consumer<string, string> Subscribe(Action<ConsumerOptions>? configure = null)
    {
        var consumer = Consumers.Create(_port, _output, options =>
        {
            (options.EnableAutoCommit, options.RebalanceListener) = (false, this);
            configure?.Invoke(options);
        });
        consumer.Subscribe(_input.Topic);
        return consumer;
    }

    private async Task CopyAsync(Consumer<string, string> consumer, int count)
    {
        await using var transaction = await ((IProducer<string, string>)_producer).BeginTransactionAsync(consumer);
        foreach (var value in await consumer.TakeAsync(count))
        {
            await _producer.SendAsync(_output, "k", value);
        }

        await transaction.CommitAsync();
        Assert.Equal(count, await consumer.GetCommittedOffsetAsync(_input));
    }

    private IEnumerable<string?> ReadOutput(int count) =>
        Polling.Retry(() => TopicReader.ReadCommitted(_port, _output), records => records.Count < count).Select(record => record.Value);
}

using Barnabas.Client.Serialization;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Consuming.Reading;

/// <summary>A read loop that ends early skips no record.</summary>
[Collection(BrokersCollection.Name)]
public sealed class ResumeTests(BrokersFixture brokers)
{
    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly TopicPartition _at = new(brokers.NewTopic(BrokerKind.Barnabas), 0);

    [Fact]
    public async Task Second_loop_returns_committed_records_that_follow_an_aborted_transaction()
    {
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = $"127.0.0.1:{_port}", TransactionalId = _at.Topic });
        foreach (var values in (string[][])[["x"], ["a", "b", "c"], ["x"], ["d"]])
        {
            await using var transaction = await producer.BeginTransactionAsync();
            foreach (var value in values)
            {
                await producer.SendAsync(_at.Topic, "k", value);
            }

            await (values[0] == "x" ? transaction.AbortAsync() : transaction.CommitAsync());
        }

        WrittenRecords.Write(_port, _at.Topic, 0, "end");
        await using var consumer = Consumers.To(_port);
        consumer.Assign(_at);
        Assert.Equal(["a", "b"], await consumer.TakeAsync(2));
        Assert.Equal(["b", "c", "d", "end"], await consumer.TakeUntilAsync("end"));
    }

    [Fact]
    public async Task Batch_delivers_the_records_before_an_unreadable_one()
    {
        await using var consumer = CreateWithUnreadableSecondRecord();
        var read = new List<int>();
        var error = await Assert.ThrowsAsync<RecordException>(async () =>
        {
            await foreach (var records in consumer.ReadBatchesAsync())
            {
                read.AddRange(records.Select(record => record.Value));
            }
        });
        Assert.Equal([1], read);
        Assert.Equal(1, error.Offset);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Commit_does_not_pass_an_unreadable_record(bool usesHandlers)
    {
        await using var consumer = CreateWithUnreadableSecondRecord();
        await Assert.ThrowsAsync<RecordException>(
            () => usesHandlers ? consumer.HandleAsync((_, _) => default, 1) : consumer.ReadAsync().CountAsync().AsTask());
        await consumer.CommitAsync();
        Assert.Equal(1, await consumer.FindCommittedAsync(_at));
    }

    [Fact]
    public async Task Commit_from_a_handler_does_not_pass_queued_records()
    {
        WrittenRecords.Write(_port, _at.Topic, 0, Enumerable.Range(0, 100).Select(n => $"{n}"));
        await using var consumer = Consumers.To(_port, _at.Topic, options => options.CommitsByItself = false);
        consumer.Assign(_at);
        await Assert.ThrowsAsync<TimeoutException>(() => consumer.HandleAsync(
            async (record, cancellationToken) =>
            {
                if (record.Offset == 2)
                {
                    await consumer.CommitAsync(cancellationToken);
                    throw new TimeoutException();
                }
            },
            concurrency: 1));
        Assert.Equal(2, await consumer.FindCommittedAsync(_at));
    }

    private Consumer<string, int> CreateWithUnreadableSecondRecord()
    {
        WrittenRecords.Write(_port, _at.Topic, 0, "1", "x", "3");
        var consumer = new Consumer<string, int>(Consumers.CreateOptions(_port, _at.Topic), Serdes.For<string>(), new Hosting.NumberText());
        consumer.Assign(_at);
        return consumer;
    }
}

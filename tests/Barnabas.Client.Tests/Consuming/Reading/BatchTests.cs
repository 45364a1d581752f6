using Barnabas.Base;
using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Reading;

/// <summary>Tests batching by count and time, and commits of explicit offsets.</summary>
[Collection(BrokersCollection.Name)]
public sealed class BatchTests(BrokersFixture brokers)
{
    private static readonly TimeSpan Never = TimeSpan.FromDays(1);

    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly string _topic = brokers.NewTopic(BrokerKind.Barnabas, partitions: 2);

    private TopicPartition First => new(_topic, 0);

    private TopicPartition Second => new(_topic, 1);

    [Fact]
    public async Task Records_sent_singly_come_in_one_batch_with_readable_headers()
    {
        await using (var producer = Producers.To(_port))
        {
            for (byte n = 0; n < 30; n++)
            {
                await producer.SendAsync(
                    new ProduceRecord<string?, string?>(_topic, "k", "v") { Partition = 0, Headers = [new("n", [n])] }
                );
            }
        }

        await using var consumer = Subscribe();
        var batch = await consumer.ReadBatchesAsync(500).FirstAsync();
        Assert.Equal(Enumerable.Range(0, 30), batch.Select(record => (int)record.Headers.ToArray()[0].Value![0]));
    }

    [Fact]
    public async Task Batch_fills_across_fetches_and_partitions_and_is_processed_only_at_the_next_request()
    {
        await using var consumer = Subscribe();
        await using var batches = consumer.ReadBatchesAsync(4, Never).GetAsyncEnumerator();
        var next = batches.MoveNextAsync();
        WrittenRecords.Write(_port, _topic, 0, "a", "b");
        Polling.Until(() => consumer.Core.Batch.Describe().Ends.Any(end => end.Offset == 2));
        await consumer.CommitAsync();
        Assert.Equal(0, await consumer.GetCommittedOffsetAsync(First));
        WrittenRecords.Write(_port, _topic, 1, "c", "d", "e");
        Assert.True(await next);
        Assert.Equal(["a", "b", "c", "d"], batches.Current.Select(record => record.Value));
        Assert.Equal((0, 0), (consumer.GetPosition(First), consumer.GetPosition(Second)));
        next = batches.MoveNextAsync();
        Assert.Equal((2, 2), (consumer.GetPosition(First), consumer.GetPosition(Second)));

        // Disposal delivers the incomplete batch, and commits it once it is processed.
        Polling.Until(() => consumer.IsReaderWaiting);
        var disposed = consumer.DisposeAsync();
        Assert.True(await next);
        Assert.Equal(["e"], batches.Current.Select(record => record.Value));
        Assert.False(await batches.MoveNextAsync());
        await disposed;
        await using var other = Consumers.Create(_port, _topic);
        Assert.Equal((2, 3), (await other.GetCommittedOffsetAsync(First), await other.GetCommittedOffsetAsync(Second)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    public async Task Incomplete_batch_is_delivered_after_the_wait(int waitMs)
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "b");
        await using var consumer = Subscribe();
        Assert.Equal(2, (await consumer.ReadBatchesAsync(100, TimeSpan.FromMilliseconds(waitMs)).FirstAsync()).Count);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Batch_of_an_ended_loop_is_delivered_again_unless_it_is_committed(bool commits)
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "b", "c", "d", "e");
        await using var consumer = Subscribe();
        await consumer.ReadBatchesAsync(2, Never).Skip(1).FirstAsync();
        Assert.Equal(2, consumer.GetPosition(First));
        if (commits)
        {
            await consumer.CommitAsync();
            Assert.Equal(4, await consumer.GetCommittedOffsetAsync(First));
        }

        Assert.Equal(commits ? ["e"] : ["c", "d", "e"], await consumer.TakeUntilAsync("e"));
    }

    [Fact]
    public async Task Cancelled_incomplete_batch_is_neither_committed_nor_skipped()
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "b");
        await using var consumer = Subscribe();
        using var cancellation = new CancellationTokenSource();
        var reading = consumer.ReadBatchesAsync(3, Never, cancellation.Token).FirstAsync().AsTask();
        Polling.Until(() => consumer.Core.Batch.Describe().Ends.Any(end => end.Offset == 2));
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
        await consumer.CommitAsync();
        Assert.Equal(0, await consumer.GetCommittedOffsetAsync(First));
        Assert.Equal(["a", "b"], await consumer.TakeAsync(2));
    }

    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task Rebalance_delivers_the_incomplete_batch_and_waits_for_its_transaction(GroupProtocol protocol)
    {
        WrittenRecords.Write(_port, _topic, 0, "a");
        WrittenRecords.Write(_port, _topic, 1, "b");
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = $"127.0.0.1:{_port}", TransactionalId = _topic }
        );
        await using var consumer = Subscribe(options => (options.GroupProtocol, options.EnableAutoCommit) = (protocol, false));
        await using var batches = consumer.ReadBatchesAsync(100, Never).GetAsyncEnumerator();
        var next = batches.MoveNextAsync();
        Polling.Until(() => consumer.Core.Batch.Describe().Ends.Count(end => end.Offset == 1) == 2);
        await using var second = new Reader(Subscribe(options => options.GroupProtocol = protocol));
        Assert.True(await next);
        Assert.Equal(2, batches.Current.Count);
        await (await producer.BeginTransactionAsync(consumer)).CommitAsync();
        next = batches.MoveNextAsync();
        Polling.Until(() => second.Consumer.Assignment.Any(at => second.Consumer.GetPosition(at) == 1));
        Assert.Empty(second.Handled);
        await consumer.DisposeAsync();
        Assert.False(await next);
    }

    [Fact]
    public async Task Max_poll_records_bounds_both_kinds_of_batch()
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "b", "c");
        await using var consumer = Subscribe(options => options.Set("max.poll.records", "2"));
        Assert.Equal(2, (await consumer.ReadBatchesAsync().FirstAsync()).Count);
        Assert.Equal(2, (await consumer.ReadBatchesAsync(3, Never).FirstAsync()).Count);
    }

    [Fact]
    public async Task Explicit_offsets_are_committed_without_moving_the_position()
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "b", "c");
        await using var consumer = Subscribe(options => options.EnableAutoCommit = false);
        await consumer.TakeAsync(3);
        var foreign = new TopicPartition(brokers.NewTopic(BrokerKind.Barnabas), 0);
        var error = await Assert.ThrowsAsync<BarnabasException>(() => consumer.CommitAsync([new(First, 1), new(foreign, 5)]));
        Assert.Equal(ErrorCode.IllegalGeneration, error.Error);
        Assert.Equal((1, null), (await consumer.GetCommittedOffsetAsync(First), await consumer.GetCommittedOffsetAsync(foreign)));
        Assert.Equal(["c"], await consumer.TakeAsync(1));
        await Assert.ThrowsAsync<ArgumentException>(() => consumer.CommitAsync([new(First, -1)]));
        await Assert.ThrowsAsync<ArgumentException>(() => consumer.CommitAsync([new(First, 1), new(First, 2)]));
        await using var groupless = Consumers.Create(_port);
        await Assert.ThrowsAsync<InvalidOperationException>(() => groupless.CommitAsync([new(First, 1)]));
        await Assert.ThrowsAsync<InvalidOperationException>(() => groupless.CommitAsync());
    }

    [Theory]
    [InlineData(GroupProtocol.Classic)]
    [InlineData(GroupProtocol.Consumer)]
    public async Task Listener_commits_explicit_offsets_during_synchronous_disposal(GroupProtocol protocol)
    {
        WrittenRecords.Write(_port, _topic, 0, "a", "b", "c");
        var listener = new CommittingListener(First);
        using (
            listener.Consumer = Subscribe(options =>
                (options.EnableAutoCommit, options.GroupProtocol, options.RebalanceListener) = (false, protocol, listener)
            )
        )
        {
            await listener.Consumer.ReadAsync().FirstAsync();
        }

        await using var other = Consumers.Create(_port, _topic);
        Assert.Equal(2, await other.GetCommittedOffsetAsync(First));
    }

    [Fact]
    public void Record_for_a_unit_test_has_headers_timestamp_and_text()
    {
        KeyValuePair<string, byte[]?>[] headers = [new("a", [1]), new("ä", null)];
        var record = new ConsumeRecord<string, byte[]>(new("orders", 2), 7, "42", [1, 2], headers, DateTimeOffset.UnixEpoch.AddDays(1));
        Assert.Equal(headers, record.Headers.ToArray());
        Assert.Equal(86_400_000, record.TimestampMs);
        Assert.Equal("orders-2@7: key=42, value=2 bytes", record.ToString());
        Assert.Equal([1], new RecordException(record.Partition, 7, 8, "bad") { Value = [1] }.Value);
    }

    private Consumer<string, string> Subscribe(Action<ConsumerOptions>? configure = null)
    {
        var consumer = Consumers.Create(_port, _topic, configure);
        consumer.Subscribe(_topic);
        return consumer;
    }

    private sealed class CommittingListener(TopicPartition at) : IRebalanceListener
    {
        public IConsumer<string, string> Consumer { get; set; } = null!;

        public async ValueTask RevokedAsync(IReadOnlyCollection<TopicPartition> partitions) => await Consumer.CommitAsync([new(at, 2)]);
    }
}

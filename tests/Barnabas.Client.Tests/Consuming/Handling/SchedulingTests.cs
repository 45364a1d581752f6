using System.Collections.Concurrent;
using System.Text;
using Barnabas.Client.Serialization;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Handling;

/// <summary>
/// Tests the order of handlers, and that partitions do not delay each other. The simulator's model covers the combinations.
/// </summary>
[Collection(BrokersCollection.Name)]
public sealed class SchedulingTests(BrokersFixture brokers)
{
    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly string _topic = brokers.NewTopic(BrokerKind.Barnabas, partitions: 2);
    private readonly ConcurrentQueue<(int Partition, long Offset)> _handled = new();

    [Theory]
    [InlineData(1, HandlerOrder.Key)]
    [InlineData(8, HandlerOrder.Partition)]
    public async Task Partition_stays_in_offset_order_during_retries(int concurrency, HandlerOrder order)
    {
        await KeyedRecords.WriteAsync(_port, _topic, 0, ["alice", "alice", "alice", "bob", "carol"]);
        await using var consumer = Create(options => options.HandlerOrder = order);
        var attempts = 0;
        var handling = consumer.HandleAsync(
            (record, _) => record.Offset == 1 && ++attempts < 3 ? throw new InvalidOperationException() : Add(record),
            concurrency,
            (_, _, _) => new(TimeSpan.FromMilliseconds(20))
        );
        await StopAfterAsync(consumer, handling, 5);
        Assert.Equal([0, 1, 2, 3, 4], _handled.Select(each => each.Offset));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Blocked_key_with_more_records_than_the_buffer_stops_only_its_partition(bool fails)
    {
        const int Backlog = 3000,
            BufferBytes = 256 << 10;
        await KeyedRecords.WriteAsync(_port, _topic, 0, Enumerable.Repeat("hot", Backlog), valueBytes: 1000);
        await using var consumer = Create(options => (options.BufferBytes, options.MaxPartitionFetchBytes) = (BufferBytes, 32 << 10));
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        ConsumeRecord<string, string>? blocked = null;
        var handling = consumer.HandleAsync(
            async (record, _) =>
            {
                if (record.Key == "hot" && !released.Task.IsCompleted)
                {
                    blocked = record;
                    await (fails ? throw new InvalidOperationException() : released.Task);
                }

                await Add(record);
            },
            concurrency: 4,
            (_, _, _) => new(TimeSpan.FromMilliseconds(5))
        );
        Polling.Until(() => blocked is { Run.IsThrottled: true });
        await KeyedRecords.WriteAsync(_port, _topic, 1, Enumerable.Range(0, 1000).Select(key => $"{key}"), valueBytes: 1000);
        Polling.Until(() => _handled.Count == 1000);
        Assert.InRange(blocked!.Value.Run.DeliveredTo, 1, BufferBytes / 1000);
        Assert.InRange(consumer.BufferedBytes, 0, BufferBytes);
        released.SetResult();
        await StopAfterAsync(consumer, handling, Backlog + 1000);
        Assert.Equal(Enumerable.Range(0, Backlog), _handled.Where(each => each.Partition == 0).Select(each => (int)each.Offset));
    }

    [Fact]
    public async Task Free_handler_stays_with_a_fast_partition_while_a_slow_one_has_all_others()
    {
        var keys = Enumerable.Range(0, 50).Select(key => $"{key}").ToArray();
        await KeyedRecords.WriteAsync(_port, _topic, 0, keys);
        await using var consumer = Create();
        using var released = new SemaphoreSlim(0);
        var started = 0;
        var handling = consumer.HandleAsync(
            async (record, cancellationToken) =>
            {
                Interlocked.Increment(ref started);
                await (record.Partition.Partition == 0 ? released.WaitAsync(cancellationToken) : Task.CompletedTask);
                await Add(record);
            },
            concurrency: 4
        );
        Polling.Until(() => Volatile.Read(ref started) == 4);
        await KeyedRecords.WriteAsync(_port, _topic, 1, keys);
        var fast = await consumer.Core.CallAsync(() => consumer.Core.Assigned[new(_topic, 1)]);
        Polling.Until(() => fast.Run?.DeliveredTo == keys.Length);
        released.Release();
        Polling.Until(() => _handled.Count == keys.Length + 1);
        released.Release(keys.Length);
        await StopAfterAsync(consumer, handling, 2 * keys.Length);
    }

    [Fact]
    public async Task Unreadable_record_waits_for_the_earlier_records_of_its_partition_while_others_continue()
    {
        await KeyedRecords.WriteAsync(_port, _topic, 0, ["slow", "unreadable"]);
        await using var consumer = new Consumer<string, string>(Consumers.CreateOptions(_port, _topic), new PickyDeserializer());
        consumer.Subscribe(_topic);
        TaskCompletionSource started = new(),
            released = new(TaskCreationOptions.RunContinuationsAsynchronously);
        var handling = consumer.HandleAsync(
            async (record, _) =>
            {
                await (record.Key == "slow" && started.TrySetResult() ? released.Task : Task.CompletedTask);
                await Add(record);
            },
            concurrency: 2
        );
        Polling.Until(() => started.Task.IsCompleted);
        await KeyedRecords.WriteAsync(_port, _topic, 1, ["other"]);
        Polling.Until(() => !_handled.IsEmpty);
        Assert.False(handling.IsCompleted);
        released.SetResult();
        var error = await Assert.ThrowsAsync<RecordException>(() => handling.WaitAsync(Polling.Limit));
        Assert.Equal((new TopicPartition(_topic, 0), 1), (error.Partition, error.Offset));
        Assert.Equal([(1, 0), (0, 0)], _handled);
    }

    [Fact]
    public async Task Paused_partition_starts_no_queued_record_until_it_is_resumed()
    {
        await KeyedRecords.WriteAsync(_port, _topic, 0, ["a", "b", "c"]);
        await using var consumer = Create();
        var handling = consumer.HandleAsync(
            (record, _) =>
            {
                if (record.Key == "a")
                {
                    Polling.Until(() => record.Run.DeliveredTo == 3);
                    consumer.Pause(record.Partition);
                }

                return Add(record);
            },
            concurrency: 1
        );
        Polling.Until(() => !_handled.IsEmpty);
        await KeyedRecords.WriteAsync(_port, _topic, 1, ["other"]);
        Polling.Until(() => _handled.Count >= 2);
        consumer.Resume(new TopicPartition(_topic, 0));
        await StopAfterAsync(consumer, handling, 4);
        Assert.Equal([(0, 0), (1, 0), (0, 1), (0, 2)], _handled);
    }

    [Fact]
    public async Task Record_after_a_seek_does_not_overlap_with_the_running_record_of_its_key()
    {
        await KeyedRecords.WriteAsync(_port, _topic, 0, ["a", "b", "a", "c"]);
        await using var consumer = Create();
        var handling = consumer.HandleAsync(
            async (record, _) =>
            {
                if (record.Offset == 0)
                {
                    consumer.Seek(record.Partition, 2);
                    await Polling.Until(() => Task.FromResult(_handled.Contains((0, 3)) && consumer.GetPosition(record.Partition) >= 2));
                }

                await (record.Offset == 0 || record.Run.Start == 2 ? Add(record) : default);
            },
            concurrency: 4
        );
        await StopAfterAsync(consumer, handling, 3);
        Assert.Equal([3, 0, 2], _handled.Select(each => each.Offset));
    }

    private Consumer<string, string> Create(Action<ConsumerOptions>? configure = null)
    {
        var consumer = Consumers.Create(_port, _topic, configure);
        consumer.Subscribe(_topic);
        return consumer;
    }

    private ValueTask Add(ConsumeRecord<string, string> record)
    {
        _handled.Enqueue((record.Partition.Partition, record.Offset));
        return default;
    }

    private async Task StopAfterAsync(Consumer<string, string> consumer, Task handling, int count)
    {
        Polling.Until(() => handling.IsCompleted || _handled.Count >= count);
        await consumer.DisposeAsync();
        await handling;
    }

    private sealed class PickyDeserializer : IDeserializer<string>
    {
        public string Deserialize(ReadOnlySpan<byte> bytes, bool isNull) =>
            bytes.SequenceEqual("unreadable"u8) ? throw new FormatException() : Encoding.UTF8.GetString(bytes);
    }
}

using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Handling;

/// <summary>Tests what a consumer fetches, holds and reports while its handlers are behind.</summary>
[Collection(BrokersCollection.Name)]
public sealed class BackpressureTests(BrokersFixture brokers)
{
    private const int Partitions = 24,
        BufferBytes = 256 << 10;

    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly string _topic = brokers.NewTopic(BrokerKind.Barnabas, Partitions);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentQueue<string> _warnings = new();
    private int _handled;

    [Fact]
    public async Task Busy_handlers_cause_no_second_fetch_of_a_backlog_that_exceeds_the_buffer()
    {
        const int Records = 40,
            ValueBytes = 1000;
        WriteToAll(Enumerable.Repeat(new string('v', ValueBytes), Records));
        var fetchedBytes = 0L;
        using var proxy = new ProtocolProxy(_port);
        proxy.Intercept = exchange =>
        {
            exchange.Forward();
            Interlocked.Add(ref fetchedBytes, exchange.Api == ApiKey.Fetch ? exchange.ResponseFrame!.Length : 0);
        };
        await using var consumer = Subscribe(proxy.Port);
        var handling = consumer.HandleAsync(HandleAsync, concurrency: 1);
        Polling.Until(() => consumer.BufferedBytes >= BufferBytes);
        await FinishAsync(consumer, handling, Partitions * Records);
        Assert.InRange((double)fetchedBytes / (Partitions * Records * ValueBytes), 1, 1.5);
    }

    [Fact]
    public async Task Busy_handlers_stop_the_fetching_of_large_records_from_further_partitions()
    {
        WriteToAll([new string('v', BufferBytes / 2)]);
        await using var consumer = Subscribe(_port);
        var handling = consumer.HandleAsync(HandleAsync, concurrency: 1);
        Polling.Until(() => consumer.Core.Handlers is { IsFull: true });

        // Each of these calls takes a round trip, in which a fetch would also have completed.
        for (var i = 0; i < 2 * Partitions; i++)
        {
            await consumer.GetEndOffsetAsync(new TopicPartition(_topic, 0));
        }

        var decoded = await consumer.Core.CallAsync(() => consumer.Core.Assigned.Values.Sum(each => each.Run?.DeliveredTo));
        await FinishAsync(consumer, handling, Partitions);
        Assert.InRange(decoded!.Value, 2, 6);
    }

    /// <summary>Small records fill the buffer with parked data, and large ones with decoded records.</summary>
    [Theory]
    [InlineData(40, 1000)]
    [InlineData(1, BufferBytes / 4)]
    [Trait("Category", "Slow")]
    public async Task Failing_attempts_that_occupy_all_handlers_do_not_stop_the_fetching_of_another_partition(int records, int valueBytes)
    {
        for (var partition = 1; partition < Partitions; partition++)
        {
            WrittenRecords.Write(_port, _topic, partition, Enumerable.Repeat(new string('v', valueBytes), records));
        }

        await using var consumer = Subscribe(_port);
        var failing = new ConcurrentDictionary<int, bool>();
        var handling = consumer.HandleAsync(
            async (record, cancellationToken) =>
            {
                if (record.Partition.Partition > 0 && !_released.Task.IsCompleted)
                {
                    failing[record.Partition.Partition] = true;
                    await Task.Delay(5, cancellationToken);
                    throw new TimeoutException();
                }

                Interlocked.Increment(ref _handled);
            },
            concurrency: 1,
            (_, _, _) => new(TimeSpan.Zero)
        );
        Polling.Until(() => failing.Count == Partitions - 1);
        WrittenRecords.Write(_port, _topic, 0, "healthy");
        Polling.Until(() => Volatile.Read(ref _handled) == 1);
        await FinishAsync(consumer, handling, 1 + ((Partitions - 1) * records));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Member_whose_handlers_all_hang_leaves_its_group(bool recordsKeepArriving)
    {
        var written = 0;
        Write();
        await using var consumer = Subscribe(_port, options => (options.MaxPollIntervalMs, options.BufferBytes) = (500, 64 << 20));
        var handling = consumer.HandleAsync(HandleAsync, concurrency: 1);
        await Polling.Until(
            () => _warnings.Any(warning => warning.Contains("leaves its group until")),
            recordsKeepArriving ? Write : () => Thread.Sleep(10)
        );
        Polling.Until(() => consumer.Assignment.Count == 0);
        await FinishAsync(consumer, handling, written);

        void Write() => WrittenRecords.Write(_port, _topic, written++ % Partitions, "v");
    }

    [Fact]
    public async Task Fetch_error_of_a_throttled_partition_is_thrown_after_its_records()
    {
        // The record exceeds the quota, so its partition is parked without any remaining data.
        WrittenRecords.Write(_port, _topic, 0, new string('v', BufferBytes));
        using var proxy = new ProtocolProxy(_port);
        await using var consumer = Consumers.Create(proxy.Port, configure: options =>
            (options.BufferBytes, options.MaxFetchWaitMs) = (3 * BufferBytes / 2, 10)
        );
        consumer.Assign(new TopicPartition(_topic, 0));
        var handling = consumer.HandleAsync(HandleAsync, concurrency: 2);
        var assigned = await consumer.Core.CallAsync(() => consumer.Core.Assigned.Values.Single());
        Polling.Until(() => assigned.Run is { IsThrottled: true });
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Fetch)
            {
                exchange.Respond(new FetchResponse { ErrorCode = ErrorCode.TopicAuthorizationFailed });
            }
        };
        Polling.Until(() => assigned.Failure is not null);
        _released.SetResult();
        var error = await Assert.ThrowsAsync<BarnabasException>(() => handling.WaitAsync(Polling.Limit));
        Assert.Equal((ErrorCode.TopicAuthorizationFailed, 1), (error.Error, _handled));
    }

    private void WriteToAll(IEnumerable<string> values)
    {
        for (var partition = 0; partition < Partitions; partition++)
        {
            WrittenRecords.Write(_port, _topic, partition, values);
        }
    }

    private Consumer<string, string> Subscribe(int port, Action<ConsumerOptions>? configure = null)
    {
        var consumer = Consumers.Create(port, _topic, options =>
        {
            (options.BufferBytes, options.OnWarning) = (BufferBytes, _warnings.Enqueue);
            configure?.Invoke(options);
        });
        consumer.Subscribe(_topic);
        return consumer;
    }

    private async ValueTask HandleAsync(ConsumeRecord<string, string> record, CancellationToken cancellationToken)
    {
        await _released.Task;
        Interlocked.Increment(ref _handled);
    }

    private async Task FinishAsync(Consumer<string, string> consumer, Task handling, int count)
    {
        _released.SetResult();
        Polling.Until(() => handling.IsCompleted || Volatile.Read(ref _handled) >= count);
        await consumer.DisposeAsync();
        await handling;
    }
}

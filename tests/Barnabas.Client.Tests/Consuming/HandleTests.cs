using System.Collections.Concurrent;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>Tests concurrent record handlers.</summary>
[Collection(BrokersCollection.Name)]
public sealed class HandleTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Keys_are_handled_concurrently_in_per_key_order_and_all_are_committed(BrokerKind kind)
    {
        const int Keys = 20, Each = 25;
        var topic = await Written(kind, Keys, Each);
        var (seen, most, now) = (new ConcurrentDictionary<string, List<int>>(), 0, 0);
        await using (var consumer = Subscribed(kind, topic))
        {
            var done = 0;
            var handling = consumer.HandleAsync(
                async (record, _) =>
                {
                    InterlockedMax(ref most, Interlocked.Increment(ref now));
                    Assert.Equal(record.Key, System.Text.Encoding.UTF8.GetString(record.Headers.ToArray()[0].Value!));
                    await Task.Yield();
                    seen.GetOrAdd(record.Key, _ => []).Add(int.Parse(record.Value));
                    Interlocked.Decrement(ref now);
                    Interlocked.Increment(ref done);
                },
                concurrency: 8);
            Patiently.Until(() => Volatile.Read(ref done) == Keys * Each);
            await consumer.DisposeAsync();
            await handling;
        }

        Assert.Equal(Keys, seen.Count);
        Assert.All(seen.Values, values => Assert.Equal(Enumerable.Range(0, Each), values));
        Assert.InRange(most, 2, 8);
        await using var next = Subscribed(kind, topic);
        Assert.Equal(Keys * Each, await next.GetCommittedOffsetAsync(new TopicPartition(topic, 0)));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Commit_never_passes_a_failed_record(BrokerKind kind)
    {
        var topic = await Written(kind, 10, 10);
        await using (var failing = Subscribed(kind, topic))
        {
            var error = await Assert.ThrowsAsync<InvalidOperationException>(() => failing.HandleAsync(
                (record, _) => record.Offset == 42 ? throw new InvalidOperationException("42") : default, concurrency: 4));
            Assert.Equal("42", error.Message);
            Patiently.Until(() => failing.GetPosition(new TopicPartition(topic, 0)) <= 42);
        }

        await using var next = Subscribed(kind, topic);
        await foreach (var record in next.ReadAsync())
        {
            Assert.InRange(record.Offset, 0, 42);
            break;
        }
    }

    [Fact]
    public async Task Revocation_waits_for_running_handlers()
    {
        var topic = await Written(BrokerKind.Barnabas, 1, 5);
        var (begun, goOn) = (new TaskCompletionSource(), new TaskCompletionSource());
        var first = Subscribed(BrokerKind.Barnabas, topic);
        var handling = first.HandleAsync(
            async (record, _) =>
            {
                begun.TrySetResult();
                await goOn.Task;
            },
            concurrency: 4);
        await begun.Task;
        var leaving = first.DisposeAsync().AsTask();
        await using var second = Subscribed(BrokerKind.Barnabas, topic);
        var taken = Reader.Take(second, 4);
        Patiently.Until(() => second.IsWaitedFor);
        Assert.False(leaving.IsCompleted);
        goOn.SetResult();
        await leaving;
        await handling;
        Assert.Equal(["1", "2", "3", "4"], await taken);
    }

    [Fact]
    public async Task Handler_failure_ends_the_loop_on_an_idle_topic()
    {
        await using var consumer = Subscribed(BrokerKind.Barnabas, await Written(BrokerKind.Barnabas, 1, 1));
        var handling = consumer.HandleAsync((_, _) => throw new InvalidOperationException("the last one"), concurrency: 1);
        await Assert.ThrowsAsync<InvalidOperationException>(() => handling.WaitAsync(Patiently.Limit));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Failed_record_blocks_only_its_key(BrokerKind kind)
    {
        // This exceeds the number of records that are buffered ahead of the handlers.
        const int Keys = 4, Each = 200;
        var topic = await Written(kind, Keys, Each);
        var done = new ConcurrentQueue<(string Key, int Value)>();
        var mayPass = false;
        await using var consumer = Subscribed(kind, topic);
        var handling = consumer.HandleAsync(
            (record, _) =>
            {
                if (record.Key == "key1" && record.Value == "3" && !Volatile.Read(ref mayPass))
                {
                    throw new InvalidOperationException("not yet");
                }

                done.Enqueue((record.Key, int.Parse(record.Value)));
                return default;
            },
            concurrency: 2,
            (record, error, failures) =>
            {
                Assert.Equal(("key1", "3", "not yet"), (record.Key, record.Value, error.Message));
                Volatile.Write(ref mayPass, done.Count == (3 * Each) + 3 && failures > 1);
                return new ValueTask<TimeSpan?>(TimeSpan.FromMilliseconds(1));
            });
        Patiently.Until(() => done.Count == Keys * Each);
        await consumer.DisposeAsync();
        await handling;
        Assert.All(done.GroupBy(record => record.Key), key => Assert.Equal(Enumerable.Range(0, Each), key.Select(record => record.Value)));
    }

    [Fact]
    public async Task Record_in_backoff_does_not_block_revocation()
    {
        var topic = await Written(BrokerKind.Barnabas, 2, 2);
        var failed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var first = Subscribed(BrokerKind.Barnabas, topic);
        var handling = first.HandleAsync(
            (record, _) => record.Key == "key0" ? throw new InvalidOperationException() : default,
            concurrency: 1,
            (_, _, _) =>
            {
                failed.TrySetResult();
                return new ValueTask<TimeSpan?>(TimeSpan.FromDays(1));
            });
        await failed.Task;
        await first.DisposeAsync();
        await handling;
        await using var second = Subscribed(BrokerKind.Barnabas, topic);
        Assert.Equal("0", Assert.Single(await Reader.Take(second, 1)));
    }

    [Fact]
    public async Task Seek_ends_the_backoff_of_a_failed_record()
    {
        var topic = await Written(BrokerKind.Barnabas, 1, 2);
        var (failed, done) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new ConcurrentQueue<string>());
        await using var consumer = Subscribed(BrokerKind.Barnabas, topic);
        var handling = consumer.HandleAsync(
            (record, _) =>
            {
                if (!failed.Task.IsCompleted)
                {
                    throw new InvalidOperationException();
                }

                done.Enqueue(record.Value);
                return default;
            },
            concurrency: 1,
            (_, _, _) =>
            {
                failed.SetResult();
                return new ValueTask<TimeSpan?>(TimeSpan.FromDays(1));
            });
        await failed.Task;
        consumer.Seek(new TopicPartition(topic, 0), 0);
        Patiently.Until(() => done.Count == 2);
        await consumer.DisposeAsync();
        await handling;
        Assert.Equal(["0", "1"], done);
    }

    [Theory, OnBarnabas(false), OnBarnabas(true), OnKafka(false), OnKafka(true)]
    [Trait("Category", "Slow")]
    public async Task Hung_handler_is_reported_and_canceled_and_its_record_is_redelivered(BrokerKind kind, bool usesConsumerProtocol)
    {
        var topic = await Written(kind, 1, 3);
        var (notices, done) = (new ConcurrentQueue<string>(), new ConcurrentQueue<long>());
        await using var consumer = Impatient(kind, topic, usesConsumerProtocol, notices.Enqueue);
        var handling = consumer.HandleAsync(
            async (record, cancel) =>
            {
                await Task.Delay(record.Offset == 1 && !WasTold("the handler was canceled") ? Timeout.Infinite : 0, cancel);
                done.Enqueue(record.Offset);
            },
            concurrency: 1);
        Patiently.Until(() => handling.IsCompleted || done.Contains(2));
        await consumer.DisposeAsync();
        await handling;
        Assert.Equal([0, 1, 2], done.Distinct());
        Assert.True(WasTold("the handler has been running for"));

        bool WasTold(string what) => notices.Any(notice => notice.StartsWith($"{topic}-0 at offset 1: {what}", StringComparison.Ordinal));
    }

    [Theory, OnBarnabas(false), OnBarnabas(true), OnKafka(false), OnKafka(true)]
    [Trait("Category", "Slow")]
    public async Task Member_rejoins_after_slow_handlers_exceed_the_poll_interval(BrokerKind kind, bool usesConsumerProtocol)
    {
        // This exceeds the number of records that are buffered ahead of the handlers, so the consumer stops reading.
        const int Count = 40;
        var topic = await Written(kind, 1, Count);
        var (done, wasOut) = (new ConcurrentQueue<int>(), false);
        await using var consumer = Impatient(kind, topic, usesConsumerProtocol, _ => { });
        var handling = consumer.HandleAsync(
            async (record, cancel) =>
            {
                if (!wasOut)
                {
                    Patiently.Until(() => record.Run.IsVoid);
                    wasOut = true;
                    await Task.Delay(Timeout.Infinite, cancel);
                }

                done.Enqueue((int)record.Offset);
            },
            concurrency: 1);
        Patiently.Until(() => handling.IsCompleted || done.Contains(Count - 1));
        await consumer.DisposeAsync();
        await handling;
        Assert.Equal(Enumerable.Range(0, Count), done.Distinct());
    }

    [Fact]
    public async Task Handler_is_canceled_when_its_partition_is_lost()
    {
        var (topic, other) = (await Written(BrokerKind.Barnabas, 1, 1), await Written(BrokerKind.Barnabas, 1, 1));
        var begun = new ConcurrentQueue<string>();
        await using var consumer = new Consumer<string, string>(brokers.Connect(BrokerKind.Barnabas), new ConsumerSettings { Reset = OffsetReset.Earliest });
        consumer.Assign(new TopicPartition(topic, 0));
        var handling = consumer.HandleAsync(
            async (record, cancel) =>
            {
                begun.Enqueue(record.Partition.Topic);
                await Task.Delay(record.Partition.Topic == topic ? Timeout.Infinite : 0, cancel);
            },
            concurrency: 1);
        Patiently.Until(() => !begun.IsEmpty);
        consumer.Assign(new TopicPartition(other, 0));
        Patiently.Until(() => handling.IsCompleted || begun.Contains(other));
        await consumer.DisposeAsync();
        await handling;
        Assert.Equal([topic, other], begun);
    }

    private static void InterlockedMax(ref int most, int value)
    {
        for (var seen = Volatile.Read(ref most); value > seen && Interlocked.CompareExchange(ref most, value, seen) != seen; seen = most)
        {
        }
    }

    private async Task<string> Written(BrokerKind kind, int keys, int each)
    {
        var topic = brokers.NewTopic(kind);
        await using var producer = new Producer<string, string>(new ProducerOptions { BootstrapServers = $"127.0.0.1:{brokers.Port(kind)}" });
        var sends = new List<Task>();
        for (var i = 0; i < keys * each; i++)
        {
            var key = "key" + (i % keys);
            sends.Add(producer.SendAsync(new ProduceRecord<string, string>(topic, key, (i / keys).ToString())
            {
                Headers = [new("key", System.Text.Encoding.UTF8.GetBytes(key))],
            }).AsTask());
        }

        await Task.WhenAll(sends);
        return topic;
    }

    private Consumer<string, string> Impatient(BrokerKind kind, string topic, bool usesConsumerProtocol, Action<string> notice)
    {
        var consumer = new Consumer<string, string>(
            new ClientCore(BrokersFixture.SettingsFor(brokers.Port(kind)) with { OnWarning = notice }),
            Reader.Member("g-" + topic, usesConsumerProtocol) with { MaxPollIntervalMs = 500 });
        consumer.Subscribe(topic);
        return consumer;
    }

    private Consumer<string, string> Subscribed(BrokerKind kind, string topic)
    {
        var consumer = new Consumer<string, string>(brokers.Connect(kind), Reader.Member("g-" + topic) with { CloseTimeoutMs = 60_000 });
        consumer.Subscribe(topic);
        return consumer;
    }
}

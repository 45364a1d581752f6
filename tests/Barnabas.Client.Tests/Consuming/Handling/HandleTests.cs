using System.Collections.Concurrent;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Handling;

/// <summary>Tests concurrent record handlers.</summary>
[Collection(BrokersCollection.Name)]
public sealed class HandleTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Keys_are_handled_concurrently_in_per_key_order_and_all_are_committed(BrokerKind kind)
    {
        const int Keys = 20,
            RecordsPerKey = 25;
        var topic = await CreateTopicWithRecords(kind, Keys, RecordsPerKey);
        var (seen, peak, active) = (new ConcurrentDictionary<string, List<int>>(), 0, 0);
        await using (var consumer = Subscribe(kind, topic))
        {
            var done = 0;
            var handling = consumer.HandleAsync(
                async (record, _) =>
                {
                    InterlockedMax(ref peak, Interlocked.Increment(ref active));
                    Assert.Equal(record.Key, System.Text.Encoding.UTF8.GetString(record.Headers.ToArray()[0].Value!));
                    await Task.Yield();
                    seen.GetOrAdd(record.Key, _ => []).Add(int.Parse(record.Value));
                    Interlocked.Decrement(ref active);
                    Interlocked.Increment(ref done);
                },
                concurrency: 8
            );
            Polling.Until(() => Volatile.Read(ref done) == Keys * RecordsPerKey);
            await consumer.DisposeAsync();
            await handling;
        }

        Assert.Equal(Keys, seen.Count);
        Assert.All(seen.Values, values => Assert.Equal(Enumerable.Range(0, RecordsPerKey), values));
        Assert.InRange(peak, 2, 8);
        await using var next = Subscribe(kind, topic);
        Assert.Equal(Keys * RecordsPerKey, await next.GetCommittedOffsetAsync(new TopicPartition(topic, 0)));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Commit_never_passes_a_failed_record(BrokerKind kind)
    {
        var topic = await CreateTopicWithRecords(kind, 10, 10);
        await using (var failing = Subscribe(kind, topic))
        {
            var error = await Assert.ThrowsAsync<InvalidOperationException>(() =>
                failing.HandleAsync(
                    (record, _) => record.Offset == 42 ? throw new InvalidOperationException("42") : default,
                    concurrency: 4
                )
            );
            Assert.Equal("42", error.Message);
            Polling.Until(() => failing.GetPosition(new TopicPartition(topic, 0)) <= 42);
        }

        await using var next = Subscribe(kind, topic);
        await foreach (var record in next.ReadAsync())
        {
            Assert.InRange(record.Offset, 0, 42);
            break;
        }
    }

    [Fact]
    public async Task Revocation_waits_for_running_handlers()
    {
        var topic = await CreateTopicWithRecords(BrokerKind.Barnabas, 1, 5);
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var first = Subscribe(BrokerKind.Barnabas, topic);
        var handling = first.HandleAsync(
            async (record, _) =>
            {
                started.TrySetResult();
                await release.Task;
            },
            concurrency: 4
        );
        await started.Task;
        var leaving = first.DisposeAsync().AsTask();
        await using var second = Subscribe(BrokerKind.Barnabas, topic);
        var taken = Reader.Take(second, 4);
        Polling.Until(() => second.IsReaderWaiting);
        Assert.False(leaving.IsCompleted);
        release.SetResult();
        await leaving;
        await handling;
        Assert.Equal(["1", "2", "3", "4"], await taken);
    }

    [Fact]
    public async Task Handler_failure_ends_the_loop_on_an_idle_topic()
    {
        await using var consumer = Subscribe(BrokerKind.Barnabas, await CreateTopicWithRecords(BrokerKind.Barnabas, 1, 1));
        var handling = consumer.HandleAsync((_, _) => throw new InvalidOperationException("the last one"), concurrency: 1);
        await Assert.ThrowsAsync<InvalidOperationException>(() => handling.WaitAsync(Polling.Limit));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Failed_record_blocks_only_its_key(BrokerKind kind)
    {
        // This exceeds the number of records that are buffered ahead of the handlers.
        const int Keys = 4,
            RecordsPerKey = 200;
        var topic = await CreateTopicWithRecords(kind, Keys, RecordsPerKey);
        var done = new ConcurrentQueue<(string Key, int Value)>();
        var mayPass = false;
        await using var consumer = Subscribe(kind, topic);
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
                Volatile.Write(ref mayPass, done.Count == (3 * RecordsPerKey) + 3 && failures > 1);
                return new ValueTask<TimeSpan?>(TimeSpan.FromMilliseconds(1));
            }
        );
        Polling.Until(() => done.Count == Keys * RecordsPerKey);
        await consumer.DisposeAsync();
        await handling;
        Assert.All(done.GroupBy(record => record.Key), key =>
            Assert.Equal(Enumerable.Range(0, RecordsPerKey), key.Select(record => record.Value))
        );
    }

    [Fact]
    public async Task Record_in_backoff_does_not_block_revocation()
    {
        var topic = await CreateTopicWithRecords(BrokerKind.Barnabas, 2, 2);
        var failed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var first = Subscribe(BrokerKind.Barnabas, topic);
        var handling = first.HandleAsync(
            (record, _) => record.Key == "key0" ? throw new InvalidOperationException() : default,
            concurrency: 1,
            (_, _, _) =>
            {
                failed.TrySetResult();
                return new ValueTask<TimeSpan?>(TimeSpan.FromDays(1));
            }
        );
        await failed.Task;
        await first.DisposeAsync();
        await handling;
        await using var second = Subscribe(BrokerKind.Barnabas, topic);
        Assert.Equal("0", Assert.Single(await Reader.Take(second, 1)));
    }

    [Fact]
    public async Task Seek_ends_the_backoff_of_a_failed_record()
    {
        var topic = await CreateTopicWithRecords(BrokerKind.Barnabas, 1, 2);
        var (failed, done) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new ConcurrentQueue<string>());
        await using var consumer = Subscribe(BrokerKind.Barnabas, topic);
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
            }
        );
        await failed.Task;
        consumer.Seek(new TopicPartition(topic, 0), 0);
        Polling.Until(() => done.Count == 2);
        await consumer.DisposeAsync();
        await handling;
        Assert.Equal(["0", "1"], done);
    }

    [Theory, OnBarnabas(false), OnBarnabas(true), OnKafka(false), OnKafka(true)]
    [Trait("Category", "Slow")]
    public async Task Hung_handler_is_reported_and_canceled_and_its_record_is_redelivered(BrokerKind kind, bool usesConsumerProtocol)
    {
        var topic = await CreateTopicWithRecords(kind, 1, 3);
        var (warnings, done) = (new ConcurrentQueue<string>(), new ConcurrentQueue<long>());
        await using var consumer = SubscribeWithShortPollInterval(kind, topic, usesConsumerProtocol, warnings.Enqueue);
        var handling = consumer.HandleAsync(
            async (record, cancellationToken) =>
            {
                await Task.Delay(record.Offset == 1 && !WasReported("the handler was canceled") ? Timeout.Infinite : 0, cancellationToken);
                done.Enqueue(record.Offset);
            },
            concurrency: 1
        );
        Polling.Until(() => handling.IsCompleted || done.Contains(2));
        await consumer.DisposeAsync();
        await handling;
        Assert.Equal([0, 1, 2], done.Distinct());
        Assert.True(WasReported("the handler has been running for"));

        bool WasReported(string what) =>
            warnings.Any(warning => warning.StartsWith($"{topic}-0 at offset 1: {what}", StringComparison.Ordinal));
    }

    [Theory, OnBarnabas(false), OnBarnabas(true), OnKafka(false), OnKafka(true)]
    [Trait("Category", "Slow")]
    public async Task Member_rejoins_after_slow_handlers_exceed_the_poll_interval(BrokerKind kind, bool usesConsumerProtocol)
    {
        // This exceeds the number of records that are buffered ahead of the handlers, so the consumer stops reading.
        const int Count = 40;
        var topic = await CreateTopicWithRecords(kind, 1, Count);
        var (done, wasEvicted) = (new ConcurrentQueue<int>(), false);
        await using var consumer = SubscribeWithShortPollInterval(kind, topic, usesConsumerProtocol, _ => { });
        var handling = consumer.HandleAsync(
            async (record, cancellationToken) =>
            {
                if (!wasEvicted)
                {
                    Polling.Until(() => record.Run.IsInvalid);
                    wasEvicted = true;
                    await Task.Delay(Timeout.Infinite, cancellationToken);
                }

                done.Enqueue((int)record.Offset);
            },
            concurrency: 1
        );
        Polling.Until(() => handling.IsCompleted || done.Contains(Count - 1));
        await consumer.DisposeAsync();
        await handling;
        Assert.Equal(Enumerable.Range(0, Count), done.Distinct());
    }

    [Fact]
    public async Task Handler_is_canceled_when_its_partition_is_lost()
    {
        var (topic, other) = (
            await CreateTopicWithRecords(BrokerKind.Barnabas, 1, 1),
            await CreateTopicWithRecords(BrokerKind.Barnabas, 1, 1)
        );
        var started = new ConcurrentQueue<string>();
        await using var consumer = new Consumer<string, string>(
            brokers.Connect(BrokerKind.Barnabas),
            new ConsumerSettings { Reset = OffsetReset.Earliest }
        );
        consumer.Assign(new TopicPartition(topic, 0));
        var handling = consumer.HandleAsync(
            async (record, cancellationToken) =>
            {
                started.Enqueue(record.Partition.Topic);
                await Task.Delay(record.Partition.Topic == topic ? Timeout.Infinite : 0, cancellationToken);
            },
            concurrency: 1
        );
        Polling.Until(() => !started.IsEmpty);
        consumer.Assign(new TopicPartition(other, 0));
        Polling.Until(() => handling.IsCompleted || started.Contains(other));
        await consumer.DisposeAsync();
        await handling;
        Assert.Equal([topic, other], started);
    }

    private static void InterlockedMax(ref int peak, int value)
    {
        for (var seen = Volatile.Read(ref peak); value > seen && Interlocked.CompareExchange(ref peak, value, seen) != seen; seen = peak)
        { }
    }

    private async Task<string> CreateTopicWithRecords(BrokerKind kind, int keys, int recordsPerKey)
    {
        var topic = brokers.NewTopic(kind);
        await using var producer = new Producer<string, string>(
            new ProducerOptions { BootstrapServers = $"127.0.0.1:{brokers.Port(kind)}" }
        );
        var sends = new List<Task>();
        for (var i = 0; i < keys * recordsPerKey; i++)
        {
            var key = "key" + (i % keys);
            sends.Add(
                producer
                    .SendAsync(
                        new ProduceRecord<string, string>(topic, key, (i / keys).ToString())
                        {
                            Headers = [new("key", System.Text.Encoding.UTF8.GetBytes(key))],
                        }
                    )
                    .AsTask()
            );
        }

        await Task.WhenAll(sends);
        return topic;
    }

    private Consumer<string, string> SubscribeWithShortPollInterval(
        BrokerKind kind,
        string topic,
        bool usesConsumerProtocol,
        Action<string> warning
    )
    {
        var consumer = new Consumer<string, string>(
            new ClientCore(BrokersFixture.CreateSettings(brokers.Port(kind)) with { OnWarning = warning }),
            Reader.Member("g-" + topic, usesConsumerProtocol) with
            {
                MaxPollIntervalMs = 500,
            }
        );
        consumer.Subscribe(topic);
        return consumer;
    }

    private Consumer<string, string> Subscribe(BrokerKind kind, string topic)
    {
        var consumer = new Consumer<string, string>(brokers.Connect(kind), Reader.Member("g-" + topic) with { CloseTimeoutMs = 60_000 });
        consumer.Subscribe(topic);
        return consumer;
    }
}

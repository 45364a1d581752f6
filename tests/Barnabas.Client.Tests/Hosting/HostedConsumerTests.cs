using System.Collections.Concurrent;
using Barnabas.Broker;
using Barnabas.Client.Serialization;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using static System.Text.Encoding;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests producers and consumers that are managed by a generic host.</summary>
[Collection(BrokersCollection.Name)]
public sealed class HostedConsumerTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Handler_class_receives_records_from_the_hosted_producer(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        var host = await Hosts.StartAsync(
            brokers.Port(kind),
            (services, barnabas) =>
            {
                services.AddSingleton<ConcurrentQueue<string>>();
                barnabas
                    .AddSerde(Serdes.Json(OrderJson.Default.Order))
                    .AddProducer<string, Order>()
                    .AddConsumer<string, Order, OrderHandler>("billing-" + topic, topic);
            },
            ("Producer:linger:ms", "0"),
            ("Consumer:enable.auto.commit", "false")
        );
        await host.Services.GetRequiredService<Producer<string, Order>>().SendAsync(topic, "42", new Order("a book"));
        var seen = host.Services.GetRequiredService<ConcurrentQueue<string>>();
        Polling.Until(() => !seen.IsEmpty);
        await Hosts.StopAsync(host);
        Assert.Equal("42: a book", Assert.Single(seen));
        Assert.Equal(1, await Hosts.GetCommittedOffsetAsync(brokers.Port(kind), "billing-" + topic, topic));
    }

    [Fact]
    public async Task Records_of_one_key_stay_in_order_while_the_first_is_retried()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        await Hosts.WriteAsync(port, topic, ("book", "1"), ("book", "-1"), ("pen", "1"));
        var (stock, failures, pens) = (new List<int> { 0 }, 0, 0);
        var host = await Hosts.StartAsync(port, (_, barnabas) => barnabas
                .AddConsumer<string, int>(
                    "stock-" + topic,
                    topic,
                    (record, _) =>
                    {
                        if (record.Key == "pen")
                        {
                            Volatile.Write(ref pens, 1);
                        }
                        else if (record.Value == 1 && (Volatile.Read(ref pens) == 0 || failures++ < 3))
                        {
                            throw new InvalidOperationException("the database is away");
                        }
                        else
                        {
                            stock.Add(stock[^1] + record.Value);
                        }

                        return default;
                    },
                    options => options.MinRetryDelayMs = 1
                )
                .AddSerde(new NumberText()));
        Polling.Until(() => stock.Count == 3);
        await Hosts.StopAsync(host);
        Assert.Equal([0, 1, 0], stock);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Dead_letter_keeps_the_original_key_value_and_headers_and_uses_an_existing_partition(BrokerKind kind)
    {
        var (port, topic, deadLetterTopic) = (brokers.Port(kind), brokers.NewTopic(kind, partitions: 3), brokers.NewTopic(kind));
        byte[] key = [0xFF, 0, 1],
            value = [0xFE, 0xC0];
        KeyValuePair<string, byte[]?>[] headers = [new("newrelic", [1]), new("none", null), new("newrelic", [2])];
        await using (var producer = new Producer<byte[], byte[]>(new ProducerOptions { BootstrapServers = $"127.0.0.1:{port}" }))
        {
            await producer.SendAsync(new ProduceRecord<byte[], byte[]>(topic, key, value) { Partition = 2, Headers = headers });
        }

        var attempts = 0;
        var host = await Hosts.StartAsync(port, (_, barnabas) =>
            barnabas.AddConsumer<string, string>(
                "g-" + topic,
                topic,
                (_, _) => throw new InvalidOperationException("number " + ++attempts),
                options => (options.MinRetryDelayMs, options.MaxAttempts, options.DeadLetterTopic) = (1, 2, deadLetterTopic)
            )
        );
        var deadLetter = await Hosts.ReadFirstAsync(port, deadLetterTopic);
        await Hosts.StopAsync(host);
        Assert.Equal(key, deadLetter.Key);
        Assert.Equal(value, deadLetter.Value);
        Assert.Equal(headers, deadLetter.Headers[..3], (expected, actual) =>
            expected.Key == actual.Key && (expected.Value ?? [0]).SequenceEqual(actual.Value ?? [0])
        );
        var added = deadLetter.Headers[3..].ToDictionary(header => header.Key, header => UTF8.GetString(header.Value!));
        Assert.Equal(
            (topic, "2", "0"),
            (added["barnabas.failed.topic"], added["barnabas.failed.partition"], added["barnabas.failed.offset"])
        );
        Assert.Equal(
            ("System.InvalidOperationException: number 2", "2"),
            (added["barnabas.failed.error"], added["barnabas.failed.attempts"])
        );
    }

    [Theory]
    [InlineData(int.MaxValue, 1000), InlineData(1, 300_000)]
    [Trait("Category", "Slow")]
    public async Task Record_whose_handler_always_hangs_is_dead_lettered(int attemptTimeoutMs, int pollIntervalMs)
    {
        // More records than one handler prefetches, so that the consumer does not poll while the handler hangs.
        (string?, string?)[] records = [("42", "hangs"), .. Enumerable.Repeat(("42", "good"), 40)];
        var deadLetter = await GetFirstDeadLetterAsync(
            records,
            (record, cancellationToken) => new(Task.Delay(record.Value == "hangs" ? Timeout.Infinite : 0, cancellationToken)),
            options =>
                (options.MaxAttempts, options.AttemptTimeoutMs, options.Consumer.MaxPollIntervalMs) = (2, attemptTimeoutMs, pollIntervalMs)
        );
        Assert.Equal("hangs", deadLetter.Value);
        Assert.Contains("did not finish within", deadLetter.Error);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Attempts_of_hanging_handlers_accumulate_while_the_buffer_is_full()
    {
        var large = new string('x', 10_000);
        var deadLetter = await GetFirstDeadLetterAsync(
            [("1", "small"), ("2", large), ("3", large)],
            (_, cancellationToken) => new(Task.Delay(Timeout.Infinite, cancellationToken)),
            options =>
                (options.MaxAttempts, options.AttemptTimeoutMs, options.Consumer.MaxPollIntervalMs, options.Consumer.BufferBytes) = (
                    8,
                    100,
                    1000,
                    32_768
                )
        );
        Assert.Contains("did not finish within", deadLetter.Error);
    }

    [Fact]
    public async Task Handler_that_ignores_cancellation_is_abandoned()
    {
        var end = new TaskCompletionSource();
        try
        {
            var deadLetter = await GetFirstDeadLetterAsync(
                [("42", "hangs")],
                (_, _) =>
                {
                    end.Task.Wait(CancellationToken.None);
                    return default;
                },
                options => (options.MaxAttempts, options.AttemptTimeoutMs, options.Consumer.MaxPollIntervalMs) = (int.MaxValue, 1, 2000)
            );
            Assert.Contains("ignores its cancellation token", deadLetter.Error);
        }
        finally
        {
            end.SetResult();
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Record_is_not_committed_until_the_dead_letter_topic_exists()
    {
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string>(BrokersFixture.Settings) { ["auto.create.topics.enable"] = "false" },
            }
        );
        BrokersFixture.CreateTopic(broker.Port, "orders");
        await Hosts.WriteAsync(broker.Port, "orders", ("42", "a book"));
        var attempts = 0;
        var host = await Hosts.StartAsync(
            broker.Port,
            (_, barnabas) =>
                barnabas.AddConsumer<string, string>(
                    "billing",
                    "orders",
                    (_, _) =>
                    {
                        Interlocked.Increment(ref attempts);
                        throw new InvalidOperationException();
                    },
                    options =>
                        (options.MinRetryDelayMs, options.MaxRetryDelayMs, options.MaxAttempts, options.DeadLetterTopic) = (1, 1, 1, "dead")
                ),
            ("Producer:max.block.ms", "50"),
            ("Consumer:auto.commit.interval.ms", "1")
        );
        Polling.Until(() => Volatile.Read(ref attempts) > 2);
        Assert.Equal(0, await Hosts.GetCommittedOffsetAsync(broker.Port, "billing", "orders") ?? 0);
        BrokersFixture.CreateTopic(broker.Port, "dead");
        Assert.Equal("a book", UTF8.GetString((await Hosts.ReadFirstAsync(broker.Port, "dead")).Value!));
        await Hosts.StopAsync(host);
        Assert.Equal(1, await Hosts.GetCommittedOffsetAsync(broker.Port, "billing", "orders"));
    }

    [Fact]
    public async Task Undeserializable_record_is_dead_lettered_and_the_next_is_handled()
    {
        var (port, topic, deadLetterTopic) = (
            brokers.Port(BrokerKind.Barnabas),
            brokers.NewTopic(BrokerKind.Barnabas),
            brokers.NewTopic(BrokerKind.Barnabas)
        );
        await Hosts.WriteAsync(port, topic, ("42", "{"), ("42", """{"Name":"a book"}"""));
        var seen = new ConcurrentQueue<string>();
        var host = await Hosts.StartAsync(port, (_, barnabas) => barnabas
                .AddSerde(Serdes.Json(OrderJson.Default.Order))
                .AddConsumer<string, Order>(
                    "g-" + topic,
                    topic,
                    (record, _) =>
                    {
                        seen.Enqueue(record.Value.Name);
                        return default;
                    },
                    options => options.DeadLetterTopic = deadLetterTopic
                ));
        Polling.Until(() => !seen.IsEmpty);
        await Hosts.StopAsync(host);
        Assert.Equal("a book", Assert.Single(seen));
        Assert.Equal("{", UTF8.GetString((await Hosts.ReadFirstAsync(port, deadLetterTopic)).Value!));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Retry_topics_let_later_records_overtake_and_the_dead_letter_names_the_original_topic()
    {
        var port = brokers.Port(BrokerKind.Barnabas);
        string[] topics = [.. Enumerable.Range(0, 4).Select(_ => brokers.NewTopic(BrokerKind.Barnabas))];
        await Hosts.WriteAsync(port, topics[0], ("42", "bad"), ("42", "good"));
        var seen = new ConcurrentQueue<(string Topic, string Value)>();
        var host = await Hosts.StartAsync(port, (_, barnabas) => barnabas.AddConsumer<string, string>(
                "g-" + topics[0],
                topics[0],
                (record, _) =>
                {
                    seen.Enqueue((record.Topic, record.Value));
                    return record.Value == "bad" ? throw new InvalidOperationException() : default;
                },
                options =>
                {
                    (options.MaxAttempts, options.DeadLetterTopic) = (1, topics[3]);
                    options.RetryTopics.Add(new RetryTopic(topics[1], TimeSpan.FromMilliseconds(200)));
                    options.RetryTopics.Add(new RetryTopic(topics[2], TimeSpan.FromMilliseconds(1)));
                }
            ));
        var deadLetter = await Hosts.ReadFirstAsync(port, topics[3]);
        Polling.Until(() => seen.Count == 4);
        await Hosts.StopAsync(host);
        Assert.Equal([topics[0], topics[1], topics[2]], seen.Where(record => record.Value == "bad").Select(record => record.Topic));
        Assert.Equal(topics[0], UTF8.GetString(deadLetter.Headers.Single(header => header.Key == "barnabas.failed.topic").Value!));
    }

    [Fact]
    public async Task Retry_topic_without_a_delay_gives_a_record_one_attempt()
    {
        var port = brokers.Port(BrokerKind.Barnabas);
        string[] topics = [.. Enumerable.Range(0, 3).Select(_ => brokers.NewTopic(BrokerKind.Barnabas))];
        await Hosts.WriteAsync(port, topics[1], ("42", "bad"));
        var host = await Hosts.StartAsync(
            port,
            (_, barnabas) =>
                barnabas.AddConsumer<string, string>(
                    "g-" + topics[0],
                    topics[0],
                    (_, _) => throw new InvalidOperationException(),
                    options =>
                    {
                        (options.MaxAttempts, options.MinRetryDelay, options.DeadLetterTopic) = (3, TimeSpan.Zero, topics[2]);
                        options.RetryTopics.Add(new RetryTopic(topics[1], TimeSpan.Zero));
                    }
                ),
            ("Consumer:HeartbeatInterval", "00:00:00.1")
        );
        var deadLetter = await Hosts.ReadFirstAsync(port, topics[2]);
        await Hosts.StopAsync(host);
        Assert.Equal("1", UTF8.GetString(deadLetter.Headers.Single(header => header.Key == "barnabas.failed.attempts").Value!));
    }

    [Fact]
    public async Task Shutdown_waits_for_running_handlers_and_commits_them()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        await Hosts.WriteAsync(port, topic, ("42", "1"), ("42", "2"));
        var (started, resume) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        var host = await Hosts.StartAsync(port, (_, barnabas) =>
            barnabas.AddConsumer<string, string>("g-" + topic, topic, async (_, cancellationToken) =>
            {
                started.TrySetResult();
                await resume.Task.WaitAsync(cancellationToken);
            })
        );
        await started.Task;
        var stopping = Hosts.StopAsync(host);
        Assert.False(stopping.IsCompleted);
        resume.SetResult();
        await stopping;
        Assert.Equal(1, await Hosts.GetCommittedOffsetAsync(port, "g-" + topic, topic));
    }

    [Fact]
    public async Task Shutdown_timeout_cancels_handlers_and_commits_completed_records()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        await Hosts.WriteAsync(port, topic, ("42", "1"), ("42", "2"));
        var hangs = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var host = await Hosts.StartAsync(port, (_, barnabas) =>
            barnabas.AddConsumer<string, string>("g-" + topic, topic, async (record, cancellationToken) =>
            {
                if (record.Value == "2")
                {
                    hangs.SetResult();
                    await Task.Delay(Timeout.Infinite, cancellationToken);
                }
            })
        );
        await hangs.Task;
        await Hosts.StopAsync(host, new CancellationToken(canceled: true));
        Assert.Equal(1, await Hosts.GetCommittedOffsetAsync(port, "g-" + topic, topic));
    }

    [Fact]
    public async Task Unhealthy_when_a_static_member_is_fenced()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        await Hosts.WriteAsync(port, topic, ("42", "a book"));
        var hasJoined = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<IHost> Start() =>
            Hosts.StartAsync(
                port,
                (services, barnabas) =>
                {
                    services.AddHealthChecks().AddCheck<BarnabasHealthCheck>("barnabas");
                    barnabas.AddConsumer<string, string>("g-" + topic, topic, (_, _) =>
                    {
                        hasJoined.TrySetResult();
                        return default;
                    });
                },
                ("Consumer:group.instance.id", "one"),
                ("Consumer:heartbeat.interval.ms", "100")
            );
        var first = await Start();
        var health = first.Services.GetRequiredService<HealthCheckService>();
        Assert.Equal(HealthStatus.Healthy, (await health.CheckHealthAsync()).Status);
        await hasJoined.Task;
        var second = await Start();
        await Polling.Until(() => health.CheckHealthAsync().Result.Status == HealthStatus.Unhealthy, () => Task.Delay(10));
        Assert.Contains(topic, (await health.CheckHealthAsync()).Entries["barnabas"].Description);
        await Hosts.StopAsync(first);
        await Hosts.StopAsync(second);
    }

    /// <summary>Handles the records one at a time, and returns the first dead letter.</summary>
    private async Task<(string Value, string Error)> GetFirstDeadLetterAsync(
        (string?, string?)[] records,
        Func<ConsumeRecord<string, string>, CancellationToken, ValueTask> handle,
        Action<HandlingOptions> change
    )
    {
        var (port, topic, deadLetterTopic) = (
            brokers.Port(BrokerKind.Barnabas),
            brokers.NewTopic(BrokerKind.Barnabas),
            brokers.NewTopic(BrokerKind.Barnabas)
        );
        await Hosts.WriteAsync(port, topic, records);
        var host = await Hosts.StartAsync(port, (_, barnabas) => barnabas.AddConsumer("g-" + topic, topic, handle, options =>
            {
                (options.Concurrency, options.MinRetryDelayMs, options.MaxRetryDelayMs, options.DeadLetterTopic) = (
                    1,
                    1,
                    1,
                    deadLetterTopic
                );
                change(options);
            }));
        try
        {
            var deadLetter = await Hosts.ReadFirstAsync(port, deadLetterTopic).WaitAsync(Polling.Limit);
            return (
                UTF8.GetString(deadLetter.Value!),
                UTF8.GetString(deadLetter.Headers.Single(header => header.Key == "barnabas.failed.error").Value!)
            );
        }
        finally
        {
            await Hosts.StopAsync(host, new CancellationToken(canceled: true));
        }
    }
}

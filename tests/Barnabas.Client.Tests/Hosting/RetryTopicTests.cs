using System.Collections.Concurrent;
using System.Text;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Messages;
using Barnabas.Shared;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests which forwarding topics a host accepts, and what waits for a forward.</summary>
public sealed class RetryTopicTests
{
    private static readonly (string, string)[] QuickGroup =
    [
        ("Consumer:heartbeat.interval.ms", "50"),
        ("Consumer:auto.commit.interval.ms", "10"),
    ];

    [Theory, InlineData("g"), InlineData("other")]
    public async Task Shared_retry_topic_needs_one_group(string secondGroup)
    {
        await using var broker = await Consumers.StartBrokerAsync();
        var log = new HostLog();
        var starting = Hosts.StartAsync(broker.Port, (services, barnabas) =>
        {
            log.AddTo(services);
            barnabas.AddConsumer<string, string>("g", "orders", (_, _) => default, RetryOnce);
            barnabas.AddConsumer<string, byte[]>(secondGroup, "refunds", (_, _) => default, RetryOnce);
        });
        if (secondGroup == "g")
        {
            await Hosts.StopAsync(await starting);
            Assert.Equal(1, log.Count("share the retry topic retry"));
        }
        else
        {
            Assert.Contains("would reach the wrong handler", (await Assert.ThrowsAsync<ArgumentException>(() => starting)).Message);
        }
    }

    [Fact]
    public async Task Record_in_a_shared_retry_topic_returns_to_its_own_handler()
    {
        await using var broker = await Consumers.StartBrokerAsync();
        string[] topics = ["orders", "refunds"];
        Array.ForEach(["retry", "orders.later", "refunds.later"], topic => BrokersFixture.CreateTopic(broker.Port, topic));
        await Hosts.WriteAsync(broker.Port, "orders", ("k", "orders"));

        // The original position of a dead letter does not identify the consumer that reads it.
        await WriteWithOriginAsync(broker.Port, "refunds", "orders");
        var (log, handled) = (new HostLog(), new ConcurrentQueue<string>());
        var host = await Hosts.StartAsync(
            broker.Port,
            (services, barnabas) =>
            {
                log.AddTo(services);
                foreach (var topic in topics)
                {
                    barnabas.AddConsumer<string, string>(
                        "g",
                        topic,
                        (record, _) => Handle(topic, record),
                        options =>
                        {
                            RetryOnce(options);
                            options.RetryTopics.Add(new($"{topic}.later", TimeSpan.Zero));
                        }
                    );
                }
            },
            QuickGroup
        );
        Polling.Until(() => handled.Distinct().Count() >= 2);
        await Hosts.StopAsync(host);
        Assert.Equal(["orders got orders", "refunds got bad"], handled.Distinct().Order());
        Assert.Equal(0, log.Count("another consumer"));

        ValueTask Handle(string topic, ConsumeRecord<string, string> record)
        {
            handled.Enqueue(
                record.Topic.EndsWith(".later", StringComparison.Ordinal) ? $"{topic} got {record.Value}" : throw new InvalidDataException()
            );
            return default;
        }
    }

    [Fact]
    public async Task Retry_of_an_earlier_release_returns_to_its_own_handler()
    {
        await using var broker = await Consumers.StartBrokerAsync();
        string[] topics = ["orders", "refunds"];
        foreach (var topic in topics)
        {
            await WriteWithOriginAsync(broker.Port, "retry", topic);
        }

        var handled = new ConcurrentDictionary<long, string>();
        var host = await Hosts.StartAsync(
            broker.Port,
            (_, barnabas) =>
                Array.ForEach(topics, topic =>
                    barnabas.AddConsumer<string, string>("old", topic, (record, _) => Handle(topic, record), RetryOnce)
                ),
            QuickGroup
        );
        Polling.Until(() => handled.Count == 2);
        await Hosts.StopAsync(host);
        Assert.Equal(topics, handled.OrderBy(each => each.Key).Select(each => each.Value));

        ValueTask Handle(string topic, ConsumeRecord<string, string> record)
        {
            handled[record.Offset] = topic;
            return default;
        }
    }

    [Fact]
    public async Task Shared_retry_topics_must_not_form_a_cycle()
    {
        await using var broker = await Consumers.StartBrokerAsync();
        var starting = Hosts.StartAsync(broker.Port, (_, barnabas) =>
        {
            foreach (var (first, second) in new[] { ("a", "b"), ("b", "c"), ("c", "a") })
            {
                barnabas.AddConsumer<string, string>(
                    "g",
                    $"input-{first}",
                    (_, _) => default,
                    options =>
                    {
                        options.RetryTopics.Add(new(first, TimeSpan.Zero));
                        options.RetryTopics.Add(new(second, TimeSpan.Zero));
                    }
                );
            }
        });
        Assert.Contains("c and a in different orders", (await Assert.ThrowsAsync<ArgumentException>(() => starting)).Message);
    }

    [Fact]
    public async Task Consumers_of_different_clusters_may_use_one_name_for_their_retry_topics()
    {
        await using EmbeddedBroker home = await Consumers.StartBrokerAsync(),
            other = await Consumers.StartBrokerAsync();
        var host = await Hosts.StartAsync(
            home.Port,
            (_, barnabas) =>
            {
                barnabas.AddConsumer<string, string>("billing", "orders", (_, _) => default, RetryOnce);
                barnabas.AddConsumer<string, string>(
                    "mail",
                    "orders",
                    (_, _) => default,
                    options =>
                    {
                        RetryOnce(options);
                        options.Consumer.BootstrapServers = $"127.0.0.1:{other.Port}";
                    }
                );
            },
            QuickGroup
        );
        await Hosts.StopAsync(host);
    }

    [Fact]
    public async Task Retry_names_its_consumer_and_its_dead_letter_does_not()
    {
        await using var broker = await Consumers.StartBrokerAsync();
        Array.ForEach(["retry", "dead"], topic => BrokersFixture.CreateTopic(broker.Port, topic));
        await Hosts.WriteAsync(broker.Port, "input", ("k", "v"));
        var host = await Hosts.StartAsync(
            broker.Port,
            (_, barnabas) =>
                barnabas.AddConsumer<string, string>(
                    "g",
                    "input",
                    (_, _) => throw new InvalidDataException(),
                    options =>
                    {
                        RetryOnce(options);
                        options.DeadLetterTopic = "dead";
                    }
                ),
            QuickGroup
        );
        var letter = await Hosts.ReadFirstAsync(broker.Port, "dead").WaitAsync(Polling.Limit);
        var retry = await Hosts.ReadFirstAsync(broker.Port, "retry").WaitAsync(Polling.Limit);
        await Hosts.StopAsync(host);
        Assert.Equal("g/input"u8.ToArray(), Assert.Single(retry.Headers, header => header.Key == "barnabas.failed.consumer").Value);
        Assert.DoesNotContain(letter.Headers, header => header.Key == "barnabas.failed.consumer");
    }

    [Fact]
    public async Task Retry_of_another_application_is_handled_with_one_warning()
    {
        await using var broker = await Consumers.StartBrokerAsync();
        BrokersFixture.CreateTopic(broker.Port, "retry");
        await Hosts.WriteAsync(broker.Port, "input", ("a", "1"), ("b", "2"));
        var (log, retries) = (new HostLog(), 0);
        foreach (var (group, total) in new[] { ("billing", 2), ("mail", 6) })
        {
            var host = await Hosts.StartAsync(
                broker.Port,
                (services, barnabas) =>
                {
                    log.AddTo(services);
                    barnabas.AddConsumer<string, string>(group, "input", Handle, RetryOnce);
                },
                QuickGroup
            );
            Polling.Until(() => Volatile.Read(ref retries) >= total);
            await Hosts.StopAsync(host);
        }

        Assert.Equal(1, log.Count("has failed in another consumer"));
        Assert.Equal(1, log.Count("(billing/input), but is retried by the handler of group mail"));

        ValueTask Handle(ConsumeRecord<string, string> record, CancellationToken cancellationToken)
        {
            _ = record.Topic == "retry" ? Interlocked.Increment(ref retries) : throw new InvalidDataException();
            return default;
        }
    }

    [Theory, InlineData("input", "g"), InlineData("elsewhere", "old")]
    public async Task Replayed_record_gets_a_new_origin_only_in_its_original_topic(string originTopic, string group)
    {
        await using var broker = await Consumers.StartBrokerAsync();
        await WriteWithOriginAsync(broker.Port, "input", originTopic);
        BrokersFixture.CreateTopic(broker.Port, "dead");
        var host = await Hosts.StartAsync(broker.Port, (_, barnabas) => AddRejecting(barnabas), QuickGroup);
        var (_, _, headers) = await Hosts.ReadFirstAsync(broker.Port, "dead");
        await Hosts.StopAsync(host);
        Assert.Equal(group, Encoding.UTF8.GetString(Assert.Single(headers, header => header.Key == "barnabas.failed.group").Value!));
    }

    [Theory, InlineData("input", "a", "b"), InlineData("dead", "input", "b"), InlineData("dead", "a", "a"), InlineData("b", "a", "b")]
    public async Task Forwarding_cycle_fails_the_start(string deadLetterTopic, string firstRetryTopic, string secondRetryTopic)
    {
        await using var broker = await Consumers.StartBrokerAsync();
        var error = await Assert.ThrowsAsync<ArgumentException>(() =>
            Hosts.StartAsync(broker.Port, (_, barnabas) => AddRejecting(barnabas, options =>
                {
                    options.DeadLetterTopic = deadLetterTopic;
                    options.RetryTopics.Add(new(firstRetryTopic, TimeSpan.Zero));
                    options.RetryTopics.Add(new(secondRetryTopic, TimeSpan.Zero));
                }))
        );
        Assert.Contains("more than once", error.Message);
    }

    [Fact]
    public async Task Dead_letter_topic_of_another_cluster_may_have_the_consumed_name()
    {
        await using EmbeddedBroker home = await Consumers.StartBrokerAsync(),
            other = await EmbeddedBroker.StartAsync();
        await Hosts.WriteAsync(home.Port, "input", ("k", "bad"));
        var host = await Hosts.StartAsync(
            home.Port,
            (_, barnabas) => AddRejecting(barnabas, options => options.DeadLetterTopic = "input"),
            [.. QuickGroup, ("Producer:BootstrapServers", $"127.0.0.1:{other.Port}")]
        );
        await Polling.Until(async () => await Hosts.GetCommittedOffsetAsync(home.Port, "g", "input") == 1);
        await Hosts.StopAsync(host);
        Assert.Equal("bad", Assert.Single(TopicReader.ReadAll(other.Port, "input")).Value);
    }

    [Fact]
    public async Task Waiting_forward_occupies_no_handler_and_degrades_the_health_check()
    {
        await using EmbeddedBroker home = await Consumers.StartBrokerAsync(),
            other = await EmbeddedBroker.StartAsync();
        BrokersFixture.CreateTopic(home.Port, "input", partitions: 2);
        WrittenRecords.Write(home.Port, "input", 0, "bad", "good");
        using var isAvailable = new ManualResetEventSlim();
        using var isForwarding = new ManualResetEventSlim();
        using var proxy = new ProtocolProxy(other.Port);
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Produce)
            {
                isForwarding.Set();
                isAvailable.Wait(Polling.Limit);
            }
        };
        var host = await Hosts.StartAsync(
            home.Port,
            (_, barnabas) => AddRejecting(barnabas, options => options.Concurrency = 1),
            [.. QuickGroup, ("Producer:BootstrapServers", proxy.BootstrapServers)]
        );
        Assert.True(isForwarding.Wait(Polling.Limit));
        WrittenRecords.Write(home.Port, "input", 1, "good");
        await using var admin = Admins.To(home.Port);
        await Polling.Until(async () => (await admin.Groups.GetLagAsync("g")).Any(lag => lag is { Partition.Partition: 1, Lag: 0 }));
        Assert.Contains("input-0 at offset 0: its forward to dead", await HostLog.WaitForHealthAsync(host, HealthStatus.Degraded));
        Assert.Equal(0, await Hosts.GetCommittedOffsetAsync(home.Port, "g", "input") ?? 0);

        // The shutdown waits for the forward, and commits its record.
        var stopping = Hosts.StopAsync(host);
        isAvailable.Set();
        await stopping;
        Assert.InRange(await Hosts.GetCommittedOffsetAsync(home.Port, "g", "input") ?? 0, 1, 2);
    }

    [Fact]
    public async Task Health_check_names_the_error_of_a_failed_forward()
    {
        await using var broker = await Consumers.StartBrokerAsync();
        await Hosts.WriteAsync(broker.Port, "input", ("k", "bad"));
        broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.TopicAuthorizationFailed }, times: 1000);
        var host = await Hosts.StartAsync(broker.Port, (_, barnabas) => AddRejecting(barnabas), QuickGroup);
        Assert.Contains("TOPIC_AUTHORIZATION_FAILED", await HostLog.WaitForHealthAsync(host, HealthStatus.Degraded));
        await Hosts.StopAsync(host);
    }

    [Fact]
    public async Task Retry_waits_for_the_only_handler()
    {
        await using var broker = await Consumers.StartBrokerAsync();
        BrokersFixture.CreateTopic(broker.Port, "retry");
        await Hosts.WriteAsync(broker.Port, "input", [.. Enumerable.Range(0, 40).Select(number => ("k", $"{number}"))]);
        var (running, overlaps, retries) = (0, 0, 0);
        var host = await Hosts.StartAsync(
            broker.Port,
            (_, barnabas) => barnabas.AddConsumer<string, string>("g", "input", HandleAsync, options =>
                {
                    RetryOnce(options);
                    options.Concurrency = 1;
                }),
            QuickGroup
        );
        Polling.Until(() => Volatile.Read(ref retries) >= 40);
        await Hosts.StopAsync(host);
        Assert.Equal(0, overlaps);

        async ValueTask HandleAsync(ConsumeRecord<string, string> record, CancellationToken cancellationToken)
        {
            Interlocked.Add(ref overlaps, Interlocked.Increment(ref running) - 1);
            await Task.Delay(15, cancellationToken);
            Interlocked.Decrement(ref running);
            _ = record.Topic == "retry" ? Interlocked.Increment(ref retries) : throw new InvalidDataException();
        }
    }

    private static void RetryOnce(HandlingOptions options)
    {
        options.MaxAttempts = 1;
        options.RetryTopics.Add(new("retry", TimeSpan.Zero));
    }

    private static void AddRejecting(BarnabasBuilder barnabas, Action<HandlingOptions>? configure = null) =>
        barnabas.AddConsumer<string, string>(
            "g",
            "input",
            (record, _) => record.Value == "bad" ? throw new RejectRecordException("bad") : default,
            options =>
            {
                options.DeadLetterTopic = "dead";
                configure?.Invoke(options);
            }
        );

    private static async Task WriteWithOriginAsync(int port, string topic, string originTopic)
    {
        await using var producer = Producers.To(port);
        await producer.SendAsync(
            new ProduceRecord<string?, string?>(topic, "k", "bad")
            {
                Headers =
                [
                    new("barnabas.failed.topic", Encoding.UTF8.GetBytes(originTopic)),
                    new("barnabas.failed.group", "old"u8.ToArray()),
                ],
            }
        );
    }
}

using Barnabas.Base;
using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Sharing;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Messages;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests what the health check and the log report about partitions that cannot be fetched.</summary>
[Collection(SlowBrokersCollection.Name)]
[Trait("Category", "Slow")]
public sealed class PartitionHealthTests(BrokersFixture brokers)
{
    private const int MinOutageMs = 200;

    private readonly int _port = brokers.Port(BrokerKind.Barnabas);
    private readonly HostLog _log = new();

    [Theory]
    [InlineData("no leader", false, "has no leader")]
    [InlineData("no leader", true, "has no leader")]
    [InlineData("hang", false, "does not respond")]
    [InlineData("hang", true, "does not respond")]
    [InlineData("disconnect", false, "Fetch from 127.0.0.1")]
    [InlineData("disconnect", true, " to 127.0.0.1")]
    [InlineData("error", false, "KAFKA_STORAGE_ERROR")]
    [InlineData("error", true, "KAFKA_STORAGE_ERROR")]
    [InlineData("no position", false, "position")]
    public async Task Degraded_while_a_partition_cannot_be_fetched(string fault, bool isShared, string reason)
    {
        await using var queue = await WorkQueue.CreateAsync(_port, []);
        var topicId = Uuid.Zero;
        using var repaired = new ManualResetEventSlim();
        using var proxy = new ProtocolProxy(_port);
        proxy.Intercept = exchange =>
        {
            switch (repaired.IsSet ? null : fault, exchange.Api)
            {
                case ("no leader", ApiKey.Metadata):
                    RemoveLeaders(exchange, _ => true);
                    break;
                case ("hang", ApiKey.Fetch or ApiKey.ShareFetch):
                    repaired.Wait(Polling.Limit);
                    break;
                case ("disconnect", ApiKey.Fetch or ApiKey.ShareFetch or ApiKey.ShareAcknowledge):
                    exchange.ClosesConnection = true;
                    break;
                case ("error", ApiKey.Fetch):
                    exchange.Fail(ErrorCode.KafkaStorageError);
                    break;
                case ("error", ApiKey.ShareFetch):
                    // Only the first request of a session names the topic.
                    topicId = exchange.GetRequest<ShareFetchRequest>().Topics is [var topic] ? topic.TopicId : topicId;
                    FailShareFetch(exchange, topicId, ErrorCode.KafkaStorageError);
                    break;
                case ("no position", ApiKey.ListOffsets):
                    exchange.Fail(ErrorCode.OffsetNotAvailable);
                    break;
            }
        };
        using var host = await StartAsync(proxy.Port, barnabas =>
            _ = isShared
                ? barnabas.AddShareConsumer<string, string>(queue.Name, queue.Name, (_, _) => default, options => Quicken(options.Consumer))
                : barnabas.AddConsumer<string, string>(
                    queue.Name + "g",
                    queue.Name,
                    (_, _) => default,
                    options => Quicken(options.Consumer)
                )
        );

        await WaitForAsync(host, $"{queue.Partition} cannot be fetched", reason);
        _log.Lines.WaitFor($"{queue.Partition} cannot be fetched");
        repaired.Set();
        await HostLog.WaitForHealthAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task Injected_consumer_reports_only_the_partitions_without_a_leader_that_are_not_paused()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas, partitions: 3);
        using var proxy = new ProtocolProxy(_port) { Intercept = exchange => RemoveLeaders(exchange, partition => partition > 0) };
        using var host = await StartAsync(proxy.Port, barnabas => barnabas.AddConsumer<string, string>(Quicken));
        var consumer = host.Services.GetRequiredService<Consumer<string, string>>();
        consumer.Assign(new(topic, 0), new(topic, 1), new(topic, 2));
        await WaitForAsync(host, $"{topic}-1", $"{topic}-2");

        consumer.Pause(new(topic, 2));
        Assert.DoesNotContain($"{topic}-2", await WaitForAsync(host, $"{topic}-1 cannot be fetched"));
        consumer.Pause(new(topic, 1));
        await HostLog.WaitForHealthAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task Degraded_while_the_rebalance_listener_blocks()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas);
        var listener = new BlockingListener();
        using var host = await StartAsync(_port, barnabas => barnabas.AddConsumer<string, string>(
                topic,
                topic,
                (_, _) => default,
                options =>
                {
                    Quicken(options.Consumer);
                    options.Consumer.RebalanceListener = listener;
                }
            ));
        await WaitForAsync(host, $"{topic}-0 cannot be fetched: a call of the rebalance listener");
        listener.Released.SetResult();
        await HostLog.WaitForHealthAsync(host, HealthStatus.Healthy);
    }

    [Theory, InlineData(GroupProtocol.Classic), InlineData(GroupProtocol.Consumer)]
    public async Task Degraded_while_the_rebalance_listener_blocks_a_revocation(GroupProtocol protocol)
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas, partitions: 2);
        var listener = new RevocationBlocker();
        using var host = await StartAsync(_port, barnabas => barnabas.AddConsumer<string, string>(
                topic,
                topic,
                (_, _) => default,
                options =>
                {
                    Quicken(options.Consumer);
                    (options.Consumer.GroupProtocol, options.Consumer.HeartbeatIntervalMs) = (protocol, 100);
                    options.Consumer.RebalanceListener = listener;
                }
            ));
        await listener.Assigned.Task.WaitAsync(Polling.Limit);
        await using var other = Consumers.Create(_port, topic, options => options.GroupProtocol = protocol);
        other.Subscribe(topic);
        var reading = other.TakeAsync(1);
        try
        {
            await listener.Blocked.Task.WaitAsync(Polling.Limit);
            await WaitForAsync(host, "a call of the rebalance listener");
        }
        finally
        {
            listener.Released.SetResult();
        }

        WrittenRecords.Write(_port, topic, 0, "a");
        WrittenRecords.Write(_port, topic, 1, "b");
        await reading;
        await HostLog.WaitForHealthAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task Partition_that_waits_for_its_handler_is_not_reported()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas, partitions: 2);
        for (var batch = 0; batch < 40; batch++)
        {
            WrittenRecords.Write(_port, topic, 0, Enumerable.Repeat(new string('v', 1000), 50));
        }

        // The second partition loses its leader later, so its report proves that the first has waited long enough.
        var hasLeader = true;
        using var proxy = new ProtocolProxy(_port);
        proxy.Intercept = exchange => RemoveLeaders(exchange, partition => partition == 1 && !Volatile.Read(ref hasLeader));
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously),
            released = new(TaskCreationOptions.RunContinuationsAsynchronously);
        using var host = await StartAsync(proxy.Port, barnabas => barnabas.AddConsumer<string, string>(
                topic,
                topic,
                async (_, _) =>
                {
                    started.TrySetResult();
                    await released.Task;
                },
                options =>
                {
                    Quicken(options.Consumer);
                    (options.Consumer.BufferBytes, options.Consumer.MaxMetadataAgeMs) = (256 << 10, 100);
                }
            ));
        await started.Task.WaitAsync(Polling.Limit);
        Volatile.Write(ref hasLeader, false);

        await WaitForAsync(host, $"waiting: {topic}-1 cannot be fetched");
        await Polling.Until(async () => !(await WaitForAsync(host, $"{topic}-1")).Contains($"{topic}-0"));
        released.SetResult();
    }

    [Fact]
    public async Task Short_outage_is_not_reported()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas);
        var failures = 0;
        using var proxy = new ProtocolProxy(_port);
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Fetch)
            {
                Interlocked.Increment(ref failures);
                exchange.Fail(ErrorCode.NotLeaderOrFollower);
            }
        };
        using var host = await StartAsync(proxy.Port, barnabas =>
            barnabas.AddConsumer<string, string>(
                topic,
                topic,
                (_, _) => default,
                options => options.Consumer.MinPartitionOutageMs = 600_000
            )
        );
        Polling.Until(() => Volatile.Read(ref failures) >= 3);

        await HostLog.WaitForHealthAsync(host, HealthStatus.Healthy);
        Assert.Equal(0, _log.Count("cannot be fetched"));
    }

    private static void Quicken(ClientOptions options) => options.MinPartitionOutageMs = MinOutageMs;

    private static void RemoveLeaders(ProxyExchange exchange, Func<int, bool> isOffline)
    {
        if (exchange.Api == ApiKey.Metadata)
        {
            exchange.EditResponse<MetadataResponse>(response =>
            {
                foreach (
                    var partition in response.Topics.SelectMany(topic => topic.Partitions).Where(each => isOffline(each.PartitionIndex))
                )
                {
                    partition.LeaderId = -1;
                }
            });
        }
    }

    private static void FailShareFetch(ProxyExchange exchange, Uuid topicId, ErrorCode error) =>
        exchange.EditResponse<ShareFetchResponse>(response =>
            response.Responses = [new() { TopicId = topicId, Partitions = [new() { ErrorCode = error, Records = [] }] }]
        );

    /// <summary>Waits until the check is degraded with a description that has all the texts, and returns that description.</summary>
    private static async Task<string> WaitForAsync(IHost host, params string[] texts)
    {
        var description = "";
        await Polling.Until(async () => texts.All((description = await HostLog.WaitForHealthAsync(host, HealthStatus.Degraded)).Contains));
        return description;
    }

    private Task<IHost> StartAsync(int port, Action<BarnabasBuilder> add) =>
        Hosts.StartAsync(
            port,
            (services, barnabas) =>
            {
                _log.AddTo(services);
                add(barnabas);
            },
            ("MaxBackoff", "00:00:00.1"),
            ("fetch.max.wait.ms", "50")
        );

    private sealed class RevocationBlocker : IRebalanceListener
    {
        public TaskCompletionSource Assigned { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Blocked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ValueTask AssignedAsync(IReadOnlyCollection<TopicPartition> partitions)
        {
            Assigned.TrySetResult();
            return default;
        }

        public ValueTask RevokedAsync(IReadOnlyCollection<TopicPartition> partitions)
        {
            Blocked.TrySetResult();
            return new(Released.Task);
        }
    }

    private sealed class BlockingListener : IRebalanceListener
    {
        public TaskCompletionSource Released { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ValueTask AssignedAsync(IReadOnlyCollection<TopicPartition> partitions) => new(Released.Task);
    }
}

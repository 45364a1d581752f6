using Barnabas.Broker;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Telemetry;

/// <summary>Tests the consumer's lag metric.</summary>
[Collection(BrokersCollection.Name)]
public sealed class LagTests(BrokersFixture brokers)
{
    [Fact]
    public async Task Lag_grows_while_a_partition_is_not_fetched_and_ends_with_the_consumer()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        var partition = new TopicPartition(topic, 0);
        using var listener = new Listener(topic);
        WrittenRecords.Write(port, topic, 0, "a", "b", "c");
        await using var consumer = new Consumer<string, string>(
            brokers.Connect(BrokerKind.Barnabas),
            Reader.Member(topic) with
            {
                LagIntervalMs = 10,
            }
        );
        consumer.Subscribe(topic);
        await Reader.Take(consumer, 2);
        consumer.Pause(partition);
        Polling.Until(() => listener.ObserveLags() is [2]);
        WrittenRecords.Write(port, topic, 0, "d", "e");
        Polling.Until(() => listener.ObserveLags() is [4]);
        consumer.Resume(partition);
        await using var reader = new Reader(consumer);
        Polling.Until(() => listener.ObserveLags() is [0]);
        await consumer.DisposeAsync();
        Assert.Empty(listener.ObserveLags());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Unavailable_leader_hides_only_the_lag_of_its_partition()
    {
        const string Topic = "lag-of-three-leaders";
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        BrokersFixture.CreateTopic(cluster.GetPort(1), Topic, partitions: 3);
        await using var admin = Admins.To(cluster.GetPort(1));
        var leaders = (await admin.Topics.DescribeAsync(Topic)).Partitions.Select(partition => partition.Leader!.Value).ToArray();
        using var listener = new Listener(Topic);
        using var released = new ManualResetEventSlim();
        using var proxy = new ProtocolProxy(cluster.GetPort(1), cluster.GetPort(2), cluster.GetPort(3));
        await using var consumer = Connect(proxy);
        consumer.Assign(new(Topic, 0), new(Topic, 1), new(Topic, 2));
        Polling.Until(() => listener.ObserveLags() is [0, 0, 0]);

        proxy.Intercept = exchange =>
            _ =
                exchange.Api == ApiKey.ListOffsets
                && exchange.BrokerPort == cluster.GetPort(leaders[2])
                && released.Wait(Polling.Limit * 2);
        Polling.Until(() => listener.ObserveLags() is [0, 0]);
        WrittenRecords.Write(cluster.GetPort(leaders[0]), Topic, 0, "a", "b");
        Polling.Until(() => listener.ObserveLags().Order().ToArray() is [0, 2]);
        released.Set();
        Polling.Until(() => listener.ObserveLags().Order().ToArray() is [0, 0, 2]);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Position_and_lag_are_looked_up_at_the_new_leader_after_a_failover()
    {
        const string Topic = "lag-after-failover";
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        await using var admin = Admins.To(cluster.GetPort(1));
        await admin.Topics.CreateAsync(new NewTopic(Topic, Partitions: 1));
        var leader = (await admin.Topics.DescribeAsync(Topic)).Partitions[0].Leader!.Value;
        using var listener = new Listener(Topic);
        var lookups = 0;
        using var proxy = new ProtocolProxy(cluster.GetPort(1), cluster.GetPort(2), cluster.GetPort(3));
        var leaderPort = cluster.GetPort(leader);
        proxy.Intercept = exchange =>
            exchange.ClosesConnection =
                exchange.Api == ApiKey.ListOffsets && exchange.BrokerPort == leaderPort && Interlocked.Increment(ref lookups) > 0;
        await using var consumer = Connect(proxy);
        consumer.Assign(new TopicPartition(Topic, 0));
        Polling.Until(() => Volatile.Read(ref lookups) > 0);

        await cluster.StopAsync(leader);

        Polling.Until(() => listener.ObserveLags() is [0]);
    }

    /// <summary>Creates a consumer whose requests outlast the test's time limit.</summary>
    private static Consumer<string, string> Connect(ProtocolProxy proxy) =>
        new(
            new ClientCore(
                new ConsumerOptions { BootstrapServers = proxy.BootstrapServers, RequestTimeoutMs = 600_000 }.ToConnectionSettings()
            ),
            new()
            {
                LagIntervalMs = 100,
                CallTimeoutMs = 600_000,
                Reset = OffsetReset.Earliest,
            }
        );
}

using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>Tests the consumer against brokers that fail, stop responding or lose leadership.</summary>
[Collection(SlowBrokersCollection.Name)]
public sealed class FaultTests(BrokersFixture brokers)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task No_record_is_lost_or_duplicated_when_a_leader_and_coordinator_dies()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        int[] ports = [.. cluster.BootstrapServers.Split(',').Select(server => int.Parse(server.Split(':')[1]))];
        BrokersFixture.CreateTopic(ports[0], "t", partitions: 3, replicas: 3);
        await using var producer = new Producer<string, string>(new ProducerOptions { BootstrapServers = cluster.BootstrapServers });
        await using var reader = new Reader(
            Subscribe(new(new(BrokersFixture.CreateSettings(ports)), Reader.Member("g") with { AutoCommitIntervalMs = 50 }), "t")
        );
        var written = 0;
        await Write();
        var coordinator = FindCoordinator(ports[0], "g");
        await cluster.KillAsync(coordinator);
        await Write();
        await cluster.RestartAsync(coordinator);
        await Write();
        Assert.Equal(Enumerable.Range(0, written), reader.Handled.Select(int.Parse).Order());

        async Task Write()
        {
            for (var end = written + 30; written < end; written++)
            {
                await producer.SendAsync("t", written.ToString(), written.ToString());
            }

            Polling.Until(() => reader.Handled.Count >= written);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Dispose_completes_if_the_broker_does_not_respond(bool usesConsumerProtocol)
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas);
        WrittenRecords.Write(brokers.Port(BrokerKind.Barnabas), topic, 0, "a");
        using var relay = new Relay(brokers.Port(BrokerKind.Barnabas));
        var settings = Reader.Member("g-" + topic, usesConsumerProtocol) with { CloseTimeoutMs = 200 };
        var consumer = new Consumer<string, string>(new(BrokersFixture.CreateSettings(relay.Port)), settings);
        var reader = new Reader(Subscribe(consumer, topic));
        Polling.Until(() => consumer.Assignment.Count == 1);
        relay.IsStalled = true;
        await reader.DisposeAsync();
        await reader.Loop;
        await Assert.ThrowsAsync<ObjectDisposedException>(() => Reader.Take(consumer, 1));
    }

    [Fact]
    public async Task Waiting_loop_can_be_canceled_and_another_one_started()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas);
        await using var consumer = new Consumer<string, string>(
            brokers.Connect(BrokerKind.Barnabas),
            new ConsumerSettings { Reset = OffsetReset.Earliest }
        );
        consumer.Assign(new TopicPartition(topic, 0));
        using var cancellation = new CancellationTokenSource();
        var waiting = Task.Run(async () =>
        {
            await foreach (var record in consumer.ReadAsync(cancellation.Token))
            {
                Assert.Fail($"unexpected record {record.Value}");
            }
        });
        Polling.Until(() => consumer.IsReaderWaiting);
        await Assert.ThrowsAsync<InvalidOperationException>(() => Reader.Take(consumer, 1));
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        WrittenRecords.Write(brokers.Port(BrokerKind.Barnabas), topic, 0, "a");
        Assert.Equal(["a"], await Reader.Take(consumer, 1));
    }

    [Theory]
    [InlineData(ApiKey.JoinGroup)]
    [InlineData(ApiKey.SyncGroup)]
    [InlineData(ApiKey.Heartbeat)]
    [InlineData(ApiKey.OffsetFetch)]
    [InlineData(ApiKey.ListOffsets)]
    [InlineData(ApiKey.Fetch)]
    [InlineData(ApiKey.FindCoordinator)]
    [InlineData(ApiKey.Metadata)]
    [Trait("Category", "Slow")]
    public async Task Request_is_retried_after_a_lost_response(ApiKey api)
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        BrokersFixture.CreateTopic(broker.Port, "t");
        WrittenRecords.Write(broker.Port, "t", 0, "a", "b");
        broker.Faults.Add(api, new RequestFault { LosesResponse = true }, times: 2);
        await using var reader = new Reader(Subscribe(new(new(BrokersFixture.CreateSettings(broker.Port)), Reader.Member("g")), "t"));
        Polling.Until(() => reader.Handled.Count == 2 && broker.Faults.Pending == 0);
        WrittenRecords.Write(broker.Port, "t", 0, "c");
        Polling.Until(() => reader.Handled.Count == 3);
        Assert.Equal(["a", "b", "c"], reader.Handled);
    }

    [Fact]
    public async Task Assignment_in_a_lost_heartbeat_response_is_requested_again()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas, partitions: 2));
        await using var first = new Reader(Consumers.Create(port, topic, options => options.GroupProtocol = GroupProtocol.Consumer));
        first.Consumer.Subscribe(topic);
        Polling.Until(() => first.Consumer.Assignment.Count == 2);

        // The second member gets its partition after the first has released it, without a new epoch.
        var lost = 0;
        using var proxy = new ProtocolProxy(port);
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.ConsumerGroupHeartbeat)
            {
                exchange.Forward();
                var topics = exchange.GetResponse<ConsumerGroupHeartbeatResponse>().Assignment?.TopicPartitions.Count;
                exchange.ClosesConnection = topics == 1 && Interlocked.Increment(ref lost) == 1;
            }
        };
        await using var second = new Reader(Consumers.Create(proxy.Port, topic, options => options.GroupProtocol = GroupProtocol.Consumer));
        second.Consumer.Subscribe(topic);
        Polling.Until(() => second.Consumer.Assignment.Count == 1);
    }

    private static int FindCoordinator(int port, string group)
    {
        using var client = new WireClient(port);
        return client.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { CoordinatorKeys = [group] }, 4).Coordinators[0].NodeId;
    }

    private static Consumer<string, string> Subscribe(Consumer<string, string> consumer, string topic)
    {
        consumer.Subscribe(topic);
        return consumer;
    }
}

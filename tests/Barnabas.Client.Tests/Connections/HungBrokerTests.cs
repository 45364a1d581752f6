using Barnabas.Broker;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Connections;

/// <summary>A node stops responding, but its connections stay open. The request timeout is longer than the test's time limit.</summary>
[Trait("Category", "Slow")]
public sealed class HungBrokerTests
{
    private const string Topic = "orders";
    private const int TimeoutMs = 600_000;

    [Fact]
    public async Task Consumer_and_producer_without_idempotence_move_once_the_cluster_has_fenced_the_leader()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        await using var admin = Admins.To(cluster.GetPort(1));
        await admin.Topics.CreateAsync(new NewTopic(Topic, Partitions: 1));
        var leader = (await admin.Topics.DescribeAsync(Topic)).Partitions[0].Leader!.Value;
        using var proxy = new ProtocolProxy(cluster.GetPort(1), cluster.GetPort(2), cluster.GetPort(3));
        await using var producer = new Producer<string, string>(
            new()
            {
                BootstrapServers = proxy.BootstrapServers,
                RequestTimeoutMs = TimeoutMs,
                Acks = Acks.All,
                EnableIdempotence = false,
            }
        );
        await using var consumer = new Consumer<string, string>(
            new()
            {
                BootstrapServers = proxy.BootstrapServers,
                RequestTimeoutMs = TimeoutMs,
                OffsetReset = OffsetReset.Earliest,
            }
        );
        consumer.Assign(new TopicPartition(Topic, 0));
        using var timeout = new CancellationTokenSource(Polling.Limit);
        await using var records = consumer.ReadAsync(timeout.Token).GetAsyncEnumerator();
        await producer.SendAsync(Topic, "key", "before");
        Assert.True(await records.MoveNextAsync());
        TaskCompletionSource fetchHangs = new(TaskCreationOptions.RunContinuationsAsynchronously),
            testEnd = new();
        proxy.Intercept = exchange =>
        {
            if (exchange.BrokerPort == cluster.GetPort(leader))
            {
                _ = exchange.Api == Messages.ApiKey.Fetch && fetchHangs.TrySetResult();
                testEnd.Task.Wait(Polling.Limit * 3);
                exchange.ClosesConnection = true;
            }
        };

        var next = records.MoveNextAsync().AsTask();
        var sent = producer.SendAsync(Topic, "key", "after", timeout.Token).AsTask();
        await fetchHangs.Task.WaitAsync(timeout.Token);
        await cluster.KillAsync(leader);
        await Task.WhenAll(next, sent);
        testEnd.SetResult();

        Assert.Equal(("after", 1, 1), (records.Current.Value, records.Current.Offset, (await sent).Offset));
    }
}

using Barnabas.Broker;
using Barnabas.Client.Administering;
using Barnabas.Client.Producing;
using Barnabas.Client.Serialization;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Producing;

/// <summary>The leader appends a batch and then hangs, while leadership moves to another broker.</summary>
[Trait("Category", "Slow")]
public sealed class LeaderChangeTests
{
    private const string Topic = "orders";

    /// <summary>
    /// The request timeout is longer than the test waits, so only the client's reaction to the new leader can complete the sends.
    /// </summary>
    [Theory]
    [InlineData(20)]
    [InlineData(int.MaxValue)]
    public async Task Producer_moves_to_the_new_leader_and_writes_each_record_once(int metadataAgeMs)
    {
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        await using var admin = Admins.To(cluster.GetPort(1));
        await admin.Topics.CreateAsync(new NewTopic(Topic, Partitions: 1));
        using var proxy = new ProtocolProxy(cluster.GetPort(1), cluster.GetPort(2), cluster.GetPort(3));
        var connections = BrokersFixture.CreateSettings(proxy.Port) with
        {
            RequestTimeoutMs = 600_000,
            MaxMetadataAgeMs = metadataAgeMs,
            HedgeDelayMs = 50,
        };
        await using var core = new ProducerCore(connections, new ProducerSettings { BatchBytes = 1, LingerMs = 0 });
        await using var producer = new Producer<string?, string?>(core, Serdes.Text, Serdes.Text);
        await producer.SendAsync(Topic, null, "a");
        var oldLeader = GetLeader();
        TaskCompletionSource appended = new(TaskCreationOptions.RunContinuationsAsynchronously),
            testEnd = new();
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Produce && exchange.BrokerPort == cluster.GetPort(oldLeader))
            {
                exchange.Forward();
                appended.TrySetResult();
                testEnd.Task.Wait(Polling.Limit * 3);
                exchange.ClosesConnection = true;
            }
        };

        var hanging = producer.SendAsync(Topic, null, "b").AsTask();
        await appended.Task;
        Assert.True(await Leaders.TryMoveAsync(admin, new TopicPartition(Topic, 0)));
        Polling.Until(() => GetLeader() != oldLeader);
        var later = "cdefgh".Select(value => producer.SendAsync(Topic, null, $"{value}").AsTask()).ToArray();
        await Task.WhenAll(later).WaitAsync(Polling.Limit / 2);
        testEnd.SetResult();

        Assert.Equal(1, (await hanging).Offset);
        Assert.Equal("abcdefgh", string.Concat(TopicReader.ReadAll(cluster.GetPort(GetLeader()), Topic).Select(record => record.Value)));

        int GetLeader() => core.Client.Metadata.View.Topics[Topic].Partitions[0].Leader;
    }
}

using Barnabas.Broker;
using Barnabas.Client.Producing;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Producing;

/// <summary>Tests producing while the partition leader changes.</summary>
[Trait("Category", "Slow")]
public sealed class LeaderTests
{
    [Fact]
    public async Task Leader_failure_loses_no_record_and_metadata_requests_stop_once_the_new_leader_is_known()
    {
        const string topic = "moved";
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        var ports = cluster.BootstrapServers.Split(',').Select(server => int.Parse(server.Split(':')[1], null)).ToArray();
        var settings = new ProducerSettings { LingerMs = 1, BatchBytes = 2000 };
        await using var core = new ProducerCore(BrokersFixture.CreateSettings(ports), settings);
        await using var producer = new Producer<string?, string?>(core, Client.Serialization.Serdes.Text, Client.Serialization.Serdes.Text);
        await producer.SendAsync(topic, null, "0");
        var leader = core.Client.Metadata.View.Topics[topic].Partitions[0].Leader;
        var killed = cluster.KillAsync(leader);
        var sent = 1;
        for (; !killed.IsCompleted || sent < 5000; sent++)
        {
            _ = producer.SendAsync(topic, null, $"{sent}");
        }

        await producer.FlushAsync();
        var next = core.Client.Metadata.View.Topics[topic].Partitions[0];
        Assert.NotEqual(leader, next.Leader);
        var metadataRequests = core.Client.Metadata.Requests;
        for (var i = 0; i < 500; i++)
        {
            await producer.SendAsync(topic, null, $"{sent++}");
        }

        Assert.InRange(core.Client.Metadata.Requests, metadataRequests, metadataRequests + 1);
        var port = core.Client.Metadata.View.Brokers[next.Leader].Port;
        Assert.Equal(Enumerable.Range(0, sent).Select(i => $"{i}"), TopicReader.ReadAll(port, topic).Select(record => record.Value));
    }
}

using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Config;
using Barnabas.Broker.Faults;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Conformance.Embedding;

/// <summary>
/// Programs as the embedded broker's documentation first showed them. Users have written similar code, so an API change must keep these
/// programs working. Like user code, this project sees only the public API.
/// </summary>
public sealed class DocumentedProgramTests
{
    [Fact]
    public async Task Broker_starts_with_one_line()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        var bootstrapServers = broker.BootstrapServers; // 127.0.0.1:PORT

        Assert.Equal($"127.0.0.1:{broker.Port}", bootstrapServers);
        using var client = new WireClient(broker.Port);
        Assert.Equal(broker.ClusterId, client.Call<MetadataResponse>(new MetadataRequest { Topics = [] }, 9).ClusterId);
        Assert.False(broker.Failed.IsCompleted);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Kafka_config_keys_apply_and_a_given_data_directory_is_kept()
    {
        using var folder = new TempFolder();
        using var log = new MemoryStream();
        var options = new EmbeddedBrokerOptions { Config = new Dictionary<string, string> { ["num.partitions"] = "3" } };
        options = options with { DataDirectory = folder.Path, OpensController = true, LogOutput = log };
        string cluster;
        await using (var broker = await EmbeddedBroker.StartAsync(options))
        {
            cluster = broker.ClusterId;
            using var client = new WireClient(broker.Port);
            var request = new CreateTopicsRequest
            {
                TimeoutMs = 30_000,
                Topics =
                [
                    new()
                    {
                        Name = "t",
                        NumPartitions = -1,
                        ReplicationFactor = -1,
                    },
                ],
            };
            Assert.Equal(3, client.Call<CreateTopicsResponse>(request, 7).Topics[0].NumPartitions);
        }

        await using var again = await EmbeddedBroker.StartAsync(options);
        Assert.Equal((cluster, folder.Path), (again.ClusterId, again.DataDirectory));
    }

    [Fact]
    public async Task Caller_controls_time()
    {
        var time = new ManualTime();
        // The clock advances until the response arrives. On a busy host, that can exceed the idle connection timeout.
        var config = new Dictionary<string, string> { ["connections.max.idle.ms"] = "-1" };
        await using var broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { TimeProvider = time, Config = config });
        using var client = new WireClient(broker.Port);
        broker.Faults.Add(ApiKey.Metadata, new RequestFault { Delay = TimeSpan.FromSeconds(5) });
        var response = Task.Run(() => client.Call<MetadataResponse>(new MetadataRequest { Topics = [] }, 9));
        await Polling.Until(() => broker.Faults.Pending == 0, () => { });
        await Polling.Until(() => response.IsCompleted, () => time.Advance(TimeSpan.FromSeconds(5)));

        Assert.Single((await response).Brokers);
    }

    [Fact]
    public async Task Faults_can_be_injected()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.NotLeaderOrFollower }, times: 2);
        broker.Faults.Add(ApiKey.Produce, new RequestFault { LosesResponse = true }); // Processed, but never responded to.
        broker.Faults.Add(ApiKey.Metadata, new RequestFault { DropsConnection = true }); // Not processed.
        broker.Faults.Add(ApiKey.Fetch, new RequestFault { CutsResponseAfterBytes = 100 });
        broker.Faults.Add(ApiKey.Heartbeat, new RequestFault { Delay = TimeSpan.FromSeconds(10) });

        Assert.Equal(6, broker.Faults.Pending);
        using (var client = new WireClient(broker.Port))
        {
            Assert.Throws<EndOfStreamException>(() => client.Call<MetadataResponse>(new MetadataRequest { Topics = [] }, 9));
        }

        Assert.Equal(5, broker.Faults.Pending);
        broker.Faults.Clear();
        Assert.Equal(0, broker.Faults.Pending);
    }

    [Fact]
    public async Task Invalid_setting_throws_StartupException()
    {
        var options = new EmbeddedBrokerOptions { Config = new Dictionary<string, string> { ["num.partitions"] = "many" } };
        var error = await Assert.ThrowsAsync<StartupException>(() => EmbeddedBroker.StartAsync(options));
        Assert.Contains("num.partitions", error.Message);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Cluster_nodes_can_be_killed_and_isolated()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        var bootstrapServers = cluster.BootstrapServers; // 127.0.0.1:PORT,127.0.0.1:PORT,127.0.0.1:PORT

        await cluster.KillAsync(1); // Like kill -9. The other nodes take over within seconds.
        await cluster.RestartAsync(1);
        cluster.Cut(2); // Isolated from the other nodes, but not from clients.
        cluster.Mend();
        cluster.FaultsOf(3).Add("Produce", RequestFault.WithError(ErrorCode.NotLeaderOrFollower));

        Assert.Equal($"127.0.0.1:{cluster.PortOf(1)},127.0.0.1:{cluster.PortOf(2)},127.0.0.1:{cluster.PortOf(3)}", bootstrapServers);
        using var client = new WireClient(cluster.PortOf(1));
        Assert.Equal(cluster.ClusterId, client.Call<MetadataResponse>(new MetadataRequest { Topics = [] }, 9).ClusterId);
    }
}

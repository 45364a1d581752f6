using System.Net;
using System.Net.Sockets;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Config;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Embedded;

public sealed class EmbeddedClusterTests
{
    private const int PerRound = 200;

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Killing_each_node_under_load_loses_no_acknowledged_record()
    {
        using var folder = new TempFolder();
        using var log = new MemoryStream();
        await using var cluster = await EmbeddedCluster.StartAsync(
            3,
            new EmbeddedClusterOptions { DataDirectory = folder.At("data"), LogOutput = log }
        );
        var topic = Create(cluster, "kept");
        var acknowledged = new List<string>();
        using var stopping = new CancellationTokenSource();
        var load = Task.Run(() => Produce(cluster, topic, acknowledged, stopping.Token));
        for (var node = 1; node <= 3; node++)
        {
            await WaitForMoreRecords(acknowledged, load);
            await cluster.KillAsync(node);

            // A clean shutdown would have written these files.
            Assert.False(File.Exists(folder.At($"data/node-{node}/.kafka_cleanshutdown")));
            Assert.False(File.Exists(folder.At($"data/node-{node}/recovery-point-offset-checkpoint")));
            await WaitForMoreRecords(acknowledged, load);
            await cluster.RestartAsync(node);
            Polling.Until(() => GetMetadata(cluster, 1 + (node % 3)).Topics[0].Partitions[0].IsrNodes.Count == 3);
        }

        await stopping.CancelAsync();
        await load;
        var read = Read(cluster, topic, acknowledged.Count);
        Assert.Empty(acknowledged.Except(read));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Replica_that_lost_unflushed_records_in_the_middle_of_its_log_fetches_them_again()
    {
        using var folder = new TempFolder();
        Dictionary<string, string> unsynced = new() { ["barnabas.flush.on.ack"] = "false" };
        var options = new EmbeddedClusterOptions { DataDirectory = folder.At("data"), Config = unsynced };
        await using var cluster = await EmbeddedCluster.StartAsync(3, options);
        var topic = Create(cluster, "kept");
        var acknowledged = new List<string>();
        using var stopping = new CancellationTokenSource();
        var load = Task.Run(() => Produce(cluster, topic, acknowledged, stopping.Token));
        await WaitForMoreRecords(acknowledged, load);
        await stopping.CancelAsync();
        await load;
        await cluster.KillAsync(3);

        // A power failure can lose a page and keep the later ones.
        var path = folder.At("data/node-3/kept-0/00000000000000000000.log");
        var intact = await File.ReadAllBytesAsync(path);
        await File.WriteAllBytesAsync(path, [.. intact[..4096], .. new byte[4096], .. intact[8192..]]);

        await cluster.RestartAsync(3);
        Polling.Until(() => File.ReadAllBytes(path).AsSpan().StartsWith(intact));
    }

    [Fact]
    public async Task Cluster_of_one_node_creates_topics_with_one_replica()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(1);
        Create(cluster, "kept");
        Assert.Equal([1], GetMetadata(cluster, 1).Topics[0].Partitions[0].ReplicaNodes);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Isolated_node_is_fenced_and_rejoins_after_healing()
    {
        await using var cluster = await EmbeddedCluster.StartAsync();
        for (var node = 1; node <= 3; node++)
        {
            var other = 1 + (node % 3);
            cluster.Isolate(node);
            Polling.Until(() => !GetMetadata(cluster, other).Brokers.Select(broker => broker.NodeId).Contains(node));
            cluster.Heal();
            Polling.Until(() => GetMetadata(cluster, other).Brokers.Count == 3);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Nodes_restart_and_a_given_directory_can_be_reopened()
    {
        using var folder = new TempFolder();
        var options = new EmbeddedClusterOptions { DataDirectory = folder.At("data") };
        string id;
        await using (var cluster = await EmbeddedCluster.StartAsync(3, options))
        {
            id = cluster.ClusterId;
            Assert.Equal(
                $"127.0.0.1:{cluster.GetPort(1)},127.0.0.1:{cluster.GetPort(2)},127.0.0.1:{cluster.GetPort(3)}",
                cluster.BootstrapServers
            );
            Create(cluster, "kept");
            await cluster.StopAsync(2);
            await cluster.StopAsync(2);
            Assert.Throws<SocketException>(() => GetMetadata(cluster, 2));
            Polling.Until(
                () => GetMetadata(cluster, 1).Brokers.Select(broker => broker.NodeId).Order().SequenceEqual([1, 3]),
                "the other nodes have removed node 2"
            );
            await cluster.RestartAsync(2);
            Assert.Equal(3, GetMetadata(cluster, 2).Topics[0].Partitions[0].ReplicaNodes.Count);
        }

        for (var node = 1; node <= 3; node++)
        {
            Assert.True(File.Exists(folder.At($"data/node-{node}/.kafka_cleanshutdown")));
        }

        await using var again = await EmbeddedCluster.StartAsync(3, options);
        Assert.Equal(id, again.ClusterId);
        Assert.Equal(ErrorCode.None, GetMetadata(again, 1).Topics[0].ErrorCode);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Elections_and_session_timeouts_use_the_given_clock()
    {
        var time = new ManualTime();
        using var stopping = new CancellationTokenSource();

        // Time must not run much faster than the nodes respond, or their sessions would time out.
        var clockTask = Task.Run(async () =>
        {
            while (!stopping.IsCancellationRequested)
            {
                await Task.Delay(5);
                time.Advance(TimeSpan.FromMilliseconds(10));
            }
        });
        await using (var cluster = await EmbeddedCluster.StartAsync(3, new EmbeddedClusterOptions { TimeProvider = time }))
        {
            // The quorum leader reports its followers' last fetch times, which the manual clock puts in 1970.
            var request = new DescribeQuorumRequest { Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new()] }] };
            var fetchTimes = Polling.Retry(
                () =>
                    Enumerable
                        .Range(1, 3)
                        .SelectMany(node =>
                        {
                            using var client = Connect(cluster, node);
                            return client.Call<DescribeQuorumResponse>(request, 1).Topics[0].Partitions[0].CurrentVoters;
                        })
                        .Select(voter => voter.LastFetchTimestamp)
                        .ToList(),
                times => times.Count < 3
            );
            Assert.InRange(fetchTimes.Max(), 0, time.GetUtcNow().ToUnixTimeMilliseconds());
            await cluster.KillAsync(3);
            Polling.Until(() => GetMetadata(cluster, 1).Brokers.Count == 2);

            // Disposing the cluster must not depend on the clock advancing.
            await stopping.CancelAsync();
            await clockTask;
        }
    }

    [Fact]
    public async Task Invalid_arguments_throw_and_leave_no_files()
    {
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => EmbeddedCluster.StartAsync(2));
        var options = new EmbeddedClusterOptions { Config = new Dictionary<string, string> { ["node.id"] = "7" } };
        Assert.Contains(
            "node.id cannot be set for 3 nodes",
            (await Assert.ThrowsAsync<StartupException>(() => EmbeddedCluster.StartAsync(3, options))).Message
        );
        await using var singleNode = await EmbeddedCluster.StartAsync(1);
        Assert.Throws<ArgumentOutOfRangeException>(() => singleNode.GetPort(2));
        Assert.Throws<ArgumentOutOfRangeException>(() => singleNode.Isolate(0));

        // The data directory is in use, which each node detects when it tries to lock it.
        var again = new EmbeddedClusterOptions { DataDirectory = singleNode.DataDirectory };
        Assert.Contains(
            "in use by another broker",
            (await Assert.ThrowsAsync<StartupException>(() => EmbeddedCluster.StartAsync(1, again))).Message
        );
        await singleNode.DisposeAsync();
        Assert.False(Directory.Exists(singleNode.DataDirectory));
    }

    private static Uuid Create(EmbeddedCluster cluster, string topic)
    {
        using var client = new TestClient(new IPEndPoint(IPAddress.Loopback, cluster.GetPort(1)));
        return EmbeddedBrokerTests.CreateTopic(client, topic, partitions: 1, replicas: -1);
    }

    private static WireClient Connect(EmbeddedCluster cluster, int node) => new(cluster.GetPort(node));

    private static MetadataResponse GetMetadata(EmbeddedCluster cluster, int node)
    {
        using var client = Connect(cluster, node);
        return client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "kept" }] }, 12);
    }

    private static async Task WaitForMoreRecords(List<string> acknowledged, Task load)
    {
        var goal = acknowledged.Count + PerRound;
        await TestServer.Until(() => load.IsCompleted || acknowledged.Count >= goal);
        if (load.IsCompleted)
        {
            await load;
        }
    }

    // Sends one record at a time to the current leader, and retries it until it is acknowledged.
    private static void Produce(EmbeddedCluster cluster, Uuid topic, List<string> acknowledged, CancellationToken stopping)
    {
        for (var node = 1; !stopping.IsCancellationRequested; node = 1 + (node % 3))
        {
            try
            {
                var leader = GetMetadata(cluster, node).Topics[0].Partitions[0].LeaderId;
                using var client = Connect(cluster, leader > 0 ? leader : node);
                var value = $"v{acknowledged.Count}";
                while (!stopping.IsCancellationRequested)
                {
                    var request = PartitionServer.Produce(-1, (0, PartitionServer.Batch(value)));
                    request.TopicData[0].TopicId = topic;
                    if (client.Call<ProduceResponse>(request, 13).Responses[0].PartitionResponses[0].ErrorCode != ErrorCode.None)
                    {
                        break;
                    }

                    acknowledged.Add(value);
                    value = $"v{acknowledged.Count}";
                }
            }
            catch (Exception exception) when (exception is SocketException or IOException)
            {
                // That node is down; try the next one.
            }
        }
    }

    private static HashSet<string> Read(EmbeddedCluster cluster, Uuid topic, int atLeast)
    {
        using var client = Connect(cluster, GetMetadata(cluster, 1).Topics[0].Partitions[0].LeaderId);
        var read = new HashSet<string>();
        for (long offset = 0; read.Count < atLeast; )
        {
            var request = PartitionServer.Fetch(0, (0, offset));
            request.Topics[0].TopicId = topic;
            var values = PartitionServer.Values(client.Call<FetchResponse>(request, 17).Responses[0].Partitions[0].Records!);
            if (values.Count == 0)
            {
                break;
            }

            read.UnionWith(values);
            offset += values.Count;
        }

        return read;
    }
}

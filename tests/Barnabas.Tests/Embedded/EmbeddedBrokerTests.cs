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
using static Barnabas.Tests.Broker.Handlers.PartitionServer;

namespace Barnabas.Tests.Embedded;

public class EmbeddedBrokerTests
{
    [Fact]
    public async Task Topic_is_created_written_and_read_after_a_restart()
    {
        using var folder = new TempFolder();
        var options = new EmbeddedBrokerOptions { DataDirectory = folder.At("data") };
        Uuid topicId;
        string clusterId;
        await using (var broker = await EmbeddedBroker.StartAsync(options))
        {
            using var client = new TestClient(new IPEndPoint(IPAddress.Loopback, broker.Port));
            topicId = CreateTopic(client, "t", partitions: 3);
            clusterId = broker.ClusterId;
            for (var i = 0; i < 3; i++)
            {
                Assert.Equal(ErrorCode.None, ProduceTo(client, topicId, i, $"v{i}"));
            }
        }

        await using var restarted = await EmbeddedBroker.StartAsync(options);
        Assert.Equal(clusterId, restarted.ClusterId);
        using var reader = new TestClient(new IPEndPoint(IPAddress.Loopback, restarted.Port));
        Assert.Equal(["v0", "v1", "v2"], Enumerable.Range(0, 3).SelectMany(i => Read(reader, topicId, i)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Many_brokers_run_in_one_process_and_delete_their_directories()
    {
        var brokers = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => EmbeddedBroker.StartAsync()));
        var directories = brokers.Select(b => b.DataDirectory).ToList();
        await Task.WhenAll(
            brokers.Select(broker =>
                Task.Run(() =>
                {
                    using var client = new TestClient(new IPEndPoint(IPAddress.Loopback, broker.Port));
                    var topicId = CreateTopic(client, "t", partitions: 1);
                    Assert.Equal(ErrorCode.None, ProduceTo(client, topicId, 0, broker.Port.ToString()));
                    Assert.Equal([broker.Port.ToString()], Read(client, topicId, 0));
                })
            )
        );
        await Task.WhenAll(brokers.Select(b => b.DisposeAsync().AsTask()));
        Assert.All(directories, d => Assert.False(Directory.Exists(d)));
    }

    [Fact]
    public async Task Start_that_fails_on_a_used_port_releases_the_other_ports()
    {
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();
        using var probe = new TcpListener(IPAddress.Loopback, 0);
        probe.Start();
        var free = (IPEndPoint)probe.LocalEndpoint;
        probe.Stop();
        var listeners = $"PLAINTEXT://{free},OTHER://{taken.LocalEndpoint},CONTROLLER://127.0.0.1:0";
        await Assert.ThrowsAsync<IOException>(() =>
            EmbeddedBroker.StartAsync(
                new EmbeddedBrokerOptions
                {
                    Config = new Dictionary<string, string>
                    {
                        ["listeners"] = listeners,
                        ["advertised.listeners"] = $"PLAINTEXT://{free},OTHER://{taken.LocalEndpoint}",
                        ["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT,CONTROLLER:PLAINTEXT",
                    },
                }
            )
        );

        using var next = new TcpListener(free);
        next.Start();
    }

    [Fact]
    public async Task Second_broker_on_the_same_directory_fails_to_start()
    {
        using var folder = new TempFolder();
        var options = new EmbeddedBrokerOptions { DataDirectory = folder.At("data") };
        await using var broker = await EmbeddedBroker.StartAsync(options);
        var exception = await Assert.ThrowsAsync<StartupException>(() => EmbeddedBroker.StartAsync(options));
        Assert.Contains("in use by another broker", exception.Message);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Stopped_broker_has_no_open_files_and_writes_nothing()
    {
        // A second broker keeps the shared threads alive, so leftover work would still run.
        const string settings = "log.initial.task.delay.ms=0 log.retention.check.interval.ms=1000 offsets.topic.num.partitions=5";
        await using var other = await EmbeddedBroker.StartAsync();
        for (var round = 0; round < 3; round++)
        {
            await using (var broker = await ConfiguredBroker.Start(settings))
            {
                broker.Create("t", "internal.segment.bytes=300 retention.bytes=200 file.delete.delay.ms=1000000000", partitions: 2);
                broker.Create("gone", "internal.segment.bytes=300");
                for (var i = 0; i < 20; i++)
                {
                    broker.Produce("t", partition: i % 2);
                    broker.Produce("gone");
                }

                await broker.AdvanceUntil(() => broker.Files("t-0", "*.log.deleted").Length > 0, TimeSpan.FromSeconds(1));
                var request = new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { Name = "gone" }] };
                broker.Client.Call<DeleteTopicsResponse>(request, 6);

                // The broker stops while the offsets topic is being created and rolled segments are being flushed.
                using var pendingClient = broker.Connect();
                pendingClient.SendMessage(new FindCoordinatorRequest { CoordinatorKeys = ["g"] }, 4);
                broker.Produce("t");
                var data = broker.Broker.DataDirectory;
                Assert.NotEmpty(OpenFilesUnder(data));
                await broker.Stop();
                Assert.Empty(OpenFilesUnder(data));
                Directory.Delete(data, recursive: true);
            }
        }
    }

    private static List<string> OpenFilesUnder(string directory)
    {
        var open = new List<string>();
        foreach (var link in Directory.GetFiles("/proc/self/fd"))
        {
            try
            {
                open.Add(File.ResolveLinkTarget(link, returnFinalTarget: false)?.FullName ?? "");
            }
            catch (IOException)
            {
                // The descriptor was closed after the listing.
            }
        }

        return open.FindAll(path => path.StartsWith(directory, StringComparison.Ordinal));
    }

    internal static Uuid CreateTopic(TestClient client, string name, int partitions, short replicas = 1)
    {
        var created = client.Call<CreateTopicsResponse>(
            new CreateTopicsRequest
            {
                TimeoutMs = 30_000,
                Topics =
                [
                    new CreateTopicsRequest.CreatableTopic
                    {
                        Name = name,
                        NumPartitions = partitions,
                        ReplicationFactor = replicas,
                    },
                ],
            },
            7
        );
        Assert.Equal(ErrorCode.None, created.Topics[0].ErrorCode);
        return created.Topics[0].TopicId;
    }

    private static ErrorCode ProduceTo(TestClient client, Uuid topicId, int partition, string value)
    {
        var request = Produce(-1, (partition, Batch(value)));
        request.TopicData[0].TopicId = topicId;
        return client.Call<ProduceResponse>(request, 13).Responses[0].PartitionResponses[0].ErrorCode;
    }

    private static List<string> Read(TestClient client, Uuid topicId, int partition)
    {
        var request = Fetch(5000, (partition, 0));
        request.Topics[0].TopicId = topicId;
        return Values(client.Call<FetchResponse>(request, 17).Responses[0].Partitions[0].Records!);
    }
}

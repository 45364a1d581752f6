using System.Net;
using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Cluster.Controller;
using Barnabas.Tests.Protocol.Records;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>Tests a Kafka broker with a Barnabas controller. Its replica of the metadata log must be identical, byte for byte.</summary>
[Trait("Category", "Slow")]
public sealed class PeerObserverTests
{
    private const int ObserverId = 5;

    [PeerTheory(Need.Kafka)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Kafka_replicates_the_log_across_changes_and_a_restart(bool hasSnapshot)
    {
        var (controllerPort, port) = (Ports.Take(), Ports.Take());
        await using var node = TestNode.With(
            ["data"],
            $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{controllerPort}",
            $"metadata.log.max.record.bytes.between.snapshots={(hasSnapshot ? 1 : 1 << 20)}"
        );
        node.OpensController = true;
        await node.Start();
        node.CreateTopic("before", 20);
        var (leaderDirectory, observerDirectory) = (Metadata(node.At("data")), Metadata(node.At("kafka")));
        if (hasSnapshot)
        {
            Polling.Until(() => Snapshots(leaderDirectory).Length > 1);
        }

        using var peer = KafkaServerProcess.Start(Properties(node, controllerPort, port), port, "Completed transition to FollowerState");
        Polling.Until(() => hasSnapshot ? Snapshots(observerDirectory).Length > 0 : AreSame(leaderDirectory, observerDirectory));
        node.CreateTopic("after", 20);
        Polling.Until(() => AreSame(leaderDirectory, observerDirectory));
        await node.Stop();
        await node.Start();
        node.CreateTopic("later", 20);
        Polling.Until(() => AreSame(leaderDirectory, observerDirectory));

        Assert.Equal(hasSnapshot ? 1 : 0, Snapshots(observerDirectory).Length);
        Assert.All(Snapshots(observerDirectory), file =>
            Assert.Equal(File.ReadAllBytes(Path.Join(leaderDirectory, Path.GetFileName(file))), File.ReadAllBytes(file))
        );
        if (!hasSnapshot)
        {
            // The leader learns the observer's progress only from its next fetch.
            var withoutLag = new Regex($@"(?m)^{ObserverId}\s+\S+\s+\d+\s+0\s+\d+\s+\d+\s+Observer");
            Assert.Matches(
                withoutLag,
                Polling.Retry(
                    () =>
                        KafkaServerProcess.Run(
                            "metadata-quorum",
                            "--bootstrap-controller",
                            $"127.0.0.1:{controllerPort}",
                            "describe",
                            "--replication"
                        ),
                    replicas => !withoutLag.IsMatch(replicas)
                )
            );
        }
    }

    [PeerFact(Need.Kafka)]
    public async Task Kafka_broker_joins_leads_partitions_and_leaves()
    {
        var (controllerPort, port) = (Ports.Take(), Ports.Take());
        await using var node = TestNode.With(["data"], $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{controllerPort}");
        node.OpensController = true;
        await node.Start();
        using var peer = KafkaServerProcess.Start(Properties(node, controllerPort, port), port);
        node.CreateTopic("both", 2);
        using var client = node.Connect();
        var leaders = Leaders(client);
        Assert.Equal([1, ObserverId], leaders.Order());

        using var kafkaClient = new TestClient(new IPEndPoint(IPAddress.Loopback, port));
        var produced = Polling.Retry(
            () => kafkaClient.Produce("both", leaders.IndexOf(ObserverId), new RawBatch { Records = [new()] }.ToArray()),
            response => response.ErrorCode is ErrorCode.UnknownTopicOrPartition or ErrorCode.NotLeaderOrFollower
        );
        Assert.Equal((ErrorCode.None, 0), (produced.ErrorCode, produced.BaseOffset));
        peer.Stop();
        Assert.Equal([-1, 1], Leaders(client).Order());
    }

    private static List<int> Leaders(TestClient client) =>
        [
            .. client
                .Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "both" }] }, 12)
                .Topics[0]
                .Partitions.OrderBy(partition => partition.PartitionIndex)
                .Select(partition => partition.LeaderId),
        ];

    private static string Metadata(string directory) => Path.Join(directory, "__cluster_metadata-0");

    private static string[] Snapshots(string directory) => Directory.GetFiles(directory, "*.checkpoint");

    // An observer that starts from a snapshot has only the end of the log.
    private static bool AreSame(string leaderDirectory, string observerDirectory)
    {
        var (log, copy) = (Log(leaderDirectory), Log(observerDirectory));
        return copy.Length > 0 && log.AsSpan().EndsWith(copy) && (copy.Length == log.Length || Snapshots(observerDirectory).Length > 0);
    }

    private static byte[] Log(string directory) =>
        LiveFolder.Read(() => Directory.GetFiles(directory, "*.log").Order(StringComparer.Ordinal).SelectMany(File.ReadAllBytes).ToArray());

    private static string Properties(TestNode node, int controllerPort, int port)
    {
        var data = Directory.CreateDirectory(node.At("kafka")).FullName;
        var cluster = File.ReadAllLines(Path.Join(node.At("data"), "meta.properties")).Single(line => line.StartsWith("cluster.id="));
        File.WriteAllText(
            Path.Join(data, "meta.properties"),
            $"version=1\n{cluster}\nnode.id={ObserverId}\ndirectory.id=CTbQxffvTIC4GmjmVeBCgg\n"
        );
        var path = node.At("kafka.properties");
        File.WriteAllText(
            path,
            $"""
            process.roles=broker
            node.id={ObserverId}
            listeners=PLAINTEXT://127.0.0.1:{port}
            controller.listener.names=CONTROLLER
            controller.quorum.bootstrap.servers=127.0.0.1:{controllerPort}
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
            log.dirs={data}
            """
        );
        return path;
    }
}

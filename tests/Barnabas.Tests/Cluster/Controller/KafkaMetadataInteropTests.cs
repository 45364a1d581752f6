using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Checks that Kafka and Barnabas can each read and continue the other's metadata log.</summary>
[Trait("Category", "Slow")]
public sealed class KafkaMetadataInteropTests : IDisposable
{
    private readonly TempFolder _root = new();

    private string Data => Path.Join(_root.Path, "data");

    public void Dispose() => _root.Dispose();

    [PeerFact(Need.Kafka)]
    public void Kafka_tools_read_the_metadata_log_and_snapshots()
    {
        var fixture = NewFixture(9093, new MetadataLogConfig(SnapshotAfterMs: 1000)).Format().Start();
        fixture.Register();
        fixture.Create("first", 3, ("retention.ms", "5"));
        fixture.Host.Advance(2000);
        fixture.Stop();

        var log = Path.Join(fixture.MetadataDirectory, "00000000000000000000.log");
        var dump = KafkaServerProcess.Run("dump-log", "--cluster-metadata-decoder", "--files", log);
        foreach (
            var kind in new[]
            {
                "LeaderChange",
                "KRaftVersion",
                "KRaftVoters",
                "BEGIN_TRANSACTION_RECORD",
                "FEATURE_LEVEL_RECORD",
                "END_TRANSACTION_RECORD",
                "REGISTER_BROKER_RECORD",
                "BROKER_REGISTRATION_CHANGE_RECORD",
                "TOPIC_RECORD",
                "PARTITION_RECORD",
                "CONFIG_RECORD",
            }
        )
        {
            Assert.Contains(kind, dump, StringComparison.Ordinal);
        }

        Assert.DoesNotContain("isvalid: false", dump, StringComparison.Ordinal);
        var snapshot = Directory.GetFiles(fixture.MetadataDirectory, "*.checkpoint").Order(StringComparer.Ordinal).Last();
        var copy = Path.Join(_root.Path, Path.GetFileName(snapshot));
        File.Copy(snapshot, copy);
        Assert.Contains(
            "\"retention.ms\"",
            KafkaServerProcess.Run("dump-log", "--cluster-metadata-decoder", "--files", copy),
            StringComparison.Ordinal
        );
        MetadataShell.AssertOutput("first", copy, "ls", "/image/topics/byName");
        MetadataShell.AssertOutput("4.3-IV0", copy, "cat", "/image/features/metadataVersion");
    }

    [PeerFact(Need.Kafka)]
    public void Metadata_directory_moves_from_Barnabas_to_Kafka_and_back()
    {
        var (port, controllerPort) = (Ports.Take(), Ports.Take());
        var properties = KafkaServerProcess.WriteProperties(_root.Path, port, controllerPort);
        var fixture = NewFixture((ushort)controllerPort).Format().Start();
        var epoch = fixture.Register();
        fixture.Create("first", 3, ("retention.ms", "5000"));
        var id = fixture.Image.Topics.Find("first")!.Id;
        fixture.SendHeartbeat(epoch, heartbeat => heartbeat.WantShutDown = true);
        fixture.Stop();
        File.WriteAllText(
            Path.Join(Data, "meta.properties"),
            $"version=1\ncluster.id=1P25tydhShOuY3Xde4NhoQ\nnode.id=1\ndirectory.id={QuorumFixture.DirectoryId}\n"
        );

        using (var kafka = KafkaServerProcess.Start(properties, port))
        {
            var topics = KafkaServerProcess.Run("topics", "--bootstrap-server", kafka.Address, "--describe");
            Assert.Contains("PartitionCount: 3", topics, StringComparison.Ordinal);
            Assert.Contains("retention.ms=5000", topics, StringComparison.Ordinal);
            Assert.Equal(3, topics.Split("Leader: 1").Length - 1);
            KafkaServerProcess.Run("topics", "--bootstrap-server", kafka.Address, "--create", "--topic", "second", "--partitions", "2");
            kafka.Stop();
        }

        fixture.Start();
        fixture.Register();
        Assert.Equal(id, fixture.Image.Topics.Find("first")!.Id);
        Assert.Equal(2, fixture.Image.Topics.Find("second")!.Partitions.Length);
        Assert.All(fixture.Image.Topics.All.SelectMany(topic => topic.Partitions), partition => Assert.Equal(1, partition.Leader));
        Assert.Equal(ErrorCode.None, fixture.Create("third").ErrorCode);
        fixture.Stop();
    }

    [PeerFact(Need.Kafka)]
    public void Directory_formatted_by_Kafka_opens_with_its_feature_levels()
    {
        var (port, controllerPort) = (Ports.Take(), Ports.Take());
        var properties = KafkaServerProcess.WriteProperties(_root.Path, port, controllerPort);
        KafkaServerProcess.Run("storage", "format", "--standalone", "-t", "1P25tydhShOuY3Xde4NhoQ", "-c", properties);
        using (var kafka = KafkaServerProcess.Start(properties, port))
        {
            KafkaServerProcess.Run("topics", "--bootstrap-server", kafka.Address, "--create", "--topic", "kafkas", "--partitions", "4");
            KafkaServerProcess.Run(
                "configs",
                "--bootstrap-server",
                kafka.Address,
                "--alter",
                "--topic",
                "kafkas",
                "--add-config",
                "retention.ms=77"
            );
            KafkaServerProcess.Run(
                "configs",
                "--bootstrap-server",
                kafka.Address,
                "--alter",
                "--add-config",
                "producer_byte_rate=9",
                "--entity-type",
                "users",
                "--entity-default"
            );
            kafka.Stop();
        }

        var directory = File.ReadAllLines(Path.Join(Data, "meta.properties")).First(line => line.StartsWith("directory.id=")).Split('=')[1];
        Assert.True(Uuid.TryParse(directory, out var id));
        var fixture = NewFixture((ushort)controllerPort);
        fixture.Self = fixture.Self with { Key = new ReplicaKey(1, id) };
        fixture.Start();
        Assert.Equal("1", fixture.Image.Features.GetLevel("group.version").ToString());
        Assert.Equal(2, fixture.Image.Features.GetLevel("transaction.version"));
        Assert.Equal("77", fixture.Image.Configs.Find(new ConfigResource(ConfigKind.Topic, "kafkas"), "retention.ms"));
        Assert.Equal("producer_byte_rate", Assert.Single(fixture.Image.Security.Quotas).Key);
        fixture.Register();
        var partitions = fixture.Image.Topics.Find("kafkas")!.Partitions;
        Assert.All(partitions, partition => Assert.Equal((1, 1), (partition.Leader, partition.Isr.Single())));
        fixture.Stop();
    }

    private QuorumFixture NewFixture(ushort controllerPort, MetadataLogConfig? log = null)
    {
        Directory.CreateDirectory(Data);
        return new QuorumFixture(Data, log, controllerPort);
    }
}

using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Broker.LogManagement;

/// <summary>Restarts the two stopped replicas of two partitions, after one broker has lost a log.</summary>
public sealed class RemovedDirectoryTests : IAsyncDisposable
{
    private readonly int _port = Ports.Take();
    private readonly TempFolder _kafkaFolder = new();
    private readonly Stack<TestNode> _nodes = [];
    private KafkaServerProcess? _kafka;
    private TestNode _observer = null!,
        _follower = null!,
        _leader = null!;

    private IEnumerable<PartitionImage> Partitions =>
        _observer.Running.Core.Metadata.Driver.Publisher.Image.Topics.Find("t")?.Partitions ?? [];

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
        {
            await node.DisposeAsync();
        }

        _kafka?.Dispose();
        _kafkaFolder.Dispose();
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Replica_stays_an_eligible_leader_only_with_its_directory(bool removesDirectory)
    {
        await StartClusterAsync();
        await StopReplicasAsync();
        var states = ExpectByDirectory(_follower, "leader 2, ELR 3", removesDirectory ? "leader -1, ELR 3" : "leader 2, ELR 3");
        _follower.SetDirectories(removesDirectory ? ["data"] : ["data", "second"]);
        await _follower.Start();
        AwaitPartitions(states);
    }

    [Fact, Trait("Category", "Slow")]
    public async Task Replica_that_is_still_in_the_ISR_does_not_become_eligible_without_its_directory()
    {
        await StartClusterAsync();
        await _follower.Stop();
        await _observer.Stop();
        await _leader.Stop();
        var states = ExpectByDirectory(_leader, "leader 3, ELR 2", "leader -1, ELR 2");
        _leader.SetDirectories("data");
        await Task.WhenAll(_observer.Start(), _leader.Start());
        AwaitPartitions(states);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Last_leader_without_its_log_replicates_from_its_follower(bool keepsEmptyDirectory)
    {
        await StartClusterAsync();
        await StopReplicasAsync();
        var path = FindLog(_leader);
        Directory.Delete(path, recursive: true);
        if (keepsEmptyDirectory)
        {
            Directory.CreateDirectory(path);
        }

        await _leader.Start();
        AwaitPartitions("leader -1, ELR 2", "leader 3, ELR 2");
        Assert.Equal(DirectoryIds.Missing, Partitions.First().GetDirectory(3));
        await _follower.Start();
        AwaitRecovery();
    }

    [Fact]
    public async Task Follower_of_a_running_leader_reports_its_removed_log_before_it_registers()
    {
        await StartClusterAsync();
        Polling.Until(() => _follower.Replicas.Find("t", 0)!.View.HighWatermark == 1);
        await _follower.Stop();
        AwaitPartitions("leader 3, ELR 2", "leader 3, ELR 2");
        Directory.Delete(FindLog(_follower), recursive: true);

        // The follower cannot catch up and rejoin the ISR, because it looks for the leader on a listener that the leader lacks.
        _follower.Settings.AddRange(
            $"listeners=OTHER://127.0.0.1:{Ports.Take()}",
            "listener.security.protocol.map=OTHER:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name=OTHER"
        );
        await _follower.Start();
        AwaitPartitions("leader 3, ELR ", "leader 3, ELR 2");
    }

    [Theory, InlineData(".kafka_cleanshutdown"), InlineData("replication-offset-checkpoint")]
    public async Task Broker_that_cannot_report_its_removed_log_before_it_registers_leaves_every_ELR(string absentFile)
    {
        await StartClusterAsync();
        await StopReplicasAsync();
        var path = FindLog(_leader);
        Directory.Delete(path, recursive: true);
        File.Delete(Path.Join(Path.GetDirectoryName(path), absentFile));
        await _leader.Start().WaitAsync(Polling.Limit);
        AwaitPartitions("leader -1, ELR 2", "leader -1, ELR 2");
        await _follower.Start();
        AwaitRecovery();
    }

    /// <summary>A shutdown that precedes the creation of a log leaves neither a directory nor an entry.</summary>
    [Theory, InlineData(false, false), InlineData(true, false), InlineData(false, true)]
    public async Task Absent_log_without_a_high_watermark_counts_as_lost_only_with_an_entry_or_a_lost_disk(bool hasEntry, bool losesDisk)
    {
        await StartClusterAsync();
        if (losesDisk)
        {
            await _follower.Stop();
            AwaitPartitions("leader 3, ELR 2", "leader 3, ELR 2");
            _follower.SetDirectories("data", "second", "third");
            await _follower.Start();
            Polling.Until(() => Partitions.All(partition => partition.Isr.Length == 2));
            _follower.SetDirectories("data", "second");
        }

        await StopReplicasAsync();
        var path = Directory.GetDirectories(_follower.At(""), "t-1", SearchOption.AllDirectories).Single();
        Directory.Delete(path, recursive: true);
        if (!hasEntry)
        {
            File.WriteAllText(Path.Join(Path.GetDirectoryName(path), "replication-offset-checkpoint"), "0\n0\n");
        }

        await _follower.Start();
        var state = hasEntry || losesDisk ? "leader -1, ELR 3" : "leader 2, ELR 3";
        AwaitPartitions(state, state);
    }

    /// <summary>The entry would make the log of a later topic with this name look removed.</summary>
    [Fact]
    public async Task Startup_drops_the_checkpoint_entry_of_a_stray()
    {
        await StartClusterAsync();
        await StopReplicasAsync();
        var checkpoint = Path.Join(Path.GetDirectoryName(FindLog(_leader)), "replication-offset-checkpoint");
        Assert.Contains("t 0 1", File.ReadAllLines(checkpoint));
        using var client = _observer.Connect();
        var response = client.Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TopicNames = ["t"], TimeoutMs = 30_000 }, 5);
        Assert.Equal(ErrorCode.None, response.Responses[0].ErrorCode);
        await _leader.Start();
        Assert.DoesNotContain("t 0 1", File.ReadAllLines(checkpoint));
    }

    [PeerFact(Need.Kafka, Need.LongRun)]
    public async Task Kafka_controller_removes_a_broker_without_one_log_from_every_ELR()
    {
        var port = Ports.Take();
        var properties = KafkaServerProcess.WriteProperties(_kafkaFolder.Path, port, _port);
        KafkaServerProcess.Run("storage", "format", "--standalone", "--cluster-id", "1P25tydhShOuY3Xde4NhoQ", "--config", properties);
        _kafka = KafkaServerProcess.Start(properties, port);
        _observer = await JoinAsync(4);
        await CreateTopicAsync();
        await StopReplicasAsync();
        Directory.Delete(FindLog(_leader), recursive: true);
        await _leader.Start();
        AwaitPartitions("leader -1, ELR 2", "leader -1, ELR 2");
        await _follower.Start();
        AwaitRecovery();
    }

    [Fact]
    public async Task Last_leader_without_its_segments_replicates_from_its_follower()
    {
        await StartClusterAsync();
        await StopReplicasAsync();
        Array.ForEach(Directory.GetFiles(FindLog(_leader), "0*"), File.Delete);
        await _leader.Start();
        Assert.Contains("lacks committed records", _leader.Log);
        Polling.Until(() => Partitions.First().GetDirectory(3) == DirectoryIds.Lost);
        await _leader.Stop();
        await _leader.Start();
        Assert.Null(_leader.Replicas.Find("t", 0));
        await _leader.Stop();
        await _follower.Start();
        await _leader.Start();
        AwaitRecovery();
    }

    private static string[] ExpectByDirectory(TestNode node, string inFirst, string inSecond) =>
        Directory.Exists(node.At("data/t-0")) ? [inFirst, inSecond] : [inSecond, inFirst];

    private static string FindLog(TestNode node) => Directory.GetDirectories(node.At(""), "t-0", SearchOption.AllDirectories).Single();

    private async Task StartClusterAsync()
    {
        _observer = TestNode.With(["data"], $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_port}");
        _observer.OpensController = true;
        _nodes.Push(_observer);
        await _observer.Start();
        await CreateTopicAsync();
    }

    private async Task CreateTopicAsync()
    {
        (_follower, _leader) = (await JoinAsync(2), await JoinAsync(3));
        using var client = _leader.Connect();
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = "t",
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [new() { BrokerIds = [3, 2] }, new() { PartitionIndex = 1, BrokerIds = [3, 2] }],
            Configs = [new() { Name = "min.insync.replicas", Value = "2" }],
        };
        Assert.Equal(
            ErrorCode.None,
            client.Call<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic] }, 7).Topics[0].ErrorCode
        );
        Polling.Until(() => Partitions.Count(partition => !partition.Directories.Contains(DirectoryIds.Unassigned)) == 2);
        Assert.Equal(ErrorCode.None, client.Produce("t", 0, PartitionServer.Batch("x")).ErrorCode);
        Polling.Until(() => _leader.Replicas.Find("t", 0)!.View.HighWatermark == 1);
    }

    private async Task StopReplicasAsync()
    {
        await _follower.Stop();
        await _leader.Stop();
        AwaitPartitions("leader -1, ELR 2,3", "leader -1, ELR 2,3");
    }

    private void AwaitRecovery() =>
        Polling.Until(() => _leader.Replicas.Find("t", 0)?.View.LogEndOffset == 1 && Partitions.First().Isr.Length == 2);

    private void AwaitPartitions(params string[] expected) =>
        Polling.Until(
            () =>
                Partitions
                    .Select(state => $"leader {state.Leader}, ELR {string.Join(',', state.EligibleLeaderReplicas.Order())}")
                    .SequenceEqual(expected),
            string.Join("; ", expected)
        );

    private async Task<TestNode> JoinAsync(int id)
    {
        var node = TestNode.With(
            ["data", "second"],
            "process.roles=broker",
            $"node.id={id}",
            $"listeners=PLAINTEXT://127.0.0.1:{Ports.Take()}",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{_port}",
            "broker.heartbeat.interval.ms=100"
        );
        _nodes.Push(node);
        await node.Start();
        return node;
    }
}

using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Broker.LogManagement;

/// <summary>Restarts the two stopped replicas of two partitions, after one broker has lost a log.</summary>
public sealed class RemovedDirectoryTests : IAsyncLifetime
{
    private readonly int _port = Ports.Take();
    private TestNode _controller = null!,
        _follower = null!,
        _leader = null!;

    private IEnumerable<PartitionImage> Partitions =>
        _controller.Running.Core.Metadata.Driver.Publisher.Image.Topics.Find("t")?.Partitions ?? [];

    public async ValueTask InitializeAsync()
    {
        _controller = TestNode.With(["data"], $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_port}");
        _controller.OpensController = true;
        await _controller.Start();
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
        await _follower.Stop();
        await _leader.Stop();
        AwaitPartitions("leader -1, ELR 2,3");
    }

    public async ValueTask DisposeAsync()
    {
        await _leader.DisposeAsync();
        await _follower.DisposeAsync();
        await _controller.DisposeAsync();
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Broker_stays_an_eligible_leader_only_with_all_its_directories(bool removesDirectory)
    {
        _follower.SetDirectories(removesDirectory ? ["data"] : ["data", "second"]);
        await _follower.Start();
        AwaitPartitions(removesDirectory ? "leader -1, ELR 3" : "leader 2, ELR 3");
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Last_leader_without_its_log_replicates_from_its_follower(bool keepsEmptyDirectory)
    {
        var path = FindLeaderLog();
        Directory.Delete(path, recursive: true);
        if (keepsEmptyDirectory)
        {
            Directory.CreateDirectory(path);
        }

        await _leader.Start();
        AwaitPartitions("leader -1, ELR 2");
        Assert.Equal(DirectoryIds.Missing, Partitions.First().GetDirectory(3));
        await _follower.Start();
        AwaitRecovery();
    }

    [Fact]
    public async Task Last_leader_without_its_segments_replicates_from_its_follower()
    {
        Array.ForEach(Directory.GetFiles(FindLeaderLog(), "0*"), File.Delete);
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

    private string FindLeaderLog() => Directory.GetDirectories(_leader.At(""), "t-0", SearchOption.AllDirectories).Single();

    private void AwaitRecovery() =>
        Polling.Until(() => _leader.Replicas.Find("t", 0)?.View.LogEndOffset == 1 && Partitions.First().Isr.Length == 2);

    private void AwaitPartitions(string expected) =>
        Polling.Until(
            () =>
                Partitions.All(state => $"leader {state.Leader}, ELR {string.Join(',', state.EligibleLeaderReplicas.Order())}" == expected),
            expected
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
        await node.Start();
        return node;
    }
}

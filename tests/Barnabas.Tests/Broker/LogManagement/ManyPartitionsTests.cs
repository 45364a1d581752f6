using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.LogManagement;

/// <summary>Tests that a node creates, closes and recovers partitions in batches, and what other partitions can do meanwhile.</summary>
public sealed class ManyPartitionsTests : IAsyncLifetime
{
    private readonly TestNode _node = TestNode.With(
        ["data"],
        "barnabas.log.recovery.background=on",
        "replica.high.watermark.checkpoint.interval.ms=20"
    );

    private readonly FaultyDisk _disk = new(new FileDisk()) { CanSyncFileSystem = true };
    private volatile bool _isHanging,
        _isReleased;

    private string Marker => _node.At("data/.kafka_cleanshutdown");

    public async ValueTask InitializeAsync()
    {
        _node.Disk = _disk;
        await _node.Start();
    }

    public async ValueTask DisposeAsync()
    {
        _isReleased = true;
        await _node.DisposeAsync();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Thousand_partitions_share_their_syncs_and_small_logs_are_rebuilt_from_their_batches()
    {
        _node.CreateTopic("t", partitions: 1000);
        var idempotent = PartitionServer.Batch(
            new BatchOptions
            {
                ProducerId = 7,
                ProducerEpoch = 0,
                BaseSequence = 0,
            },
            "small"
        );
        Assert.Equal(0, Produce("t", 0, idempotent));
        Assert.Equal(0, Produce("t", 1, PartitionServer.Batch(new string('x', 20_000))));
        await _node.Stop();
        Assert.InRange(_disk.Calls.Count(call => call.Call.StartsWith("sync", StringComparison.Ordinal)), 1, 300);
        Assert.Equal([".log", ".metadata"], Directory.GetFiles(_node.At("data/t-0")).Select(Path.GetExtension).Order());
        Assert.True(File.Exists(_node.At("data/t-1/00000000000000000000.index")));

        await _node.Start();
        Assert.Equal(0, Produce("t", 0, idempotent));
        Assert.DoesNotContain("rebuilt", _node.Log);
    }

    [Fact]
    public async Task Unchanged_log_is_opened_and_closed_without_a_write()
    {
        _node.CreateTopic("t");
        Produce("t", 0, PartitionServer.Batch("x"));
        await _node.Stop();
        var before = Directory.GetFiles(_node.At("data/t-0")).ToDictionary(path => path, File.GetLastWriteTimeUtc);
        await _node.Start();
        await _node.Stop();
        Assert.Equal(before, Directory.GetFiles(_node.At("data/t-0")).ToDictionary(path => path, File.GetLastWriteTimeUtc));
    }

    [Fact]
    public void Small_topic_is_created_while_a_large_one_waits_for_the_disk()
    {
        Hang("mkdir", "large-");
        using var client = _node.Connect();
        client.SendMessage(QuorumFixture.CreateTopicRequest("large", partitions: 100), 5);
        Polling.Until(() => _isHanging);

        // With this timeout, a response that waited for the large topic would never arrive.
        var small = QuorumFixture.CreateTopicRequest("small");
        small.TimeoutMs = int.MaxValue;
        using var other = _node.Connect();
        Assert.Equal(ErrorCode.None, other.Call<CreateTopicsResponse>(small, 5).Topics[0].ErrorCode);
        Assert.Equal(ErrorCode.None, other.Produce("small", 0, PartitionServer.Batch("x")).ErrorCode);
    }

    [Fact]
    public void Topic_that_is_recreated_during_its_creation_gets_new_directories()
    {
        Hang("mkdir", "t-");
        using var client = _node.Connect();
        client.SendMessage(QuorumFixture.CreateTopicRequest("t", partitions: 100), 5);
        Polling.Until(() => _isHanging);
        var topicId = Recreate("t");
        _isReleased = true;
        Assert.Equal(0, Produce("t", 0, PartitionServer.Batch("x")));
        Polling.Until(() => Directory.GetDirectories(_node.At("data"), "t-*").Length == 1, "the old directories are removed");
        Assert.EndsWith($"{topicId}", File.ReadAllText(_node.At("data/t-0/partition.metadata")));
    }

    [Fact]
    public void Batch_that_finds_the_disk_full_leaves_no_directory_and_is_retried()
    {
        _disk.Before = (call, path) =>
        {
            if (call == "create" && path.EndsWith(Path.Join("t-2", "00000000000000000000.log"), StringComparison.Ordinal) && !_isReleased)
            {
                throw new DiskFullException("ENOSPC", 28);
            }
        };
        using var client = _node.Connect();
        client.SendMessage(QuorumFixture.CreateTopicRequest("t", partitions: 3), 5);
        Polling.Until(() =>
            _node.Log.Contains("cannot create t-0 and 2 more yet", StringComparison.Ordinal)
            && Directory.GetDirectories(_node.At("data"), "t-*").Length == 0
        );
        _isReleased = true;
        Polling.Until(() => File.Exists(_node.At("data/t-2/00000000000000000000.log")));
    }

    [Fact]
    [ConfigKey("barnabas.log.recovery.background")]
    public async Task Partitions_are_served_while_another_is_recovered_and_keeps_its_checkpoint_entries()
    {
        await StartWithHangingRecovery();
        Assert.Equal(0, Produce("fast", 0, PartitionServer.Batch("x")));
        using (var client = _node.Connect())
        {
            Assert.Equal(ErrorCode.NotLeaderOrFollower, client.Produce("slow", 0, PartitionServer.Batch("x")).ErrorCode);
        }

        var checkpoint = _node.At("data/replication-offset-checkpoint");
        Polling.Until(() => File.ReadAllLines(checkpoint).Contains("fast 0 1"));
        Assert.Contains("slow 0 2", File.ReadAllLines(checkpoint));
        _isReleased = true;
        Assert.Equal(2, Produce("slow", 0, PartitionServer.Batch("x")));
        await _node.Stop();
        Assert.True(File.Exists(Marker));
    }

    [Fact]
    public async Task Topic_that_is_recreated_during_its_recovery_starts_empty()
    {
        await StartWithHangingRecovery();
        Recreate("slow");
        _isReleased = true;
        Assert.Equal(0, Produce("slow", 0, PartitionServer.Batch("x")));
    }

    [Fact]
    public async Task Shutdown_is_clean_only_if_every_log_was_recovered()
    {
        _node.CreateTopic("t", partitions: 200);
        await _node.Stop();
        File.Delete(Marker);
        var opened = 0;
        _disk.Before = (call, path) =>
        {
            if (
                call == "create"
                && path.EndsWith(".log", StringComparison.Ordinal)
                && Path.GetFileName(Path.GetDirectoryName(path))!.StartsWith("t-", StringComparison.Ordinal)
            )
            {
                Thread.Sleep(100);
                Interlocked.Increment(ref opened);
            }
        };
        await _node.Start();
        await _node.Stop();
        Assert.Equal(opened == 200, File.Exists(Marker));
    }

    private async Task StartWithHangingRecovery()
    {
        _node.CreateTopic("fast");
        _node.CreateTopic("slow");
        Produce("slow", 0, PartitionServer.Batch("a", "b"));
        await _node.Stop();
        File.Delete(Marker);
        Hang("create", "00000000000000000000.log", directory: "slow-0");
        await _node.Start();
        Polling.Until(() => _isHanging);
    }

    private void Hang(string hanging, string namePrefix, string directory = "data") =>
        _disk.Before = (call, path) =>
        {
            if (
                call == hanging
                && Path.GetFileName(path).StartsWith(namePrefix, StringComparison.Ordinal)
                && Path.GetFileName(Path.GetDirectoryName(path)) == directory
            )
            {
                _isHanging = true;
                SpinWait.SpinUntil(() => _isReleased);
            }
        };

    // Does not wait for the new partition.
    private Uuid Recreate(string topic)
    {
        using var client = _node.Connect();
        var deletion = new DeleteTopicsRequest { TimeoutMs = 30_000, TopicNames = [topic] };
        Assert.Equal(ErrorCode.None, client.Call<DeleteTopicsResponse>(deletion, 5).Responses[0].ErrorCode);
        var creation = QuorumFixture.CreateTopicRequest(topic);
        creation.TimeoutMs = 1_000;
        client.Call<CreateTopicsResponse>(creation, 7);
        return Polling.Retry(
            () =>
                client
                    .Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = topic }], AllowAutoTopicCreation = false }, 12)
                    .Topics[0]
                    .TopicId,
            topicId => topicId == Uuid.Zero
        );
    }

    // Returns the batch's offset, once the partition is served.
    private long Produce(string topic, int partition, byte[] batch)
    {
        using var client = _node.Connect();
        var response = Polling.Retry(() => client.Produce(topic, partition, batch), r => r.ErrorCode == ErrorCode.NotLeaderOrFollower);
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response.BaseOffset;
    }
}

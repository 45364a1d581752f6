using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

/// <summary>Tests which requests wait while some of a node's disk calls hang. The test controls the clock.</summary>
public sealed class HangingDiskTests : IAsyncLifetime
{
    private const int TimeoutMs = 4_000;
    private static readonly string[] Directories = ["a", "b", "c", "d"];
    private readonly TestNode _node = TestNode.With(
        Directories,
        "log.segment.delete.delay.ms=0",
        "log.message.timestamp.type=LogAppendTime"
    );
    private readonly FaultyDisk _disk = new(new FileDisk()) { CanSyncFileSystem = true };
    private readonly ManualTime _time = new();
    private int _hanging; // The number of calls that have reached the hang.
    private volatile int _released; // This many of those calls are released.

    public async ValueTask InitializeAsync()
    {
        (_node.Disk, _node.Time) = (_disk, _time);
        await _node.Start();
    }

    public async ValueTask DisposeAsync()
    {
        _released = int.MaxValue;
        await _node.DisposeAsync();
    }

    [Theory, InlineData(ApiKey.CreateTopics), InlineData(ApiKey.CreatePartitions)]
    public void Partition_creation_responds_before_the_timeout_while_the_disk_hangs(ApiKey api)
    {
        _node.CreateTopic("t");
        Hang((call, _) => call == "mkdir");
        using var client = _node.Connect();
        var creation = QuorumFixture.CreateTopicRequest("u");
        creation.TimeoutMs = TimeoutMs;
        client.SendMessage(
            api == ApiKey.CreateTopics
                ? creation
                : new CreatePartitionsRequest
                {
                    TimeoutMs = TimeoutMs,
                    Topics =
                    [
                        new()
                        {
                            Name = "t",
                            Count = 2,
                            Assignments = null,
                        },
                    ],
                },
            3
        );
        Polling.Until(() => _hanging == 1);
        AdvanceTime((TimeoutMs / 2) - 100);
        Assert.Equal(0, client.Socket.Available);

        AdvanceTime(200);
        Assert.Equal(
            ErrorCode.None,
            api == ApiKey.CreateTopics
                ? client.ReceiveMessage<CreateTopicsResponse>(3).Topics[0].ErrorCode
                : client.ReceiveMessage<CreatePartitionsResponse>(3).Results[0].ErrorCode
        );

        // Until the partition exists on disk, the error is one that every client retries.
        var (topic, partition) = api == ApiKey.CreateTopics ? ("u", 0) : ("t", 1);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Produce(topic, partition));
        _released = int.MaxValue;
        Polling.Until(() => Produce(topic, partition) == ErrorCode.None);
    }

    [Fact]
    public void Config_change_does_not_wait_for_a_partition_creation()
    {
        _node.CreateTopic("t");
        Hang((call, _) => call == "mkdir");
        using var client = _node.Connect();
        client.SendMessage(QuorumFixture.CreateTopicRequest("new", partitions: 12), 5);
        Polling.Until(() => _hanging == 1);
        _node.Set(2, "t", "max.message.bytes", "1");
        Polling.Until(() => Produce("t", 0) == ErrorCode.MessageTooLarge);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Config_change_waits_for_one_batch_of_deletions_not_for_all()
    {
        const int BatchSize = 250;
        _node.CreateTopic("t");
        _node.CreateTopic("old", partitions: (2 * BatchSize) + 1);
        Hang((call, path) => call == "rename" && Path.GetFileName(path).StartsWith("old-", StringComparison.Ordinal));
        using var client = _node.Connect();
        client.SendMessage(new DeleteTopicsRequest { TimeoutMs = TimeoutMs, TopicNames = ["old"] }, 5);
        Polling.Until(() => _hanging == 1);
        _node.Set(2, "t", "max.message.bytes", "1", waitsForReplicas: false);
        _released = 2 * BatchSize;
        Polling.Until(() => Produce("t", 0) == ErrorCode.MessageTooLarge);
    }

    [Fact]
    public void Metadata_changes_apply_while_a_deleted_topics_files_are_being_removed()
    {
        DeleteAndHang(partitions: 2);
        _node.CreateTopic("t");
        Assert.Equal(ErrorCode.None, Produce("t", 0));
        _released = int.MaxValue;
        Polling.Until(() => CountPendingDeletions() == 0);
    }

    [Fact]
    public async Task Shutdown_waits_for_the_removal_in_progress()
    {
        DeleteAndHang(partitions: 3);
        var stop = _node.Stop();
        await Task.WhenAny(stop, Task.Delay(500));
        Assert.All(Directories, name => Assert.False(File.Exists(_node.At($"{name}/.kafka_cleanshutdown"))));
        _released = int.MaxValue;
        await stop;
        Assert.InRange(CountPendingDeletions(), 0, 2);
        await _node.Start();
        await Polling.Until(() => CountPendingDeletions() == 0, () => _time.Advance(TimeSpan.FromMilliseconds(1)));
    }

    [Fact]
    public void Metadata_changes_apply_while_every_directory_waits_for_a_flush()
    {
        _node.CreateTopic("t", Directories.Length, "barnabas.flush.on.ack=true");
        Hang((call, path) => call == "sync" && Path.GetFileName(Path.GetDirectoryName(path))!.StartsWith("t-", StringComparison.Ordinal));
        using var client = _node.Connect();
        var tooLargeForJournal = PartitionServer.Batch(new string('x', 70_000));
        client.SendMessage(
            PartitionServer.Produce(-1, [.. Enumerable.Range(0, Directories.Length).Select(i => (i, tooLargeForJournal))]),
            9
        );
        Polling.Until(() => _hanging == Directories.Length);
        _node.CreateTopic("u", 1, "barnabas.flush.on.ack=false");
        Assert.Equal(ErrorCode.None, Produce("u", 0));
    }

    private void Hang(Func<string, string, bool> predicate) =>
        _disk.Before = (call, path) =>
        {
            if (predicate(call, path))
            {
                var number = Interlocked.Increment(ref _hanging);
                SpinWait.SpinUntil(() => number <= _released);
            }
        };

    /// <summary>Advances the clock and lets the metadata loop observe it.</summary>
    private void AdvanceTime(int ms)
    {
        using var client = _node.Connect();
        client.Quorum();
        client.Quorum();
        _time.Advance(TimeSpan.FromMilliseconds(ms));
        client.Quorum();
    }

    private void DeleteAndHang(int partitions)
    {
        _node.CreateTopic("t", partitions);
        Hang((call, path) => call == "delete" && path.EndsWith("-delete", StringComparison.Ordinal));
        using var client = _node.Connect();
        Assert.Equal(
            ErrorCode.None,
            client
                .Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TimeoutMs = TimeoutMs, TopicNames = ["t"] }, 5)
                .Responses[0]
                .ErrorCode
        );
        Polling.Until(() =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(1));
            return _hanging == 1 && CountPendingDeletions() == partitions;
        });
    }

    private int CountPendingDeletions() => Directories.Sum(name => Directory.GetDirectories(_node.At(name), "*-delete").Length);

    private ErrorCode Produce(string topic, int partition)
    {
        using var client = _node.Connect();
        return client.Produce(topic, partition, PartitionServer.Batch("x")).ErrorCode;
    }
}

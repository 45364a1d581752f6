using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

/// <summary>Tests partitions whose files the broker's user cannot access, or whose directories come from a container image.</summary>
public sealed class InaccessiblePartitionTests : IAsyncLifetime
{
    private readonly TestNode _node = TestNode.With(["a"]);

    public async ValueTask InitializeAsync()
    {
        await _node.Start();
        _node.CreateTopic("t", 2);
        Assert.All((int[])[0, 1], p => Assert.Equal((ErrorCode.None, 0L), Produce(p)));
        await _node.Stop();
    }

    public async ValueTask DisposeAsync() => await _node.DisposeAsync();

    [Theory, InlineData("list"), InlineData("create")]
    public async Task Inaccessible_partition_is_offline_and_recovers_intact(string call)
    {
        var closed = _node.At("a/t-0");
        var before = FolderFingerprint.Compute(closed);
        var disk = DenyAccess(closed, call);
        await _node.Start();
        Assert.Contains($"t-0 is offline: {closed} is not accessible", _node.Log);
        Polling.Until(() => Leader(0) == -1);
        Assert.Equal((ErrorCode.None, 1L), Produce(1));
        await _node.Stop();
        Assert.Equal(before, FolderFingerprint.Compute(closed));

        disk.Before = null;
        await _node.Start();
        Polling.Until(() => Leader(0) == 1);
        Assert.Equal((ErrorCode.None, 1L), Produce(0));
    }

    [Theory, InlineData("list", true), InlineData("create", true), InlineData("list", false), InlineData("create", false)]
    public async Task Inaccessible_partition_keeps_its_checkpoints_and_its_need_for_recovery(string call, bool wasClean)
    {
        var (marker, starts) = (_node.At("a/.kafka_cleanshutdown"), _node.At("a/log-start-offset-checkpoint"));
        await File.WriteAllTextAsync(starts, "0\n1\nt 0 1\n");
        if (!wasClean)
        {
            File.Delete(marker);
        }

        DenyAccess(_node.At("a/t-0"), call);
        await _node.Start();
        Polling.Until(() => Leader(0) == -1);
        await _node.Stop();
        Assert.Contains("t 0 1", await File.ReadAllLinesAsync(starts));
        Assert.Contains("t 0 1", await File.ReadAllLinesAsync(_node.At("a/recovery-point-offset-checkpoint")));
        Assert.Equal(wasClean, File.Exists(marker));
    }

    [Fact]
    public async Task Inaccessible_partition_that_is_moved_away_restarts_empty()
    {
        var disk = DenyAccess(_node.At("a/t-0"), "list");
        await _node.Start();
        Polling.Until(() => Leader(0) == -1);
        await _node.Stop();
        disk.Before = null;
        Directory.Move(_node.At("a/t-0"), _node.At("elsewhere"));
        await _node.Start();
        Polling.Until(() => Leader(0) == 1);
        Assert.Equal((ErrorCode.None, 0L), Produce(0));
    }

    [PeerFact(Need.Overlay)]
    public async Task Data_from_an_image_layer_is_served_and_can_be_deleted()
    {
        using var layer = new OverlayFolder(_node.At("a"), _node.At("layer"));
        await _node.Start();
        Assert.Equal((ErrorCode.None, 1L), Produce(0));
        using (var file = new FileDisk().Open(_node.At("a/t-0/00000000000000000000.log"), FileOpen.Read))
        {
            // The file must count as cached after a read, although this file system reports no cached pages.
            Assert.True(file.Read(new byte[10], 0) > 0 && file.IsResident(0, 10));
        }

        using (var client = _node.Connect())
        {
            var deleted = client.Call<DeleteTopicsResponse>(
                new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { Name = "t" }] },
                6
            );
            Assert.Equal(ErrorCode.None, deleted.Responses[0].ErrorCode);
        }

        Polling.Until(() => !Directory.Exists(_node.At("a/t-0")) && !Directory.Exists(_node.At("a/t-1")));
        _node.CreateTopic("t", 2);
        Assert.Equal((ErrorCode.None, 0L), Produce(0));
        Assert.False(_node.Failed.IsCompleted);
        await _node.Stop();
    }

    private FaultyDisk DenyAccess(string folder, string call)
    {
        var disk = new FaultyDisk(new FileDisk())
        {
            Before = (operation, path) =>
            {
                if (operation == call && path.StartsWith(folder, StringComparison.Ordinal))
                {
                    throw new DiskAccessException($"{call} {path}: the test refuses it");
                }
            },
        };
        _node.Disk = disk;
        return disk;
    }

    private (ErrorCode Error, long Offset) Produce(int partition)
    {
        // A partition that was offline becomes the leader shortly after the metadata says so.
        using var client = _node.Connect();
        var response = Polling.Retry(
            () => client.Produce("t", partition, LogFixture.Batch(1, new BatchOptions())),
            response => response.ErrorCode == ErrorCode.NotLeaderOrFollower
        );
        return (response.ErrorCode, response.BaseOffset);
    }

    private int Leader(int partition)
    {
        using var client = _node.Connect();
        var topic = client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "t" }] }, 12).Topics[0];
        return topic.Partitions.Find(p => p.PartitionIndex == partition)!.LeaderId;
    }
}

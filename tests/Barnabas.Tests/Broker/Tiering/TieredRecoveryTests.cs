using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Mirroring;
using Barnabas.Tests.Embedded.Schedules;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests restarts, directory moves, and lost or invalid state.</summary>
[Trait("Category", "Slow")]
public sealed class TieredRecoveryTests : TieredNodes
{
    [Theory]
    [InlineData("on"), InlineData("off")]
    public async Task Killed_node_keeps_its_history_and_its_producers(string journal)
    {
        await using var site = await MirrorSite.StartAsync(
            $"{BrokerSettings} barnabas.log.journal={journal} barnabas.log.journal.checkpoint.ms=200"
        );
        await site.CreateTopicAsync($"{TieredPartition.Tiered} local.retention.bytes=0");
        var partition = new TieredPartition(() => site.Nodes.GetPort(1));
        partition.Write("a", options: Idempotent);
        partition.Write("bcdefg");
        Polling.Until(() => partition.LocalStart == 6);
        partition.Write("hijk");
        await site.KillAsync();
        await site.RestartAsync();
        Polling.Until(() => partition.LocalStart == 10);
        Assert.Equal((0, "abcdefghijk"), (partition.Write("a", options: Idempotent), partition.Read()));
    }

    [Theory]
    [InlineData("local.retention.bytes=0", 4), InlineData("local.retention.ms=1", 5)]
    public async Task Directory_move_keeps_the_history_and_the_producers_without_a_download(string retention, long localStart)
    {
        Node.SetDirectories("a", "b");
        await StartAsync(retention);
        Partition.Write("a", options: Idempotent);
        Partition.Write("bcde");
        Polling.Until(() => Partition.LocalStart == localStart);
        var target = Node.At(Directory.Exists(Node.At("a/t-0")) ? "b" : "a");
        await Admin.Replicas.MoveToLogDirAsync(1, target, [new("t", 0)]);
        Polling.Until(() => Directory.Exists($"{target}/t-0"));
        Assert.Equal((0, "abcde"), (Store.Count("Read", ".log"), Partition.Read()));
        await RestartAsync();
        Assert.Equal((0, "abcde"), (Partition.Write("a", options: Idempotent), Partition.Read()));
    }

    [Fact]
    public async Task Lost_epoch_file_keeps_the_replica_offline_until_it_is_restored()
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        var path = Node.At("data/t-0/leader-epoch-checkpoint");
        File.Move(path, Node.At("saved"));
        await Node.Start();
        AwaitFailure("cannot be rebuilt");
        AwaitRounds();
        await Node.Stop();
        File.Move(Node.At("saved"), path);
        await Node.Start();
        Assert.Equal("abcdefg", Partition.Read());
    }

    [Fact]
    public async Task Lost_metadata_that_cannot_be_rebuilt_fails_reads_and_deletes_nothing()
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        Store.Fail("List", "/0/");
        Directory.Delete(Node.At($"data/{MetadataTopic}-0"), recursive: true);
        await Node.Start();
        await SetAsync("retention.bytes=1");
        AwaitFailure("offsets 0 to 5");
        Partition.AssertUnreadable(0);
        Assert.Equal((0, 9), (Partition.Start, ListObjects().Length));
        Partition.DeleteBefore(6);
        Polling.Until(() => !Diagnose().Contains("offsets 0 to 5"));
    }

    [Fact]
    public async Task Invalid_metadata_records_are_reported_and_skipped()
    {
        var id = await StartWithHistoryAsync();
        var invalid = new RemoteSegment(new("../t", id, 0), id, 0, 2, [new(0, 0)]) { SizeBytes = 1, MaxTimestampMs = 0 };
        Metadata.Write("x");
        Metadata.Produce(RemoteSegmentCodec.CreateBatch([invalid], 1, TieredPartition.NowMs));
        AwaitFailure("has an invalid topic");
        Partition.Write("hi");
        Polling.Until(() => Partition.LocalStart == 8);
        Assert.Equal("abcdefghi", Partition.Read());
    }

    [Fact]
    public async Task Metadata_snapshot_replaces_the_replay_unless_it_is_corrupt()
    {
        await StartWithHistoryAsync();
        var path = Node.At("data/.tiered-storage/metadata-0.snapshot");

        // Each replay reports this invalid record.
        Metadata.Write("x");
        Metadata.Produce(TextRecord.Encode(Enumerable.Repeat(new TextRecord(null, null), 1000), TieredPartition.NowMs, new BatchOptions()));
        Polling.Until(() => File.Exists(path));
        await RestartAsync();
        Assert.Equal("abcdefg", Partition.Read());
        Assert.DoesNotContain("was skipped", Diagnose());
        await Node.Stop();
        File.WriteAllBytes(path, File.ReadAllBytes(path)[..^1]);
        await Node.Start();
        Assert.Equal("abcdefg", Partition.Read());
        Assert.Contains("was skipped", Diagnose());
    }

    [Fact]
    public async Task Metadata_topic_cannot_be_deleted_trimmed_or_grown()
    {
        await StartWithHistoryAsync();
        await Assert.ThrowsAsync<AdminException>(() => Admin.Topics.DeleteAsync(MetadataTopic));
        await Assert.ThrowsAsync<AdminException>(() => Admin.Topics.SetPartitionCountAsync(MetadataTopic, 2));
        Assert.Equal(ErrorCode.PolicyViolation, Metadata.DeleteBefore(2));
    }

    [Theory]
    [InlineData("retention.ms=1"), InlineData("cleanup.policy=compact min.cleanable.dirty.ratio=0")]
    public async Task Settings_of_the_metadata_topic_cannot_remove_its_records(string settings)
    {
        await StartWithHistoryAsync("log.cleaner.backoff.ms=20");
        await SetAsync("segment.ms=1", MetadataTopic);
        Partition.Write("hi");
        Polling.Until(() => Partition.LocalStart == 8);

        // The broker may reject the settings or ignore them.
        await Xunit.Record.ExceptionAsync(() => SetAsync(settings, MetadataTopic));
        AwaitRounds();
        await RestartAsync();
        Assert.Equal((8, "abcdefghi"), (Partition.UploadedEnd, Partition.Read()));
        Partition.Write("jk");
        Polling.Until(() => Partition.LocalStart == 10);
    }

    [Fact]
    public async Task Replica_that_has_lost_its_directory_does_not_mistake_old_copies_for_new_records()
    {
        await StartWithHistoryAsync(NoLeaderRecovery);
        await Node.Stop();
        Directory.Delete(Node.At("data/t-0"), recursive: true);
        await Node.Start();
        var last = Partition.Write("VWXYZ");
        Polling.Until(() => Partition.LocalStart == last);
        Assert.Equal("VWXYZ", Partition.Read(last - 4));
    }

    [Fact]
    public async Task Restored_backup_continues_with_a_newer_store()
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        LiveFolder.Copy(Node.Data, Node.At("backup"));
        await Node.Start();
        Partition.Write("hijk");
        Polling.Until(() => Partition.LocalStart == 10);
        await Node.Stop();
        Directory.Delete(Node.Data, recursive: true);
        Directory.Move(Node.At("backup"), Node.Data);
        await Node.Start();
        Transfer(Node);
        Partition.Write("WXYZ");
        Polling.Until(() => Partition.LocalStart == 10);
        Assert.Equal("abcdefgWXYZ", Partition.Read());
    }

    [Fact]
    public async Task Lost_producer_snapshots_are_rebuilt_before_segments_are_deleted()
    {
        await StartAsync("remote.log.copy.disable=true");
        Partition.Write("a", options: Idempotent);
        Partition.Write("bcde");
        await Node.Stop();
        Array.ForEach(Directory.GetFiles(Node.At("data/t-0"), "*.snapshot"), File.Delete);
        await Node.Start();
        await SetAsync("remote.log.copy.disable=false local.retention.bytes=0");
        Polling.Until(() => Partition.LocalStart == 4);
        await Node.Stop();
        File.Delete(Node.At($"data/t-0/{5:D20}.snapshot"));
        await Node.Start();
        Assert.Equal((0, "abcde"), (Partition.Write("a", options: Idempotent), Partition.Read()));
    }

    [Fact]
    public async Task Corrupt_local_segment_is_not_uploaded()
    {
        await StartAsync("remote.log.copy.disable=true");
        Partition.Write("abcde");
        await Node.Stop();
        var path = Node.At($"data/t-0/{2:D20}.log");
        File.WriteAllBytes(path, [.. File.ReadAllBytes(path)[..^1], 1]);
        await Node.Start();
        await SetAsync("remote.log.copy.disable=false");
        AwaitFailure("has a corrupt batch");
        Assert.Equal((2, 5), (Partition.UploadedEnd, Partition.Write("f")));
    }

    private TieredPartition Metadata => GetPartition(MetadataTopic);
}

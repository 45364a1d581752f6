using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Client;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Handlers.Transactions;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Broker.Tiering.Restoring;
using Barnabas.Tests.Embedded.Schedules;

namespace Barnabas.Tests.Broker.Tiering.Recovery;

/// <summary>Tests leaders that have lost records, and metadata that has lost segments.</summary>
[Trait("Category", "Slow")]
public sealed class LeaderRecoveryTests : RestoredNodes
{
    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Leader_on_a_new_disk_continues_with_the_uploaded_records_epochs_and_producers(bool losesMetadata)
    {
        await StartAsync(broker: OneMetadataReplica);
        Partition.Write("abc");
        Polling.Until(() => Partition.LocalStart == 2);
        var second = await JoinAsync();
        var moved = new TieredPartition(() => second.Port);
        await ReassignAsync(2);
        await (losesMetadata ? MoveMetadataAsync(second) : Task.CompletedTask);
        moved.Write("d", options: Idempotent);
        moved.Write("efg");
        Polling.Until(() => moved.LocalStart == 6);
        moved.DeleteBefore(1);
        await AwaitCatalogAsync(catalog => catalog.StartOffset == 1);

        await ReplaceDiskAsync(second);
        Assert.Equal((6, 3), (moved.Write("X"), moved.Write("d", options: Idempotent)));
        moved.Write("YZ");
        Polling.Until(() => moved.LocalStart == 8);
        Assert.Equal(("bcdefXYZ", 0), (moved.Read(), moved.ListOffset(SpecialOffsets.Earliest).LeaderEpoch));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Leader_on_a_new_disk_waits_until_its_store_is_mounted(bool hasOldClaim)
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var second = await JoinAsync();
        await ReassignAsync(2);
        var mountPoint = Directory.CreateDirectory($"{Root}-unmounted").FullName;
        if (hasOldClaim)
        {
            LiveFolder.Copy(Path.Join(Root, "barnabas/clusters"), Path.Join(mountPoint, "barnabas/clusters"));
        }

        Configure(second, $"rsm.config.storage.root={mountPoint}");
        await ReplaceDiskAsync(second);
        AwaitFailure("recovering the leader of t-0");
        Assert.Equal(hasOldClaim, Directory.Exists(Path.Join(mountPoint, "barnabas")));

        await second.Stop();
        Configure(second, $"rsm.config.storage.root={Root}");
        await second.Start();
        var moved = new TieredPartition(() => second.Port);
        Assert.Equal((6, "abcdefX"), (moved.Write("X"), moved.Read()));
    }

    [Fact]
    public async Task Outdated_follower_continues_after_the_uploads_of_the_lost_leader()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var (second, third) = (await JoinAsync(), await JoinAsync());
        TieredPartition former = new(() => second.Port),
            elected = new(() => third.Port);
        await ReassignAsync(2, 3);
        await third.Stop();
        former.Write("hijk");
        Polling.Until(() => former.LocalStart == 10);
        await second.Stop();
        await third.Start();
        await Admin.Replicas.ElectUncleanLeadersAsync([new("t", 0)]);
        Assert.Equal(10, elected.Write("X"));
        Polling.Until(() => !third.Replicas.Find("t", 0)!.State.IsUncleanlyElected);

        // The next election is clean, so it needs no store.
        var store = new FaultyStore();
        second.WrapStore = store.Wrap;
        await second.Start();
        AwaitIsr(2, 3);
        store.Stall();
        await third.Stop();
        former.Write("Y");
        store.Heal();
        Assert.Equal("abcdefghijXY", former.Read());
    }

    [ConfigKey("barnabas.tier.leader.recovery.enable")]
    [Theory]
    [InlineData(true, 6), InlineData(false, 0)]
    public async Task Emptied_leader_serves_nothing_until_the_store_returns_or_the_operator_gives_up(bool returns, long offset)
    {
        await StartWithHistoryAsync();
        Store.Fail();
        await LoseAsync("t", MetadataTopic);
        AwaitFailure("recovering the leader of t-0");
        await RestartAsync();
        AwaitFailure("recovering the leader of t-0");
        Assert.All(
            [
                Partition.Fetch(3).ErrorCode,
                Partition.ListOffset(SpecialOffsets.Latest).ErrorCode,
                Partition.TryProduce(PartitionServer.Batch("x")).ErrorCode,
            ],
            error => Assert.Equal(ErrorCode.NotLeaderOrFollower, error)
        );

        if (returns)
        {
            Store.Heal();
        }
        else
        {
            Assert.Equal(0, Run($"config set broker all {NoLeaderRecovery}").Code);
        }

        Assert.Equal(offset, Partition.Write("X"));
    }

    [Fact]
    public async Task Removed_folders_of_a_partition_and_its_metadata_lose_no_uploaded_record()
    {
        await StartWithHistoryAsync();
        await LoseAsync("t", MetadataTopic);
        Assert.Equal((6, "abcdefX"), (Partition.Write("X"), Partition.Read()));
    }

    [Fact]
    public async Task Leader_with_a_missing_segment_does_not_upload_its_gap()
    {
        await StartAsync("remote.log.copy.disable=true", OneMetadataReplica);
        var second = await JoinAsync();
        await ReassignAsync(1, 2);
        Partition.Write("abcdefg");
        await second.Stop();
        await Node.Stop();
        File.Delete(Node.At($"data/t-0/{2:D20}.log"));
        await Node.Start();
        await SetAsync("remote.log.copy.disable=false");
        AwaitRounds();
        AwaitRounds();
        Assert.Empty(ListObjects());
    }

    [Theory]
    [InlineData(false, "defg"), InlineData(true, "abcdefg")]
    public async Task Outdated_follower_applies_the_deletions_in_the_catalog_of_its_own_cluster(bool isForeign, string expected)
    {
        var id = await StartWithHistoryAsync(OneMetadataReplica);
        var (second, third) = (await JoinAsync(), await JoinAsync());
        await ReassignAsync(2, 3);
        await AwaitCatalogAsync(catalog => catalog.Epochs[^1].Epoch > 0);
        await third.Stop();
        await second.Stop();
        var stored = OpenBackups().ReadCatalog(id, 0)!;
        OpenBackups().Write(new RemotePartition("t", id, 0), stored with { StartOffset = 3, IsForeign = isForeign });
        await third.Start();
        await Admin.Replicas.ElectUncleanLeadersAsync([new("t", 0)]);
        Assert.Equal(expected, new TieredPartition(() => third.Port).Read());
    }

    [Fact]
    public async Task Damaged_last_segment_is_given_up_only_after_its_manifest_is_removed()
    {
        await StartWithHistoryAsync();
        File.Delete(ListObjects(".indexes")[^1]);
        await LoseAsync("t");
        AwaitFailure("recovering the leader of t-0");
        File.Delete(ListObjects(".rsm-manifest")[^1]);
        Assert.Equal((4, "abcdX"), (Partition.Write("X"), Partition.Read()));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Outdated_follower_waits_for_the_store_although_the_metadata_lists_nothing_newer(bool givesUp)
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var (second, third) = (await JoinAsync(), await JoinAsync());
        await ReassignAsync(2, 3);
        await third.Stop();
        var former = new TieredPartition(() => second.Port);
        former.Write("hijk");
        Polling.Until(() => former.LocalStart == 10);
        await second.Stop();
        await LoseAsync(MetadataTopic);
        var store = new FaultyStore();
        third.WrapStore = store.Wrap;
        store.Fail();
        await third.Start();
        await Admin.Replicas.ElectUncleanLeadersAsync([new("t", 0)]);
        AwaitFailure("recovering the leader of t-0");
        await third.Stop();
        await third.Start();
        AwaitFailure("recovering the leader of t-0");
        if (givesUp)
        {
            Assert.Equal(0, Run($"config set broker all {NoLeaderRecovery}").Code);
        }
        else
        {
            store.Heal();
        }

        Assert.Equal(givesUp ? 7 : 10, new TieredPartition(() => third.Port).Write("X"));
        Polling.Until(() => !third.Replicas.Find("t", 0)!.State.IsUncleanlyElected);
    }

    [Fact]
    public async Task Transaction_whose_marker_is_lost_is_aborted()
    {
        await StartAsync();
        using (var client = Node.Connect())
        {
            var producer = client.Begin("x");
            client.ProduceTransactional("x", producer.ProducerId, producer.ProducerEpoch, 0);
            Partition.Write("abcdefg");
            client.End("x", producer.ProducerId, producer.ProducerEpoch, commit: false);
            client.AwaitMarkers("x");
        }

        Polling.Until(() => Partition.LocalStart == 7);
        await LoseAsync("t");
        Assert.Equal(8, Partition.Write("X"));
        var fetched = Partition.Fetch(0, isReadCommitted: true);
        Assert.Equal((9, 0), (fetched.LastStableOffset, Assert.Single(fetched.AbortedTransactions!).FirstOffset));
        Assert.Contains("transaction at offset 0, and aborts", Node.Log);
    }

    [Fact]
    public async Task Discarded_history_returns_neither_with_the_metadata_nor_with_a_recovery()
    {
        await StartWithHistoryAsync(NoLeaderRecovery);
        await LoseAsync("t");
        await AwaitCatalogAsync(catalog => catalog.Epochs[0].Epoch > 0);
        Configure(Node, "barnabas.tier.leader.recovery.enable");
        await RestartAsync();
        Assert.Equal(2, Partition.Write("XYZ"));
        Polling.Until(() => Partition.LocalStart == 2);
        Assert.Contains("has discarded", Run("tier status").Errors);

        await LoseAsync(MetadataTopic);
        Assert.Equal("XYZ", Partition.Read());
        await LoseAsync("t");
        Assert.Equal("XY", Partition.Read());
    }

    [Fact]
    public async Task Deletion_of_many_segments_is_recorded_although_their_batch_exceeds_the_size_limit()
    {
        await StartWithHistoryAsync();
        Node.Set(2, MetadataTopic, "max.message.bytes", "150");
        Partition.DeleteBefore(6);
        Polling.Until(() => ListObjects().Length == 0);
    }

    [Fact]
    public async Task Running_leader_rebuilds_lost_metadata_for_its_follower_without_deleted_records()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var second = await JoinAsync();
        await ReassignAsync(1, 2);
        await MoveMetadataAsync(second);
        Assert.Contains("has fewer replicas than t-0", Run("doctor").Output);
        Store.DeniedDeletions = "/0/";
        Partition.DeleteBefore(3);

        await ReplaceDiskAsync(second);
        AwaitIsr(1, 2);
        await ReassignAsync(2);
        Assert.Equal("defg", new TieredPartition(() => second.Port).Read());
        Polling.Until(() => ListObjects().Length == 6);
    }

    [Fact]
    public async Task Snapshot_is_not_continued_in_a_metadata_log_that_has_grown_again()
    {
        await StartWithHistoryAsync();
        var filler = TextRecord.Encode(Enumerable.Repeat(new TextRecord(null, null), 1000), TieredPartition.NowMs, new BatchOptions());
        var path = Node.At("data/.tiered-storage/metadata-0.snapshot");
        GetPartition(MetadataTopic).Produce(filler);
        Polling.Until(() => File.Exists(path));
        var snapshot = File.ReadAllBytes(path);

        await LoseAsync(MetadataTopic);
        Partition.Write("hi");
        Polling.Until(() => Partition.LocalStart == 8);
        GetPartition(MetadataTopic).Produce(filler);
        await Node.Stop();
        File.WriteAllBytes(path, snapshot);
        Store.DeniedListings = "/0/";
        await Node.Start();
        Assert.Equal("abcdefghi", Partition.Read());
    }

    [Fact]
    public async Task Open_transaction_is_aborted_although_a_full_disk_interrupts_the_recovery()
    {
        var disk = new FaultyDisk(new FileDisk());
        Node.Disk = disk;
        await StartAsync();
        using (var client = Node.Connect())
        {
            var producer = client.Begin("x");
            client.ProduceTransactional("x", producer.ProducerId, producer.ProducerEpoch, 0);
            Partition.Write("abcdefg");
            client.End("x", producer.ProducerId, producer.ProducerEpoch, commit: false);
            client.AwaitMarkers("x");
        }

        Polling.Until(() => Partition.LocalStart == 7);
        await Node.Stop();
        Directory.Delete(Node.At("data/t-0"), recursive: true);
        var writes = 0;
        disk.Before = (call, path) =>
        {
            var isSnapshot =
                path.StartsWith(Node.At("data/t-0"), StringComparison.Ordinal) && path.Contains(".snapshot", StringComparison.Ordinal);
            if (call == "write" && isSnapshot && Interlocked.Increment(ref writes) == 1)
            {
                throw new DiskFullException($"write {path}: ENOSPC", 28);
            }
        };
        await Node.Start();
        Polling.Until(() => Partition.TryProduce(PartitionServer.Batch("x")).ErrorCode == ErrorCode.None);
        var view = Node.Replicas.Find("t", 0)!.View;
        Assert.NotEqual(0, writes);
        Assert.Equal(view.HighWatermark, view.LastStableOffset);
    }

    private async Task LoseAsync(params string[] topics)
    {
        await Node.Stop();
        Array.ForEach(topics, topic => Directory.Delete(Node.At($"data/{topic}-0"), recursive: true));
        await Node.Start();
    }

    private async Task ReplaceDiskAsync(TestNode node)
    {
        await node.Stop();
        Directory.Delete(node.Data, recursive: true);
        await node.Start();
        Polling.Until(() => Run("cluster elect --unclean --execute").Code == 0);
    }
}

using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Broker.Tiering.Restoring;

/// <summary>Tests which segments a restore selects when the store has several histories of a partition.</summary>
[Trait("Category", "Slow")]
public sealed class RestoredHistoryTests : RestoredNodes
{
    [Fact]
    public async Task Records_that_an_unclean_election_has_discarded_do_not_return()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var second = await JoinAsync();
        var third = await JoinAsync(NoLeaderRecovery);
        await ReassignAsync(2, 3);
        await third.Stop();
        var former = new TieredPartition(() => second.Port);
        former.Write("hijk");
        Polling.Until(() => former.LocalStart == 10);
        var epoch = former.ListOffset(SpecialOffsets.Latest).LeaderEpoch;
        await second.Stop();
        await third.Start();
        await Admin.Replicas.ElectUncleanLeadersAsync([new("t", 0)]);
        new TieredPartition(() => third.Port).Write("x");
        await AwaitCatalogAsync(catalog => catalog.Epochs[^1].Epoch > epoch);
        await third.Stop();
        await LoseDisksAsync();

        Assert.Contains("another history of t-0, with 2 segments", await RestoreAsync("--history", "latest"));
        Partition.Write("yz!");
        Polling.Until(() => Partition.LocalStart == 9);
        Assert.Equal("abcdefgyz!", Partition.Read());
    }

    [Fact]
    public async Task Segments_of_an_undone_restore_are_not_restored()
    {
        await StartWithHistoryAsync();
        AwaitBackup();
        var claims = Path.Join(Root, "barnabas/clusters");
        var claim = Directory.GetFiles(claims).Single();
        var other = CreateNode();
        Assert.Equal(0, RunOffline(other, "restore", "--execute", "--force").Code);
        await other.Start();
        var abandoned = new TieredPartition(() => other.Port);
        abandoned.Write("tuvwxyz");
        Polling.Until(() => abandoned.UploadedEnd == 12);
        await other.Stop();
        File.Move(Directory.GetFiles(claims).Single(), claim);
        Partition.Write("hijk");
        Polling.Until(() => Partition.UploadedEnd == 10);
        await LoseDisksAsync();

        Assert.Contains("3 segments of the abandoned cluster", await RestoreAsync());
        Assert.Equal("abcdefghij", Partition.Read());
    }

    [Theory]
    [InlineData(false, "hijk", false, "bcdefghij"), InlineData(true, "hijk", false, "bcdefghij")]
    [InlineData(true, "hijklmno", true, "bcdefguvwxy"), InlineData(false, "", true, "bcdefguvwxy")]
    public async Task Operator_chooses_one_history_after_a_start_on_old_directories(
        bool hasHigherEpoch,
        string later,
        bool wasMistake,
        string expected
    )
    {
        await AbandonHistoryAsync(hasHigherEpoch);
        Array.ForEach([.. later], key => Partition.Write($"{key}"));
        Polling.Until(() => Partition.UploadedEnd == 6 + later.Length);
        Partition.DeleteBefore(1);
        await AwaitCatalogAsync(catalog => catalog.StartOffset == 1);
        await LoseDisksAsync();

        var plan = RunOffline(Node, "restore", "--force");
        Assert.Equal(later.Length < 6, plan.Errors.Contains("add --history latest"));
        Assert.Contains("another history of t-0, with 3 segments within the offsets 6 to 11", plan.Output);
        Assert.Contains("--history must be", RunOffline(Node, "restore", "--history", "12:00").Errors);
        AssertFails("no segment that was uploaded by 2020", RunOffline(Node, "restore", "--history", "2020-01-01"));
        AssertFails("in the future", RunOffline(Node, "restore", "--history", "2999-01-01"));
        AssertFails("no segment of typo", RunOffline(Node, "restore", "--history", "typo=latest"));

        // A second restore can still make the other choice.
        var time = Regex.Match(plan.Output, @"uploaded from \S+ to (\S+)").Groups[1].Value;
        Assert.Equal(
            0,
            RunOffline(CreateNode(), "restore", "--execute", "--force", "--history", wasMistake ? "latest" : time, "--backup=latest").Code
        );
        await RestoreAsync("--backup=latest", "--history", time, "--history", $"t={(wasMistake ? time : "latest")}");
        Assert.Equal(expected, Partition.Read());
    }

    [Theory]
    [InlineData("data"), InlineData("data/t-0")]
    public async Task History_returns_after_a_start_on_an_empty_directory(string lost)
    {
        await StartWithHistoryAsync(NoLeaderRecovery);
        AwaitBackup();
        await Node.Stop();
        var path = Node.At("data/meta.properties");
        var identity = Regex.Match(File.ReadAllText(path), "cluster.id=.*").Value;
        Directory.Delete(Node.At(lost), recursive: true);
        if (lost == "data")
        {
            // The node formats its directory with the old cluster ID, and an application creates the topic again.
            Configure(Node, "remote.log.storage.system.enable");
            await Node.Start();
            await Node.Stop();
            File.WriteAllText(path, Regex.Replace(File.ReadAllText(path), "cluster.id=.*", identity));
        }

        await (lost == "data" ? StartAsync(broker: "remote.log.storage.system.enable=true") : Node.Start());
        if (lost == "data")
        {
            Transfer(Node);
        }

        Partition.Write("xyz");
        Polling.Until(() => Partition.UploadedEnd == 2);
        await LoseDisksAsync();

        var undecided = RunOffline(Node, "restore", "--execute", "--force");
        AssertFails("add --history latest", undecided);
        await RestoreAsync("--history", "latest");
        Assert.Equal("xy", Partition.Read());
        await LoseDisksAsync();
        await RestoreAsync(undecided.Errors.Trim().Split(' ')[^1], "--backup=latest");
        Assert.Equal("abcdef", Partition.Read());
    }

    [Fact]
    public async Task Copy_with_the_same_epoch_but_other_records_does_not_replace_local_ones()
    {
        var abandoned = await AbandonHistoryAsync(hasHigherEpoch: false, keepsRemoteMetadata: true);
        Partition.Write("h");
        AwaitFailure("offset 7 differs from this replica's");
        Partition.Write("ijklmno");
        AwaitFailure("uploading t-0");
        AwaitFailure("offset 7 differs from this replica's");
        Assert.Equal((6, 12, "abcdefghijklmno"), (Partition.LocalStart, Partition.UploadedEnd, Partition.Read()));

        Array.ForEach(abandoned[9..12], File.Delete);
        AwaitFailure("offset 8 differs from this replica's");
        AwaitRounds();
        Assert.Empty(ListObjects().Except(abandoned));

        Array.ForEach(abandoned[12..], File.Delete);
        Polling.Until(() => Partition.LocalStart == 14);
        Assert.Equal("abcdefghijklmno", Partition.Read());
    }

    [Fact]
    public async Task Abandoned_segment_with_the_same_offsets_and_epoch_does_not_replace_a_lost_one()
    {
        var abandoned = await AbandonHistoryAsync(hasHigherEpoch: false);
        Partition.Write("hijklm");
        Polling.Until(() => Partition.UploadedEnd == 12);
        await LoseDisksAsync();
        File.Delete(ListObjects(".log").Except(abandoned).ElementAt(1));

        Assert.Contains("offsets 8 to 9 of t-0, which this history has lost", await RestoreAsync());
        Partition.AssertUnreadable(8);
        Assert.Equal("kl", Partition.Read(10));
    }

    [Fact]
    public async Task Segments_that_the_metadata_has_lost_or_that_follow_the_last_backup_are_restored()
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        Array.ForEach(Directory.GetFiles(Node.At($"data/{MetadataTopic}-0"), "0*"), File.Delete);
        Store.DeniedListings = "/0/";
        await Node.Start();
        await AwaitCatalogAsync(catalog => catalog.Epochs.Length == 2);
        AwaitBackup();
        Store.Fail("Put", "backups");
        Partition.Write("hi");
        Polling.Until(() => Partition.UploadedEnd == 8);
        await Node.Stop();
        Directory.Delete(Node.Data, recursive: true);

        Assert.Contains("t-0 gets segments before offset 6", await RestoreAsync());
        Assert.Equal("abcdefgh", Partition.Read());
    }

    [Fact]
    public async Task Manifests_replace_a_corrupt_catalog()
    {
        await AbandonHistoryAsync(hasHigherEpoch: false);
        Partition.Write("hijklmno");
        Polling.Until(() => Partition.UploadedEnd == 14);
        await LoseDisksAsync();
        File.WriteAllText(ListCatalogs().Single(), "corrupt");

        Assert.Contains("t-0 has no intact catalog", await RestoreAsync());
        Assert.Equal("abcdefghijklmn", Partition.Read());
    }

    [Fact]
    public async Task New_leader_uploads_only_after_its_catalog_and_repairs_a_late_write_of_the_old_one()
    {
        await StartWithHistoryAsync();
        var old = File.ReadAllBytes(ListCatalogs().Single());
        Store.Fail("Put", "catalogs");
        await RestartAsync();
        Partition.Write("hi");
        AwaitFailure("catalog of t-0");
        AwaitRounds();
        Assert.Equal(6, Partition.UploadedEnd);
        Store.Heal();
        Polling.Until(() => Partition.LocalStart == 8);
        AwaitRounds();

        File.WriteAllBytes(ListCatalogs().Single(), old);
        await AwaitCatalogAsync(catalog => catalog.Series.Length == 2);
        AwaitBackup();
        await Admin.Topics.DeleteAsync("t");
        Polling.Until(() => ListCatalogs().Length == 0);
    }

    [Fact]
    public async Task Reader_fails_where_two_histories_meet_inside_a_batch()
    {
        var abandoned = await AbandonHistoryAsync(hasHigherEpoch: false);
        Partition.Produce(PartitionServer.Batch("h", "i"));
        Partition.Write("j", bytes: 600);
        Polling.Until(() => Partition.UploadedEnd == 9);
        var name = new RemotePartition("t", (await Admin.Topics.DescribeAsync("t")).Id, 0);
        await LoseDisksAsync();
        File.Delete(abandoned[9]);
        Assert.True(Uuid.TryParse(Path.GetFileNameWithoutExtension(abandoned[^1])[21..], out var id));
        var catalog = OpenBackups().ReadCatalog(name.TopicId, 0)!;
        OpenBackups().Write(name, catalog with { Series = [.. catalog.Series, new(id.High, 12)] });

        await RestoreAsync();
        Assert.NotEmpty(Partition.Fetch(8).Records!);
        Partition.AssertUnreadable(7);
    }

    [Fact]
    public async Task Leader_names_the_earliest_conflict_and_uploads_nothing_until_all_are_removed()
    {
        var abandoned = await AbandonHistoryAsync(hasHigherEpoch: false, keepsRemoteMetadata: true);
        await SetAsync("local.retention.bytes=-2");
        Array.ForEach(abandoned[15..], File.Delete);
        Partition.Write("hijklmno");
        AwaitFailure("offset 7 differs from this replica's");
        Assert.Equal(15, ListObjects().Length);

        Array.ForEach(abandoned[9..], File.Delete);
        Polling.Until(() => Partition.UploadedEnd == 14);
        await LoseDisksAsync();
        await RestoreAsync();
        Assert.Equal("abcdefghijklmn", Partition.Read());
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Catalogs_of_a_deleted_or_untiered_topic_are_deleted_after_a_restart(bool isDeleted)
    {
        await StartWithHistoryAsync();
        Store.Fail("Delete");
        await (isDeleted ? Admin.Topics.DeleteAsync("t") : SetAsync("remote.storage.enable=false remote.log.delete.on.disable=true"));
        AwaitFailure("deleting");
        await RestartAsync();
        Assert.Single(ListCatalogs());

        Store.Heal();
        Polling.Until(() => ListCatalogs().Length == 0);
    }

    [Fact]
    public async Task Topic_without_a_backup_or_a_catalog_is_restored_only_by_name()
    {
        await StartWithHistoryAsync();
        await LoseDisksAsync();
        var backup = OpenBackups().ReadBrokers().Single();
        OpenBackups().Write(1, backup with { Topics = Array.FindAll(backup.Topics, topic => topic.Name != "t") });
        File.Delete(ListCatalogs().Single());

        Assert.Contains("try --history TOPIC=TIME", RunOffline(Node, "restore").Output);
        await RestoreAsync("--history", $"t={DateTimeOffset.UtcNow:O}");
        Assert.Equal("abcdef", Partition.Read());
    }

    [Fact]
    public async Task Unfinished_deletion_of_one_segment_does_not_delete_the_catalog_of_an_unknown_topic()
    {
        await StartWithHistoryAsync();
        AwaitBackup();
        var expired = new RemoteSegment(new("lost", new(1, 1), 0), new(1, 1), 0, 2, [new(0, 0)]) { SizeBytes = 1, MaxTimestampMs = 0 };
        OpenBackups().Write(expired.Partition, new("lost", 0, [], [], 0));
        GetPartition(MetadataTopic)
            .Produce(
                RemoteSegmentCodec.CreateBatch(
                    [expired, expired with { Id = new(1, 2) }, expired with { State = RemoteSegmentState.DeleteStarted }],
                    1,
                    TieredPartition.NowMs
                )
            );

        Polling.Until(() => Store.Count("Delete", "lost-") > 0);
        Assert.Equal(2, ListCatalogs().Length);
    }

    [Fact]
    public async Task Stray_manifest_adds_no_partition_to_a_named_topic()
    {
        var id = await StartWithHistoryAsync();
        await LoseDisksAsync();
        File.WriteAllText(Path.Join(Directory.CreateDirectory(Path.Join(Root, $"t-{id}/7")).FullName, "x.rsm-manifest"), "{}");

        await RestoreAsync("--history", $"t={DateTimeOffset.UtcNow:O}");
        Assert.Single((await Admin.Topics.DescribeAsync("t")).Partitions);
    }

    private string[] ListCatalogs() =>
        Array.FindAll(Directory.GetFiles(Path.Join(Root, "barnabas/backups"), "*.gz", SearchOption.AllDirectories), path =>
            path.Contains("catalogs")
        );

    // Uploads "abcdefguvwxy", and starts on a copy of the log directory that ends with "g". Returns the uploaded objects.
    private async Task<string[]> AbandonHistoryAsync(bool hasHigherEpoch, bool keepsRemoteMetadata = false)
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        var copy = Directory.GetFiles(Node.Data, "*", SearchOption.AllDirectories).ToDictionary(path => path, File.ReadAllBytes);
        await Node.Start();
        await (hasHigherEpoch ? RestartAsync() : Task.CompletedTask);
        Partition.Write("uvwxyz");
        Polling.Until(() => Partition.UploadedEnd == 12);
        AwaitBackup();
        await Node.Stop();
        foreach (var path in keepsRemoteMetadata ? Directory.GetFiles(Node.At($"data/{MetadataTopic}-0")) : [])
        {
            copy[path] = File.ReadAllBytes(path);
        }

        Directory.Delete(Node.Data, recursive: true);
        foreach (var (path, bytes) in copy)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllBytes(path, bytes);
        }

        await Node.Start();
        Transfer(Node);
        return ListObjects();
    }
}

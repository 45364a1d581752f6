using System.Security.Cryptography;
using Barnabas.App.Commands.Tiering.Restoring;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log.Epochs;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.Tiering.Restoring;

/// <summary>Tests that outdated backups, catalogs and segments in the store do not displace current ones.</summary>
[Trait("Category", "Slow")]
public sealed class OutdatedBackupTests : RestoredNodes
{
    [Fact]
    public async Task Outdated_backup_does_not_win_by_its_clock()
    {
        await StartWithHistoryAsync();
        await LoseDisksAsync();
        var backup = OpenBackups().ReadBrokers().Single();
        OpenBackups().Write(7, backup with { MetadataMs = backup.MetadataMs + HourMs, MetadataOffset = 1 });

        AssertFails("7.v1.json.gz has the metadata offset 1 from", RunOffline(Node, "restore", "--execute", "--force"));
        File.Delete(FindBackup().Replace("/1.v1", "/7.v1"));
        await RestoreAsync();
        Assert.Equal("abcdef", Partition.Read());
    }

    [Fact]
    public async Task Backup_that_grows_after_its_length_was_read_is_complete()
    {
        await StartWithHistoryAsync();
        await LoseDisksAsync();
        var backups = OpenBackups();
        var value = RandomNumberGenerator.GetBytes(10_000);
        backups.Write([]);
        Store.Stall("Read");
        var reading = Task.Run(() => backups.ReadSchemas());
        Polling.Until(() => Store.Stalled == 1);
        backups.Write([new([1], value)]);
        Store.Heal();

        Assert.Equal(value, Assert.Single((await reading)!).Value);
    }

    [Fact]
    public async Task Time_restores_the_partitions_that_the_backup_lacks_despite_a_corrupt_catalog()
    {
        var id = await StartWithHistoryAsync(partitions: 2);
        await LoseDisksAsync();
        File.WriteAllText(FindBackup().Replace("brokers", $"catalogs/{id}"), "corrupt");
        File.WriteAllText(FindBackup().Replace("brokers/1", $"catalogs/{id}/{int.MaxValue}"), "stray");
        var backup = OpenBackups().ReadBrokers().Single();
        OpenBackups().Write(1, backup with { Topics = Array.ConvertAll(backup.Topics, topic => topic with { Partitions = 1 }) });

        Assert.Contains("gets 2 partitions instead of 1", await RestoreAsync("--history", $"t={DateTimeOffset.UtcNow:O}"));
        Assert.Equal("abcdef", GetPartition("t", 1).Read());
    }

    [Fact]
    public async Task Restore_does_not_list_foreign_folders()
    {
        await StartWithHistoryAsync();
        await LoseDisksAsync();
        Directory.CreateDirectory(Path.Join(Root, "lost+found"));
        var disk = new FaultyDisk(new FileDisk()) { Before = (_, path) => Assert.DoesNotContain("lost+found", path) };
        using var store = new DirectoryStore(disk, Root);
        var plan = new RestorePlanner(BrokerConfig.FromSettings(), store, new(), keepsExpired: false).Create(generation: null);
        Assert.Equal(6, plan.Partitions.Values.Single().Prefix.EndOffset);
    }

    [Fact]
    public async Task Former_leader_does_not_write_its_catalog()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        await JoinAsync();
        await ReassignAsync(1, 2);
        Store.Stall("FindLength", "catalogs");
        Partition.DeleteBefore(1);
        Polling.Until(() => Store.Stalled > 0);

        // A daily generation may copy the catalog to another folder at any time.
        var catalogs = $"backups/{OpenBackups().ListLineage()[0]}/catalogs";
        var writes = Store.Count("Put", catalogs);
        Assert.NotEqual(0, writes);
        await ReassignAsync(2);
        Polling.Until(() => !Directory.Exists(Node.At("data/t-0")));

        Store.Heal();
        AwaitRounds();
        Assert.Equal(writes, Store.Count("Put", catalogs));
    }

    [Fact]
    public async Task Catalog_of_another_history_does_not_supply_the_segments_that_the_metadata_has_lost()
    {
        var id = await StartWithHistoryAsync();
        await Node.Stop();
        Array.ForEach(Directory.GetFiles(Node.At($"data/{MetadataTopic}-0"), "0*"), File.Delete);
        Store.DeniedListings = "/0/";
        await Node.Start();
        Partition.Write("hi");
        Polling.Until(() => Partition.UploadedEnd == 8);
        AwaitBackup();

        OpenBackups().Write(new RemotePartition("t", id, 0), new("t", 0, [], [new(7, long.MaxValue)], 0));
        await RestartAsync();
        await AwaitCatalogAsync(catalog => catalog.Epochs is not []);
        Assert.DoesNotContain(OpenBackups().ReadCatalog(id, 0)!.Series, end => end.Series == 7);
    }

    [Fact]
    public async Task Plan_counts_the_segments_of_the_histories_that_it_does_not_list()
    {
        await StartWithHistoryAsync();
        await LoseDisksAsync();
        foreach (var path in ListObjects()[..3])
        {
            for (var series = 1UL; series <= 103; series++)
            {
                File.Copy(path, Path.Join(Path.GetDirectoryName(path), $"{0:D20}-{new Uuid(series, 1)}{Path.GetExtension(path)}"));
            }
        }

        Assert.Contains("further histories of t-0, with 3 segments", RunOffline(Node, "restore").Output);
    }

    [Fact]
    public void Time_selects_a_history_that_the_plan_does_not_list()
    {
        var stored = new StoredPartition(new("t", new(1, 1), 0), null);
        stored.Copies.AddRange(
            from number in Enumerable.Range(1, 110)
            let segment = new RemoteSegment(stored.Name, new((ulong)number, 1), 0, number, [new(0, 0)])
            {
                SizeBytes = 1,
                MaxTimestampMs = 0,
                State = RemoteSegmentState.CopyFinished,
            }
            select new InspectedSegment(segment, LeaderEpochs.Empty.With(0, 0), new(null, number, []))
        );

        Assert.Equal(2, stored.ListHistories(timeMs: 2)[0].EndOffset);
    }
}

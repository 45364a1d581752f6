using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Broker.Tiering.Restoring;
using Barnabas.Tests.Cluster.StateMachines;

namespace Barnabas.Tests.Broker.Tiering.Recovery;

/// <summary>Tests that only one of the clusters with the same ID changes a store.</summary>
[Trait("Category", "Slow")]
public sealed class OwnershipTests : RestoredNodes
{
    private const string DeletedRetention = "barnabas.tier.deleted.topic.retention.ms";

    private readonly FaultyStore _otherStore = new();

    private string Tokens => Path.Join(Root, "barnabas/tokens");

    private int OtherChanges => _otherStore.Count("Put") + _otherStore.Count("Delete");

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Restored_backup_changes_nothing_in_the_store_of_the_original(bool isSnapshot)
    {
        await StartWithHistoryAsync();
        await (isSnapshot ? Task.CompletedTask : Node.Stop());
        var copy = CreateCopy();
        await (isSnapshot ? Task.CompletedTask : Node.Start());
        AwaitNewTokens();

        await copy.Start();
        var copied = new TieredPartition(() => copy.Port);
        copied.Write("xyz");
        Assert.Equal("abcdefgxyz", copied.Read());
        copied.DeleteBefore(4);
        Assert.Equal(0, Run(copy, "topic delete t --execute").Code);
        AwaitToken(copy);
        await copy.Stop();
        await copy.Start();
        AwaitToken(copy);

        Partition.Write("hi");
        Polling.Until(() => Partition.LocalStart == 8);
        Assert.Equal((0, "abcdefghi", ""), (OtherChanges, Partition.Read(), Diagnose()));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Empty_cluster_with_the_same_ID_writes_nothing_and_names_the_restore(bool hasTokens)
    {
        await LoseClusterAsync();
        if (!hasTokens)
        {
            Directory.Delete(Tokens, recursive: true);
        }

        Node.WrapStore = _otherStore.Wrap;
        await StartAsync(partitions: 50);
        Partition.Write("xyz");
        await RestartAsync();
        AwaitFailure("uploading t-0");
        AwaitFailure("barnabas tier restore");
        Assert.Equal(0, OtherChanges);
    }

    [Theory]
    [InlineData(100, 0), InlineData(0, 2)]
    public async Task Copy_does_not_adopt_a_store_that_a_release_without_tokens_has_continued(int metadataRecords, int records)
    {
        var id = await StartWithHistoryAsync();
        AwaitBackup();
        await Node.Stop();
        var backup = OpenBackups().Find(1)!;
        OpenBackups()
            .Write(
                1,
                backup with
                {
                    HasToken = false,
                    MetadataOffset = backup.MetadataOffset + metadataRecords,
                    Logs = [new(id, 0, 7 + records)],
                }
            );
        var copy = CreateCopy();
        await copy.Start();
        AwaitToken(copy);
        new TieredPartition(() => copy.Port).Write("xyz");
        await copy.Stop();
        await copy.Start();
        AwaitToken(copy);
        Assert.Equal(0, OtherChanges);
    }

    [Fact]
    public async Task Restarts_during_an_outage_and_replaced_settings_need_no_transfer()
    {
        await StartWithHistoryAsync();
        Store.Fail();
        await RestartAsync();
        var replacement = new AlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 4,
                    ResourceName = "",
                    Configs = [new() { Name = "min.insync.replicas", Value = "1" }],
                },
            ],
        };
        Assert.Equal(ErrorCode.None, Partition.Call<AlterConfigsResponse>(replacement, 2).Responses[0].ErrorCode);
        var deletion = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 4,
                    ResourceName = "",
                    Configs = [new() { Name = "barnabas.tier.lineage", ConfigOperation = 1 }],
                },
            ],
        };
        Assert.Equal(ErrorCode.InvalidRequest, Partition.Call<IncrementalAlterConfigsResponse>(deletion, 1).Responses[0].ErrorCode);
        await RestartAsync();
        Store.Heal();

        Partition.Write("hi");
        Polling.Until(() => Partition.LocalStart == 8);
        Assert.DoesNotContain("does not own", Node.Log);
    }

    [ConfigKey("barnabas.tier.deleted.topic.retention.ms")]
    [Fact]
    public async Task Topic_that_a_fresh_copy_deletes_returns_with_the_ownership()
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        var copy = CreateCopy(DeletedRetention);
        await copy.Start();
        Assert.Equal(0, Run(copy, "topic delete t --execute").Code);
        Polling.Until(() => Directory.Exists(Path.Join(Root, "barnabas/deletions")));

        await Node.Start();
        var token = AwaitToken(Node);
        AssertFails("is not a token", RunOffline(Node, "transfer", "--to", token[1..], "--execute"));
        Assert.Contains("After the transfer", RunOffline(Node, "transfer", "--to", token).Output);
        Transfer(Node);
        Assert.Contains("already owns", RunOffline(Node, "transfer", "--to", token, "--execute").Output);
        AwaitToken(copy);
        Assert.Equal("abcdefg", Partition.Read());

        await AwaitCatalogAsync(_ => true);
        await LoseDisksAsync();
        await RestoreAsync();
        Assert.Equal("abcdef", Partition.Read());
    }

    [Fact]
    public async Task Restart_does_not_extend_the_retention_of_a_deleted_topic()
    {
        var time = new SkippingTime { MovesWallClock = true };
        Node.Time = time;
        var id = await StartWithHistoryAsync($"{DeletedRetention}={HourMs}");
        await Admin.Topics.DeleteAsync("t");
        Polling.Until(() => File.Exists(Path.Join(Root, $"barnabas/deletions/{id}/1")));
        time.Skip(seconds: 2000);
        await RestartAsync();
        AwaitRounds();
        Assert.Equal(9, ListObjects().Length);

        time.Skip(seconds: 2000);
        Polling.Until(() => ListObjects() is []);
    }

    [Fact]
    public async Task Transfer_keeps_the_records_and_offsets_of_the_previous_owner()
    {
        await LoseClusterAsync();
        var lossTime = $"{DateTimeOffset.UtcNow:O}";
        await StartAsync();
        var generation = Regex.Match(Transfer(Node), @"\S+-transfer").Value;
        Partition.Write("xyz");
        Polling.Until(() => Partition.LocalStart == 2);
        await LoseDisksAsync();

        AssertFails($"Add --backup {generation}", RunOffline(Node, "restore", "--execute", "--force", "--history", $"t={lossTime}"));
        AssertFails(generation, RunOffline(Node, "restore", "--backup", "typo"));
        Node.ClusterId = null;
        await RestoreAsync("--backup", generation);
        Assert.Equal(("abcdef", 3), (Partition.Read(), (await Admin.Groups.GetOffsetsAsync("g")).Single().Value.Offset));
    }

    [Fact]
    public async Task Three_daily_generations_of_the_backups_are_kept()
    {
        var time = new SkippingTime { MovesWallClock = true };
        Node.Time = time;
        await StartWithHistoryAsync();
        AwaitBackup();
        var generations = OpenGenerations();
        var kept = generations.Create(1, GenerationKind.Transfer, () => { });
        Array.ForEach([2, 3, 4], ms => generations.Create(ms, GenerationKind.Daily, () => { }));
        for (var day = 0; day < 3; day++)
        {
            var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
            time.Skip(seconds: 58);
            Polling.Until(() => generations.List() is [{ IsComplete: true } latest, _, _, _] && latest.TimeMs >= nowMs + 57_000);
        }

        Assert.Equal(kept, Assert.Single(generations.List(), each => each.TimeMs < HourMs).Name);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Records_that_a_fresh_copy_removes_return_with_the_ownership_after_six_days(bool lowersRetention)
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        var time = new SkippingTime { MovesWallClock = true };
        var copy = CreateCopy(DeletedRetention);
        copy.Time = time;
        await copy.Start();
        var copied = new TieredPartition(() => copy.Port);
        RemoveUploads(end: 8);
        await copy.Stop();
        time.Skip(seconds: 6 * 86_400);
        await copy.Start();
        RemoveUploads(end: 10);
        await copy.Stop();
        await Node.Start();
        Transfer(Node);

        Assert.Equal((3, "abcdefg"), (ListObjects(".log").Length, Partition.Read()));
        await AwaitCatalogAsync(catalog => catalog is { StartOffset: 0, IsForeign: false });

        // Segments are deleted in order, and the copy's own upload is not kept.
        void RemoveUploads(long end)
        {
            copy.Set(2, "t", "retention.bytes", "-1");
            copied.Write("xy");
            Polling.Until(() => copied.UploadedEnd == end);
            var own = ListObjects(".log")[^1];
            if (lowersRetention)
            {
                copy.Set(2, "t", "retention.bytes", "1");
            }
            else
            {
                copied.DeleteBefore(end);
            }

            Polling.Until(() => !File.Exists(own));
        }
    }

    [Fact]
    public async Task Restarts_neither_shorten_nor_extend_the_retention_of_trimmed_segments()
    {
        var time = new SkippingTime { MovesWallClock = true };
        Node.Time = time;
        await StartWithHistoryAsync($"{DeletedRetention}={HourMs}");
        await Node.Stop();
        time.Skip(seconds: 4000);
        await Node.Start();
        Polling.Until(() => Partition.DeleteBefore(6) == ErrorCode.None);
        Polling.Until(() => FindSegments(Node)?.DeletedEnd == 6);
        await Node.Stop();
        time.Skip(seconds: 2000);
        await Node.Start();
        AwaitRounds();
        Assert.Equal(9, ListObjects().Length);

        time.Skip(seconds: 2000);
        Polling.Until(() => ListObjects() is []);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Deletion_by_a_clock_that_was_ahead_ends_after_one_period(bool isTopicLost)
    {
        var time = new SkippingTime();
        Node.Time = time;
        await StartWithHistoryAsync($"{DeletedRetention}={HourMs}");
        var first = FindSegments(Node)!.All[0];
        var attempt = first with
        {
            Id = new(1, 1),
            Partition = isTopicLost ? new("lost", new(1, 1), 0) : first.Partition,
            State = RemoteSegmentState.CopyStarted,
        };
        RemoteSegment[] records = [attempt with { Id = new(1, 2) }, attempt, attempt with { State = RemoteSegmentState.DeleteStarted }];
        GetPartition(MetadataTopic).Produce(RemoteSegmentCodec.CreateBatch(records, 1, TieredPartition.NowMs + (HourMs / 2)));
        AwaitRounds();
        Assert.Equal(0, Store.Count("Delete", ".log"));

        // The wall clock does not follow, so only the monotonic time can end the period.
        Polling.Until(() =>
        {
            time.Skip(seconds: 600);
            AwaitRounds();
            return Store.Count("Delete", $"{attempt.Id}") > 0;
        });
    }

    [Fact]
    public async Task Segment_that_the_metadata_loses_during_its_deletion_keeps_its_objects()
    {
        await StartWithHistoryAsync(DeletedRetention);
        var tiered = Node.Replicas.Find("t", 0)!.Extensions.Find<TieredReplica>()!;
        var segments = tiered.Segments!;
        var lost = segments.All[0] with { Id = new(1, 1), State = RemoteSegmentState.CopyStarted };

        tiered.Loop.Post(new ActionTask(() => tiered.Update(segments with { All = [lost, .. segments.All] })));

        // The cleaner runs one round at a time, so a later deletion shows that it has decided.
        Partition.DeleteBefore(2);
        Polling.Until(() => ListObjects().Length == 6);
        Assert.Equal(0, Store.Count("Delete", $"{lost.Id}"));
    }

    [Fact]
    public async Task Copy_does_not_adopt_a_store_without_tokens_before_it_has_opened_its_logs()
    {
        var id = await StartWithHistoryAsync();
        AwaitBackup();
        await Node.Stop();
        OpenBackups().Write(1, OpenBackups().Find(1)! with { HasToken = false, Logs = [new(id, 0, 9)] });
        var copy = CreateCopy();
        File.Delete(Assert.Single(Directory.GetFiles(copy.Data, "*cleanshutdown")));
        var released = new TaskCompletionSource();
        copy.Disk = new FaultyDisk(copy.Disk)
        {
            BeforeRead = path => (path.EndsWith($"{6:D20}.log", StringComparison.Ordinal) ? released.Task : Task.CompletedTask).Wait(),
        };

        var starting = Task.Run(copy.Start);
        try
        {
            Polling.Until(() => copy.Log.Contains("until it has opened its logs") || OtherChanges > 0);
        }
        finally
        {
            released.SetResult();
            await starting;
        }

        Assert.Equal(0, OtherChanges);
        AwaitToken(copy);
    }

    [Fact]
    public async Task Deleted_topic_is_restored_only_by_name_and_without_its_trimmed_records()
    {
        var id = await StartWithHistoryAsync(DeletedRetention);
        var marker = Path.Join(Root, $"barnabas/deletions/{id}/1");
        Partition.DeleteBefore(1);
        await AwaitCatalogAsync(catalog => catalog.StartOffset == 1);
        await Admin.Topics.DeleteAsync("t");
        Polling.Until(() => File.Exists(marker));
        await LoseDisksAsync();

        Assert.DoesNotContain("--history", RunOffline(Node, "restore", "--force").Errors);
        await RestoreAsync("--history", $"t={DateTimeOffset.UtcNow:O}");

        Assert.Equal(("bcdef", false), (Partition.Read(), File.Exists(marker)));
    }

    [Fact]
    public async Task Daily_generation_is_restored_with_the_later_uploads_and_trims()
    {
        await StartWithHistoryAsync();
        AwaitBackup();
        var name = OpenGenerations().Create(TieredPartition.NowMs, GenerationKind.Daily, () => { })!;
        await RestartAsync();
        Partition.Write("hi");
        Polling.Until(() => Partition.UploadedEnd == 8);
        Partition.DeleteBefore(1);
        await AwaitCatalogAsync(catalog => catalog.StartOffset == 1);
        await LoseDisksAsync();

        await RestoreAsync("--backup", name);

        Assert.Equal("bcdefgh", Partition.Read());
    }

    private static RemoteSegments? FindSegments(TestNode node) => node.Replicas.Find("t", 0)?.Extensions.Find<TieredReplica>()?.Segments;

    private BackupGenerations OpenGenerations() =>
        new(Store, new(BrokerConfig.FromSettings()), new FileInfo(FindBackup()).Directory!.Parent!.Name);

    private TestNode CreateCopy(string settings = "")
    {
        var copy = CreateNode(settings);
        copy.WrapStore = _otherStore.Wrap;
        LiveFolder.Copy(Node.Data, copy.Data);
        return copy;
    }

    private void AwaitNewTokens()
    {
        var count = Store.Count("Put", "tokens");
        Polling.Until(() => Store.Count("Put", "tokens") > count + 4);
    }

    private async Task LoseClusterAsync()
    {
        Node.ClusterId = "Y29ycHVzLWNsdXN0ZXItMQ";
        await StartWithHistoryAsync();
        await Admin.Groups.SetOffsetsAsync("g", new Dictionary<TopicPartition, GroupOffset> { [new("t", 0)] = new(3) });
        await LoseDisksAsync();
    }
}

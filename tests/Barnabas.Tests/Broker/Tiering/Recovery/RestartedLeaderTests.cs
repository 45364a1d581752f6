using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Tiering.Restoring;

namespace Barnabas.Tests.Broker.Tiering.Recovery;

/// <summary>Tests leaders that return with their own files, or with a snapshot of them.</summary>
[Trait("Category", "Slow")]
public sealed class RestartedLeaderTests : RestoredNodes
{
    private const string RecoveryTimeout = "barnabas.tier.leader.recovery.timeout.ms";

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Crashed_node_leads_its_full_and_empty_partitions_without_the_store(bool hangs)
    {
        await StartAsync(partitions: 2);
        Partition.Write("abc");
        Polling.Until(() => Partition.LocalStart == 2);
        await CrashAsync(Node);
        if (hangs)
        {
            Store.Stall();
        }
        else
        {
            Store.Fail();
        }

        await Node.Start();

        Assert.Equal((3, 0), (Partition.Write("d"), GetPartition("t", 1).Write("x")));
    }

    [Fact]
    public async Task Last_leader_of_crashed_replicas_leads_without_the_store()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var second = await JoinAsync();
        await ReassignAsync(1, 2);
        await CrashAsync(second);
        await CrashAsync(Node);
        Store.Fail();

        await Node.Start();

        Assert.Equal(7, Partition.Write("h"));
    }

    [Fact]
    public async Task Empty_partition_needs_no_remote_metadata_after_a_clean_restart()
    {
        await StartAsync(broker: OneMetadataReplica, partitions: 2);
        Partition.Write("abc");
        Polling.Until(() => Partition.LocalStart == 2);
        var second = await JoinAsync();
        await MoveMetadataAsync(second);
        await second.Stop();

        await RestartAsync();

        Assert.Equal(0, GetPartition("t", 1).Write("x"));
    }

    [Fact]
    public async Task Only_replica_that_returns_from_a_snapshot_with_its_metadata_continues_after_the_uploads()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var second = await JoinAsync($"{RecoveryTimeout}=-1");
        var moved = new TieredPartition(() => second.Port);
        await ReassignAsync(2);
        await MoveMetadataAsync(second);
        await ReturnToSnapshotAsync(second);

        await second.Start();

        Assert.Equal((10, "defghijX"), (moved.Write("X"), moved.Read()));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Uploads_after_a_snapshot_that_starts_without_the_store_are_reported_kept_and_restored(bool crashesAgain)
    {
        await StartSnapshotWithoutStoreAsync(timeoutMs: 0);
        Assert.Equal(7, Partition.Write("X"));
        await (crashesAgain ? CrashAsync(Node) : Task.CompletedTask);
        Store.Heal();
        Configure(Node, $"{RecoveryTimeout}=-1");
        await (crashesAgain ? Node.Start() : Task.CompletedTask);

        Polling.Until(() => Node.Log.Contains("records of t-0 up to offset 9 that the leader's log lacks"));
        await RestartAsync();
        var advice = Polling.Retry(() => Regex.Match(Run("tier status").Errors, "--history ([^']+)'"), match => !match.Success);
        Assert.Contains("--history", Run("doctor").Output);
        Partition.Write("YZUVW");
        Polling.Until(() => Partition.LocalStart == 12);
        var last = ListObjects(".log")[^1];
        Partition.DeleteBefore(12);
        Polling.Until(() => !File.Exists(last));
        await LoseDisksAsync();
        Directory.Delete(Node.At("metadata"), recursive: true);
        await RestoreAsync("--history", advice.Groups[1].Value);

        Assert.Equal("ghij", Partition.Read());
    }

    [Fact]
    public async Task Unreadable_unknown_object_neither_fails_the_audit_nor_hides_abandoned_uploads()
    {
        await StartSnapshotWithoutStoreAsync(timeoutMs: 0, trimmedEnd: 1);
        Partition.Write("X");
        var name = $"{99:D20}-{new Uuid(1, 1)}.rsm-manifest";
        File.WriteAllText(Path.Join(Path.GetDirectoryName(ListObjects()[0]), name), "archived");

        Store.Fail("Read", name);

        Polling.Until(() => Run("tier status") is { Code: 0 } result && result.Errors.Contains("--history"));
        Polling.Until(() => Node.Log.Contains("cannot inspect an unlisted segment of t-0"));
    }

    [Fact]
    public async Task Deletion_in_an_abandoned_history_does_not_apply_to_later_records()
    {
        await StartSnapshotWithoutStoreAsync(timeoutMs: 0, trimmedEnd: 9);
        Partition.Write("X");
        await CrashAsync(Node);
        Store.Heal();
        Configure(Node, $"{RecoveryTimeout}=-1");

        await Node.Start();

        Assert.Equal((8, "XY"), (Partition.Write("Y"), Partition.Read(from: 7)));
    }

    [ConfigKey("barnabas.tier.leader.recovery.timeout.ms")]
    [Theory]
    [InlineData(true, 10), InlineData(false, 7)]
    public async Task Snapshot_without_a_timeout_waits_until_the_store_returns_or_the_operator_sets_one(bool returns, long offset)
    {
        var time = new SkippingTime();
        Node.Time = time;

        // The skip must not expire the broker's session.
        Configure(Node, $"broker.session.timeout.ms={HourMs}");
        await StartSnapshotWithoutStoreAsync(timeoutMs: -1);
        AwaitFailure("recovering the leader of t-0");
        time.Skip(seconds: 6);
        var count = Store.Count("List");
        Polling.Until(() => Store.Count("List") > count + 50);
        Assert.True(Node.Replicas.Find("t", 0)!.IsRecovering);

        if (returns)
        {
            Store.Heal();
        }
        else
        {
            Assert.Equal(0, Run($"config set broker all {RecoveryTimeout}=1").Code);
        }

        Assert.Equal(offset, Partition.Write("X"));
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Emptied_leader_on_old_metadata_continues_only_after_a_quorum_recovery(bool isTransferred)
    {
        await StartWithHistoryAsync();
        await ReturnToSnapshotAsync(Node);
        Directory.Delete(Node.At("data/t-0"), recursive: true);
        await Node.Start();
        if (isTransferred)
        {
            Transfer(Node);
            await RestartAsync();
        }

        AwaitFailure("from offset 6 to 9, but no catalog");
        await Node.Stop();
        File.WriteAllLines(Node.At("server.properties"), Node.Settings);
        Assert.Equal(0, InProcessCommands.Run(["cluster", "recover-quorum", Node.At("server.properties"), "--execute"]).Code);
        await Node.Start();

        Assert.Equal((10, "defghijX"), (Partition.Write("X"), Partition.Read()));
    }

    [Fact]
    public async Task Crashed_backup_serves_its_own_records_without_the_later_uploads()
    {
        await StartWithHistoryAsync();
        await ReturnToSnapshotAsync(Node);
        File.Delete(Assert.Single(Directory.GetFiles(Node.Data, "*cleanshutdown")));

        await Node.Start();

        Assert.Equal((7, "cdefgX"), (Partition.Write("X"), Partition.Read(from: 2)));
    }

    [Fact]
    public async Task Only_replica_with_an_older_folder_continues_after_the_uploads()
    {
        await StartWithHistoryAsync();
        await ReturnToSnapshotAsync(Node, "data/t-0");

        await Node.Start();

        Assert.Equal((10, "defghijX"), (Partition.Write("X"), Partition.Read()));
    }

    [Fact]
    public async Task Unfinished_recovery_outlasts_a_reassignment_and_a_restart()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        await Node.Stop();
        Directory.Delete(Node.At("data/t-0"), recursive: true);
        Store.Fail();
        await Node.Start();
        await JoinAsync();
        await Admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new("t", 0)] = [1, 2] });

        await Node.Stop();
        Store.Heal();
        await Node.Start();

        Assert.Equal((6, "abcdefX"), (Partition.Write("X"), Partition.Read()));
    }

    private static async Task CrashAsync(TestNode node)
    {
        await node.Stop();
        File.Delete(Assert.Single(Directory.GetFiles(node.Data, "*cleanshutdown")));
    }

    // The controller keeps its current metadata, so the cluster still owns the store.
    private async Task StartSnapshotWithoutStoreAsync(int timeoutMs, long trimmedEnd = 3)
    {
        await StartWithHistoryAsync($"metadata.log.dir={Node.At("metadata")} {RecoveryTimeout}={timeoutMs}");
        await ReturnToSnapshotAsync(Node, trimmedEnd: trimmedEnd);
        Store.Fail();
        await Node.Start();
    }

    // Leaves the node stopped with "abcdefg", after it has uploaded up to "j" and, by default, deleted "abc".
    private async Task ReturnToSnapshotAsync(TestNode node, string folder = "data", long trimmedEnd = 3)
    {
        var partition = new TieredPartition(() => node.Port);
        await node.Stop();
        LiveFolder.Copy(node.At(folder), node.At("snapshot"));
        await node.Start();
        partition.Write("hijk");
        Polling.Until(() => partition.LocalStart == 10);
        partition.DeleteBefore(trimmedEnd);
        await AwaitCatalogAsync(catalog => catalog.StartOffset == trimmedEnd);
        await CloseAdminAsync();
        await node.Stop();
        Directory.Delete(node.At(folder), recursive: true);
        Directory.Move(node.At("snapshot"), node.At(folder));
    }
}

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
        var second = await JoinAsync();
        var moved = new TieredPartition(() => second.Port);
        await ReassignAsync(2);
        await MoveMetadataAsync(second);
        await ReturnToSnapshotAsync(second);

        await second.Start();

        Assert.Equal((10, "defghijX"), (moved.Write("X"), moved.Read()));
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

    // Leaves the node stopped with "abcdefg", after it has uploaded up to "j" and deleted "abc".
    private async Task ReturnToSnapshotAsync(TestNode node, string folder = "data")
    {
        var partition = new TieredPartition(() => node.Port);
        await node.Stop();
        LiveFolder.Copy(node.At(folder), node.At("snapshot"));
        await node.Start();
        partition.Write("hijk");
        Polling.Until(() => partition.LocalStart == 10);
        partition.DeleteBefore(3);
        await AwaitCatalogAsync(catalog => catalog.StartOffset == 3);
        await CloseAdminAsync();
        await node.Stop();
        Directory.Delete(node.At(folder), recursive: true);
        Directory.Move(node.At("snapshot"), node.At(folder));
    }
}

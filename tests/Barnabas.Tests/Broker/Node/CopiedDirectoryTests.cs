using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests starting a single node with copies of its own directories.</summary>
public sealed class CopiedDirectoryTests
{
    [Theory, InlineData("old,new"), InlineData("new,old")]
    public async Task Directory_and_its_copy_are_reported_in_either_order(string directories)
    {
        await using var node = TestNode.With(["old"]);
        await node.Start();
        await node.Stop();
        LiveFolder.Copy(node.At("old"), node.At("new"));
        node.SetDirectories(directories.Split(','));
        Assert.Contains(
            "one is a copy of the other; remove the copy from log.dirs",
            await node.AssertStartupFails(),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Metadata_older_than_the_partitions_is_rejected_at_every_startup()
    {
        await using var node = await StopWithOldMetadata();
        for (var start = 0; start < 3; start++)
        {
            var exception = await Assert.ThrowsAsync<StartupException>(node.Start);
            Assert.Contains(
                "is older than this broker's last shutdown, and lacks 1 of its partitions",
                exception.Message,
                StringComparison.Ordinal
            );
        }

        await AssertRecordsReturnWithNewMetadata(node);
    }

    [Fact]
    public async Task Partition_marked_stray_by_old_metadata_is_restored_with_the_new_metadata()
    {
        await using var node = await StopWithOldMetadata();
        File.Delete(node.At("data/.kafka_cleanshutdown"));
        await node.Start();
        await node.Stop();
        Assert.Single(Directory.GetDirectories(node.At("data"), "orders-0.*-stray"));
        await AssertRecordsReturnWithNewMetadata(node);
    }

    [Fact]
    public async Task Partition_with_two_strays_stays_offline_until_one_is_accepted()
    {
        await using var node = await StopWithOldMetadata();
        File.Delete(node.At("data/.kafka_cleanshutdown"));
        await node.Start();
        await node.Stop();
        var stray = Assert.Single(Directory.GetDirectories(node.At("data"), "orders-0.*-stray"));
        LiveFolder.Copy(stray, node.At($"data/orders-0.{Guid.NewGuid():N}-stray"));
        Directory.Delete(node.At("metadata"), recursive: true);
        Directory.Move(node.At("newest"), node.At("metadata"));
        for (var start = 0; start < 2; start++)
        {
            await node.Start();
            await node.Stop();
            Assert.False(Directory.Exists(node.At("data/orders-0")));
        }

        Assert.Contains("To accept a directory orders-0.*-stray", node.Log, StringComparison.Ordinal);
        Directory.Move(stray, node.At("data/orders-0"));
        await node.Start();
        Assert.Equal(3, Produce(node));
    }

    [Fact]
    public async Task Single_node_without_its_metadata_advises_restoring_it()
    {
        await using var node = await StopWithOldMetadata();
        Directory.Delete(node.At("metadata"), recursive: true);
        Assert.Contains("mount or restore that directory", await node.AssertStartupFails(), StringComparison.Ordinal);
    }

    private static async Task<TestNode> StopWithOldMetadata()
    {
        var node = TestNode.With(["data"]);
        node.Settings.Add($"metadata.log.dir={node.At("metadata")}");
        await node.Start();
        await node.Stop();
        LiveFolder.Copy(node.At("metadata"), node.At("backup"));
        await node.Start();
        node.CreateTopic("orders");
        Assert.Equal(0, Produce(node));
        await node.Stop();
        Directory.Move(node.At("metadata"), node.At("newest"));
        Directory.Move(node.At("backup"), node.At("metadata"));
        return node;
    }

    private static async Task AssertRecordsReturnWithNewMetadata(TestNode node)
    {
        Directory.Delete(node.At("metadata"), recursive: true);
        Directory.Move(node.At("newest"), node.At("metadata"));
        await node.Start();
        Assert.Equal(3, Produce(node));
    }

    private static long Produce(TestNode node)
    {
        using var client = node.Connect();
        var response = Polling.Retry(
            () => client.Produce("orders", 0, LogFixture.Batch(3, new BatchOptions())),
            response => response.ErrorCode == ErrorCode.NotLeaderOrFollower
        );
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response.BaseOffset;
    }
}

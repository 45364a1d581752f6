using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests a move of a schedule partition between log directories.</summary>
public sealed class MovedScheduleTests
{
    [Fact]
    public async Task Deletion_is_in_the_new_checkpoint_before_the_log_is_renamed()
    {
        var disk = new FaultyDisk(new FileDisk());
        await using var node = TestNode.With(["a", "b"]);
        node.Disk = disk;
        await node.Start();
        node.CreateTopic("t");
        node.CreateTopic("later", 1, "barnabas.schedule.target=t", "barnabas.schedule.delay.ms=3600000");
        using var client = node.Connect();
        var batch = LogFixture.Batch(3, new BatchOptions(), timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        Polling.Until(() => client.Produce("later", 0, batch).ErrorCode == ErrorCode.None);
        var deletion = new DeleteRecordsRequest
        {
            TimeoutMs = 30_000,
            Topics = [new() { Name = "later", Partitions = [new() { Offset = 2 }] }],
        };
        Assert.Equal(ErrorCode.None, client.Call<DeleteRecordsResponse>(deletion, 2).Topics[0].Partitions[0].ErrorCode);

        var to = node.At(Directory.Exists(node.At("a/later-0")) ? "b" : "a");
        var checkpoint = Path.Join(to, "log-start-offset-checkpoint");
        var atRename = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        disk.Before = (call, path) =>
        {
            if (call == "rename" && path.EndsWith("-future", StringComparison.Ordinal))
            {
                atRename.TrySetResult(File.Exists(checkpoint) ? File.ReadAllText(checkpoint) : "");
            }
        };
        client.Call<AlterReplicaLogDirsResponse>(
            new AlterReplicaLogDirsRequest { Dirs = [new() { Path = to, Topics = [new() { Name = "later", Partitions = [0] }] }] },
            2
        );
        Assert.Contains("later 0 2", await atRename.Task.WaitAsync(Polling.Limit));
    }
}

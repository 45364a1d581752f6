using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Tiering;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests the tasks of a replica that a rewind or an aborted move suspends and resumes.</summary>
[Trait("Category", "Slow")]
public sealed class SuspendedReplicaTests : TieredNodes
{
    private static readonly ReplicaFailure NoSpace = new(ErrorCode.KafkaStorageError, "no space");

    private Replica Replica => Node.Replicas.Find("t", 0)!;

    [Fact]
    public async Task Upload_that_has_deleted_its_objects_during_a_short_suspension_is_repeated()
    {
        await StartAsync("");
        Store.Stall("Put", ".log");
        Partition.Write("abc");
        Polling.Until(() => Store.Stalled == 1);

        // The shard gets the worker's result only after this task.
        await OnShardAsync(() =>
        {
            Replica.TrySuspend(NoSpace);
            Store.Heal();
            Polling.Until(() => Store.Count("Delete", ".log") > 0);
            Replica.Resume();
        });

        Polling.Until(() => Partition.UploadedEnd == 2);
        Assert.Equal(3, ListObjects().Length);
    }

    [Fact]
    public async Task Local_retention_waits_for_the_end_of_a_suspension()
    {
        await StartAsync("");
        Partition.Write("abc");
        Polling.Until(() => Partition.UploadedEnd == 2);
        await OnShardAsync(() => Replica.TrySuspend(NoSpace));
        await SetAsync("local.retention.bytes=0");
        AwaitRounds();
        var reads = Store.Count("Read", ".rsm-manifest");

        var tiered = Replica.Extensions.Find<TieredReplica>()!;
        await OnShardAsync(() => tiered.Update(tiered.Segments!));
        AwaitRounds();
        Assert.Equal(reads, Store.Count("Read", ".rsm-manifest"));

        await OnShardAsync(Replica.Resume);
        Polling.Until(() => Partition.LocalStart == 2);
        Assert.True(Store.Count("Read", ".rsm-manifest") > reads);
    }

    private Task OnShardAsync(Action action)
    {
        var task = new Task(action, TaskCreationOptions.RunContinuationsAsynchronously);
        Replica.Shard.Loop.Post(new ActionTask(task.RunSynchronously));
        return task;
    }
}

using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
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

    private Task OnShardAsync(Action action)
    {
        var task = new Task(action, TaskCreationOptions.RunContinuationsAsynchronously);
        Replica.Shard.Loop.Post(new ActionTask(task.RunSynchronously));
        return task;
    }
}

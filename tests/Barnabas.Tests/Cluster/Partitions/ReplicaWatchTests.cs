using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Tests.Cluster.LogManagement;

namespace Barnabas.Tests.Cluster.Partitions;

/// <summary>Tests the watches of a replica that receives no records.</summary>
public sealed class ReplicaWatchTests
{
    [Fact]
    public void Truncation_is_reported_to_consumers_although_the_high_watermark_stays()
    {
        using var logs = new CleanerFixture();
        var replica = logs.Add("t");
        var changes = new ReplicaChanges();
        new ReplicaWatch(replica, isFollower: false, changes, "consumer").Arm();
        logs.OnShard(replica.OnLogTruncated);
        Assert.Equal("consumer", changes.Take());
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Canceled_watches_neither_accumulate_nor_disturb_the_others(bool isFollower)
    {
        using var logs = new CleanerFixture();
        var replica = logs.Add("t");
        var changes = new ReplicaChanges();
        new ReplicaWatch(replica, isFollower, changes, "kept").Arm();
        var canceled = Enumerable.Range(0, 1_000).Select(_ => ArmAndCancel()).ToList();
        GC.Collect();
        Assert.InRange(canceled.Count(watch => watch.IsAlive), 0, 10);
        Assert.Null(changes.Take());
        logs.Append(replica, "k=v");
        Assert.Equal("kept", changes.Take());
        Assert.Null(changes.Take());

        WeakReference ArmAndCancel()
        {
            var watch = new ReplicaWatch(replica, isFollower, changes, "canceled");
            watch.Arm();
            watch.Cancel();
            logs.Host.Pump();
            return new WeakReference(watch);
        }
    }
}

using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Clusters;

/// <summary>Tests the pace of a follower that catches up while producers write.</summary>
[Trait("Category", "Slow")]
public sealed class CatchUpTests
{
    [Fact]
    public void Short_backoff_of_a_lagging_partition_does_not_last_for_a_whole_fetch_wait()
    {
        var world = new WholeClusterWorld(
            0,
            cutsPowerOfAll: false,
            ClusterKind.DedicatedControllers,
            settings: new Dictionary<string, string> { ["replica.fetch.max.bytes"] = "200" }
        );
        world.Bootstrap();
        world.CreateTopic();

        // A leader delays a fetch only if its session has a partition.
        world.CreateTopic("idle", world.Size);
        for (var partition = 0; partition < WholeClusterWorld.Partitions; partition++)
        {
            new ClusterWriter(world, partition, world.Connections, world.Random.Split()).Start();
        }

        // Both partitions need the same leader, so that their backoffs overlap in one fetcher.
        var follower = world.Hosts.Single(host => host.Node!.Find(world.TopicId, 0)?.State.IsLeader == true);
        follower.Stop(StopKind.Clean);
        world.RunFor(60_000);
        Assert.Equal(world.GetReplicas(0).First().State.LeaderId, world.GetReplicas(1).First().State.LeaderId);
        var end = world.GetReplicas(0).Max(replica => replica.View.LogEndOffset);

        follower.Start();
        world.RunUntil(() => GetEnd() > end / 4, "the follower fetches");
        while (GetEnd() is var before && before < end)
        {
            world.RunFor(250);
            Assert.True(GetEnd() > before, $"the follower has stalled at offset {before} of {end}");
        }

        long GetEnd() => follower.Node!.Find(world.TopicId, 0)?.View.LogEndOffset ?? 0;
    }
}

using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Clusters;

/// <summary>Tests the pace of a follower that catches up while producers write.</summary>
public sealed class CatchUpTests
{
    [Fact]
    public void Short_backoff_of_a_lagging_partition_does_not_last_for_a_whole_fetch_wait()
    {
        var world = new WholeClusterWorld(
            0, cutsPowerOfAll: false, ClusterKind.DedicatedControllers,
            settings: new Dictionary<string, string> { ["replica.fetch.max.bytes"] = "200" });
        world.Bootstrap();
        world.CreateTopic();
        var writer = new ClusterWriter(world, 0, world.Connections, world.Random.Split());
        writer.Start();
        world.RunUntil(() => writer.Acknowledged.Count > 2, "records are committed");
        var follower = world.Hosts.First(host => host.Node!.Find(world.TopicId, 0)?.State.IsLeader == false);
        follower.Stop(StopKind.Clean);
        world.RunFor(60_000);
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

using Barnabas.Base.Loops;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Schedules;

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

    [Fact]
    public void Follower_fetches_without_a_wait_after_it_has_restarted_its_log()
    {
        var world = new WholeClusterWorld(0, cutsPowerOfAll: false, ClusterKind.DedicatedControllers);
        world.Bootstrap();
        world.CreateTopic("idle", world.Size);
        world.CreateTopic("trimmed", 1);
        world.RunFor(1_000);
        var leader = world.GetReplicas(0, "trimmed").Single(replica => replica.State.IsLeader);
        var follower = world.Hosts[leader.State.LeaderId % world.Size];
        follower.Stop(StopKind.Clean);
        var batch = TextRecord.Encode([new("k", "1"), new("k", "2")], new BatchOptions(), world.Clock.WallMs);
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 5_000,
            TopicData = [new() { TopicId = leader.TopicId, PartitionData = [new() { Records = batch }] }],
        };
        for (var i = 0; i < 2; i++)
        {
            world.SendAndWait<ProduceResponse>(request, reply => reply.Responses[0].PartitionResponses[0].ErrorCode, leader.State.LeaderId);
        }

        leader.Shard.Loop.Post(new ActionTask(() => leader.DeleteRecords(2)));
        follower.Start();
        world.RunUntil(() => follower.Node!.Find(leader.TopicId, 0)?.View.LogStartOffset == 2, "the follower restarts its log");
        world.RunFor(100);
        Assert.Equal(4, follower.Node!.Find(leader.TopicId, 0)!.View.LogEndOffset);
    }
}
